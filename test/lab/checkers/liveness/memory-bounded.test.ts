import { describe, expect, it } from 'vitest';
import type { WorldObservation } from '../../../../lab/worlds/checkers/checker.ts';
import { MemoryBounded } from '../../../../lab/worlds/checkers/liveness/memory-bounded.ts';
import { findOverloadNotRefused } from '../../../../lab/worlds/checkers/liveness/overload-refused.ts';
import { History } from '../../../../lab/worlds/workload/history.ts';
import type { RaftState } from '../../../../src/raft/state.ts';
import { encodeContentRecords } from '../../../../src/storage/library-format.ts';
import { Single } from '../../../raft/single.ts';
import { appendAccepted } from '../../../support/messages.ts';

const options = {
  messageBytesMax: 100,
  inflightMessagesMax: 2,
  inflightBytesMax: 200,
  uncommittedBytesMax: 8 * 498,
  diskBacklogBytesMax: 8 * 498,
  cacheBytesMax: 4000,
  applyBytesMax: 100,
  applyEntriesMax: 1,
};

/**
 * Returns the leader of a three-node cluster with those limits, after far more proposals than it can hold.
 */
function full(): Single {
  const n1 = new Single({ options }).lead();
  n1.receive('n2', appendAccepted({ term: 2, matchIndex: 2 }));
  for (let count = 0; count < 100; count += 1) {
    n1.core.propose(n1.now, [{ kind: 'command', payload: new Uint8Array(34) }]);
    n1.drain();
  }
  return n1;
}

const stepOf = (state: RaftState): WorldObservation => ({
  atMs: 5,
  replica: 'n1',
  kind: 'replica',
  observation: { kind: 'step', state },
});
const check = (state: RaftState, pending = 0): string | null => {
  const checker = new MemoryBounded({ pendingRequestsMax: 7, pendingRequests: () => pending });
  return checker.observe(stepOf(state));
};

describe('the checker that replicas stay within their memory limits (memory-bounded)', () => {
  it('accepts a leader that stays within its memory limits when it receives more proposals than it can take', () => {
    expect(check(full().state)).toBeNull();
    expect(check(full().state, 7)).toBeNull();
  });

  it.each<[string, (state: RaftState) => RaftState, string]>([
    [
      'uncommitted entries',
      (state) => ({ ...state, options: { ...state.options, uncommittedBytesMax: 1000 } }),
      'n1 holds 3984 uncommitted bytes; at most 3784 were allowed',
    ],
    [
      'the disk write backlog',
      (state) => ({ ...state, issuedBytes: state.issuedBytes + 499 }),
      'n1 holds 4483 bytes waiting to be written to disk; at most 4482 were allowed',
    ],
    [
      'the entry cache',
      (state) => ({ ...state, log: { ...state.log, bytesBefore: -30_000 } }),
      'bytes of cached entries',
    ],
    [
      'appends in flight',
      (state) => ({ ...state, options: { ...state.options, inflightMessagesMax: 1 } }),
      'n1 holds 2 appends in flight to n2; at most 1 were allowed',
    ],
    [
      'bytes in flight',
      (state) => ({
        ...state,
        progress: state.progress.map((one) => ({ ...one, inflightBytes: 4981 })),
      }),
      'n1 holds 4981 bytes in flight to n2; at most 4980 were allowed',
    ],
  ])('reports a replica that exceeds one of its memory limits: %s', (_what, grow, message) => {
    expect(check(grow(full().state))).toContain(message);
  });

  it.each([
    ['session', null],
    ['command', expect.stringContaining('uncommitted bytes')],
  ])('accepts one large batch only if it holds the parts of a migration: %s entries', (kind, finding) => {
    const n1 = new Single({ options }).lead();
    const parts = encodeContentRecords(new Uint8Array(20_000), 2000).map((payload) => ({ kind, payload }));
    expect(n1.core.propose(n1.now, parts, null, true).accepted).toBe(true);
    n1.drain();
    expect(check(n1.state)).toEqual(finding);
  });

  it('reports a replica with more pending requests than allowed', () => {
    expect(check(full().state, 8)).toBe('n1 holds 8 pending requests; at most 7 were allowed');
  });
});

describe('the checker that an overloaded cluster refuses excess operations (overload-refused)', () => {
  const checkOutcomes = (...outcomes: ('ok' | 'Overloaded' | 'timed out')[]): string | null => {
    const history = new History();
    for (const [value, outcome] of outcomes.entries()) {
      const operation = history.call(2, { kind: 'write', key: 'k', value }, 3);
      if (outcome === 'ok') history.ok(operation, { kind: 'write' }, 4);
      else history.failed(operation, outcome, 4);
    }
    return findOverloadNotRefused(history.operations, 9)?.message ?? null;
  };

  it('accepts an overload in which some operations are refused and some acknowledged', () => {
    expect(checkOutcomes('ok', 'Overloaded', 'timed out')).toBeNull();
  });

  it.each([
    [
      ['ok', 'timed out'],
      'of 2 operations during the overload, 0 were refused as overloaded and 1 were acknowledged',
    ],
    [
      ['Overloaded'],
      'of 1 operations during the overload, 1 were refused as overloaded and 0 were acknowledged',
    ],
    [[], 'of 0 operations during the overload, 0 were refused'],
  ] as const)(
    'reports an overload unless some operations are refused and some acknowledged: outcomes %j',
    (outcomes, message) => {
      expect(checkOutcomes(...outcomes)).toContain(message);
    },
  );
});
