import { describe, expect, test } from 'vitest';
import { DurableBeforeSend } from '../../../../lab/worlds/checkers/durability/durable-before-send.ts';
import { PersistedSurvives } from '../../../../lab/worlds/checkers/durability/persisted-survives.ts';
import { AcknowledgedWrites } from '../../../../lab/worlds/checkers/history/acknowledged-writes.ts';
import type { StateDigest } from '../../../../lab/worlds/checkers/raft/replica-equality.ts';
import { ReplicaEquality } from '../../../../lab/worlds/checkers/raft/replica-equality.ts';
import { History } from '../../../../lab/worlds/workload/history.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Message } from '../../../../src/raft/message.ts';
import {
  accepted,
  append,
  heartbeat,
  heartbeatResponse,
  preVote,
  rejected,
  requestVote,
  vote,
} from '../messages.ts';
import { command, noop, type Stream } from '../stream.ts';
import { violationMessage } from '../violation-message.ts';

describe('the checker that state is durable before a message relies on it (durable-before-send)', () => {
  const check = (feed: (stream: Stream) => Stream): string | null =>
    violationMessage(new DurableBeforeSend(), feed);
  /**
   * Runs the checker twice: n2 sends the message to n1 while the write is pending, and after it is durable.
   */
  const beforeAndAfter = (written: Parameters<Stream['wrote']>[1], message: Message): (string | null)[] => [
    check((stream) => stream.opened('n2').wrote('n2', written).sent('n2', 'n1', message)),
    check((stream) => stream.opened('n2').wroteDurably('n2', written).sent('n2', 'n1', message)),
  ];

  test.each([
    ['a granted vote', vote(4), { term: 4, vote: 'n1' }, 'n2 granted n1 its vote in term 4'],
    ['a vote request', requestVote(4), { term: 4, vote: 'n2' }, 'n2 asked n1 for its vote in term 4'],
    ['a heartbeat', heartbeat(4), { term: 4, vote: 'n2' }, 'n2 sent a message as leader to n1 in term 4'],
    ['an append', append(4), { term: 4, vote: 'n2' }, 'n2 sent a message as leader to n1 in term 4'],
  ])(
    'allows a message that relies on a vote only once that vote is durable: %s',
    (_name, message, hardState, action) => {
      expect(beforeAndAfter(hardState, message)).toEqual([`${action}, but only term 0 was durable`, null]);
    },
  );

  test('reports a granted vote when the durable vote is for another candidate or is empty', () => {
    expect(beforeAndAfter({ term: 4, vote: 'n3' }, vote(4))[1]).toBe(
      'n2 granted n1 its vote in term 4, but its durable vote in that term was for n3',
    );
    expect(beforeAndAfter({ term: 4 }, vote(4))[1]).toMatch(/in that term was empty/);
  });

  test.each([
    ['an accepted append', accepted(2, 2), 'AppendEntriesResponse'],
    ['a heartbeat response', heartbeatResponse(2, 2), 'HeartbeatResponse'],
  ])(
    'allows a message that relies on a term and entries only once they are durable: %s',
    (_name, message, kind) => {
      const entries = [noop(1, 2), command(2, 2)];
      const prefix = `n2 reported to n1 in ${kind} of term 2 that it holds up to entry 2`;
      expect(beforeAndAfter({ term: 2, entries }, message)).toEqual([
        `${prefix}, but only term 0 was durable`,
        null,
      ]);
      expect(
        check((stream) =>
          stream
            .opened('n2')
            .wroteDurably('n2', { term: 2, entries: [noop(1, 2)] })
            .wrote('n2', { entries: [command(2, 2)] })
            .sent('n2', 'n1', message),
        ),
      ).toBe(`${prefix}, but its log was durable only up to entry 1`);
    },
  );

  test('does not count persisted entries as durable if a pending write truncates them', () => {
    expect(
      check((stream) =>
        stream
          .opened('n2')
          .wroteDurably('n2', { term: 2, entries: [noop(1, 2), command(2, 2), command(3, 2)] })
          .wrote('n2', { term: 3, cutFrom: 2, entries: [noop(2, 3), noop(3, 3)] })
          .sent('n2', 'n1', accepted(2, 3)),
      ),
    ).toMatch(/but its log was durable only up to entry 1/);
  });

  test('reports a match index at which the leader holds a different entry or none', () => {
    const against = (...leaders: Parameters<typeof noop>[]): string | null =>
      check((stream) =>
        stream
          .opened('n1')
          .opened('n2')
          .wroteDurably('n1', { term: 3, vote: 'n1', entries: leaders.map((entry) => noop(...entry)) })
          .step('n1', { role: 'leader', term: 3 })
          .wroteDurably('n2', { term: 3, entries: [noop(1, 2), noop(2, 2)] })
          .sent('n2', 'n1', accepted(3, 2)),
      );
    expect(against([1, 2], [2, 3])).toMatch(
      /but its entry at that index has term 2, and the entry of n1 has term 3$/,
    );
    expect(against([1, 2])).toMatch(/and the log of n1 ends at 1$/);
    expect(against([1, 2], [2, 2])).toBe(null);
  });

  test('accepts the match index of an entry that the leader sent, and did not write because it stopped', () => {
    const violation = check((stream) =>
      stream
        .opened('n1')
        .opened('n2')
        .wroteDurably('n1', { term: 3, vote: 'n1' })
        .step('n1', { role: 'leader', term: 3 })
        .stopped('n1')
        .wroteDurably('n2', { term: 3, entries: [noop(1, 3)] })
        .sent('n2', 'n1', accepted(3, 1)),
    );
    expect(violation).toBe(null);
  });

  test.each([
    ['a refused vote', vote(9, false)],
    ['a pre-vote', preVote(9)],
    ['a rejected append', rejected(9)],
    ['a response with match index 0', heartbeatResponse(9, 0)],
    ['a response with only a verified index', accepted(9, 0, 5)],
  ])(
    'allows a message that does not rely on a pending write before that write is durable: %s',
    (_name, message) => {
      expect(beforeAndAfter({ term: 9 }, message)).toEqual([null, null]);
    },
  );

  test('treats the recovered vote and log as durable', () => {
    expect(
      check((stream) =>
        stream
          .opened('n2', { term: 4, vote: 'n1', log: [1, 4] })
          .sent('n2', 'n1', vote(4))
          .sent('n2', 'n1', accepted(4, 2)),
      ),
    ).toBe(null);
  });

  test('does not treat a write that was pending before a restart as durable', () => {
    expect(
      check((stream) =>
        stream
          .opened('n2')
          .wrote('n2', { term: 4, vote: 'n1' })
          .crashed('n2')
          .opened('n2')
          .sent('n2', 'n1', vote(4)),
      ),
    ).toMatch(/only term 0 was durable/);
  });

  test('reports a message sent before the storage is open', () => {
    expect(check((stream) => stream.sent('n2', 'n1', vote(4)))).toBe(
      'n2 sent VoteResponse before it opened its storage',
    );
  });
});

describe('the checker that persisted data survives a restart (persisted-survives)', () => {
  type Recovered = Parameters<Stream['opened']>[1];
  const check = (feed: (stream: Stream) => Stream): string | null =>
    violationMessage(new PersistedSurvives(), feed);
  /**
   * Crashes n1 and checks what it recovers. Durable before the crash: term 2, a vote for n1, and entries of
   * terms 1 2 2. Pending: a truncation from index 3, then two entries of term 3.
   */
  const recovering = (recovered: Recovered): string | null =>
    check((stream) =>
      stream
        .opened('n1')
        .wroteDurably('n1', { term: 2, vote: 'n1', entries: [noop(1, 1), noop(2, 2), noop(3, 2)] })
        .wrote('n1', { term: 3, cutFrom: 3 })
        .wrote('n1', { entries: [noop(3, 3)] })
        .wrote('n1', { entries: [noop(4, 3)] })
        .crashed('n1')
        .opened('n1', recovered),
    );

  test.each<[string, Recovered]>([
    ['exactly the acknowledged writes', { term: 2, vote: 'n1', log: [1, 2, 2] }],
    ['the hard state of a pending write without its truncation', { term: 3, log: [1, 2, 2] }],
    ['the first pending write as well', { term: 3, log: [1, 2] }],
    ['the first two pending writes as well', { term: 3, log: [1, 2, 3] }],
    ['all pending writes as well', { term: 3, log: [1, 2, 3, 3] }],
  ])('accepts a reopened storage whose state is consistent with what was written: %s', (_name, recovered) => {
    expect(recovering(recovered)).toBe(null);
  });

  test.each<[string, Recovered, RegExp]>([
    [
      'fewer entries than it acknowledged',
      { term: 2, vote: 'n1', log: [1] },
      /^n1 persisted entry 2 of term 2, never truncated it, but recovered a log that ends at 1$/,
    ],
    ['no entries', { term: 2, vote: 'n1', log: [] }, /^n1 persisted entry 1 of term 1, never truncated it/],
    [
      'an entry with a different term',
      { term: 2, vote: 'n1', log: [1, 1] },
      /^n1 persisted entry 2 of term 2, .* recovered an entry of term 1 at that index$/,
    ],
    [
      'a later pending write without an earlier one',
      { term: 3, log: [1, 2, 2, 3] },
      /^n1 recovered a log it never had/,
    ],
    [
      'more entries than were ever written',
      { term: 3, log: [1, 2, 3, 3, 3] },
      /^n1 recovered a log it never had/,
    ],
    [
      'an older term',
      { term: 1, log: [1, 2, 2] },
      /^n1 recovered term 1 with no vote, having persisted term 2 with a vote for n1$/,
    ],
    ['no vote', { term: 2, log: [1, 2, 2] }, /term 2 with no vote, having persisted term 2 with a vote/],
    ['a different vote', { term: 2, vote: 'n3', log: [1, 2, 2] }, /term 2 with a vote for n3/],
    ['a term that was never written', { term: 9, log: [1, 2, 2] }, /^n1 recovered term 9/],
    [
      'a different incarnation',
      { incarnation: 'other' },
      /^n1 restarted as incarnation other, having lost the storage of disk-of-n1$/,
    ],
  ])(
    'rejects a reopened storage whose state contradicts what was written: %s',
    (_name, recovered, expected) => {
      expect(recovering(recovered)).toMatch(expected);
    },
  );

  test('requires a recovered entry to survive the next crash', () => {
    expect(
      check((stream) =>
        stream
          .opened('n1')
          .wrote('n1', { entries: [noop(1, 1)] })
          .crashed('n1')
          .opened('n1', { log: [1] })
          .crashed('n1')
          .opened('n1', { log: [] }),
      ),
    ).toMatch(/^n1 persisted entry 1 of term 1, never truncated it/);
  });

  test('also checks a storage that is reopened without a crash', () => {
    expect(
      check((stream) =>
        stream
          .opened('n1')
          .wroteDurably('n1', { entries: [noop(1, 1)] })
          .opened('n1', { log: [], applied: 1 }),
      ),
    ).toMatch(/^n1 persisted entry 1/);
  });
});

describe('the checker that every acknowledged write is applied exactly once (acknowledged-writes)', () => {
  /** Runs the checker on a history in which client 0's write of 7 to k was acknowledged. */
  const check = (feed: (stream: Stream) => Stream): string | null => {
    const history = new History();
    const write = history.call(0, { kind: 'write', key: 'k', value: 7 }, 10);
    history.ok(write, { kind: 'write' }, 20);
    const unknown = history.call(1, { kind: 'write', key: 'k', value: 8 }, 10);
    history.unknown(unknown, 'timed out', 30);
    const decode = (payload: Uint8Array): unknown => JSON.parse(new TextDecoder().decode(payload));
    return violationMessage(new AcknowledgedWrites(history, decode), (stream) =>
      feed(stream.opened('n1').opened('n2')).finish(),
    );
  };
  const set = (index: number, value: number): ReturnType<typeof command> =>
    command(index, 1, JSON.stringify({ kind: 'write', key: 'k', value }));
  const prefix = 'client 0 wrote 7 to k (operation 0, 10..20 ms) was acknowledged at 20 ms and is lost';

  test('accepts an acknowledged write that all replicas applied', () => {
    expect(
      check((stream) => stream.applied('n1', noop(1, 1), set(2, 7)).applied('n2', noop(1, 1), set(2, 7))),
    ).toBe(null);
  });

  test('reports an acknowledged write that no replica applied', () => {
    expect(check((stream) => stream.applied('n1', set(1, 8)))).toBe(`${prefix}: no replica ever applied it`);
  });

  test('reports a write that was applied once, but not again after all replicas restarted', () => {
    const twoCrashes = (stream: Stream): Stream =>
      stream
        .applied('n1', set(1, 7))
        .applied('n2', set(1, 7))
        .crashed('n1')
        .crashed('n2')
        .opened('n1')
        .opened('n2');
    expect(check(twoCrashes)).toBe(`${prefix}: no running replica has applied entry 1 any more`);
    expect(check((stream) => twoCrashes(stream).applied('n1', set(1, 8)))).toBe(
      `${prefix}: n1 applied a different command as entry 1`,
    );
    expect(check((stream) => twoCrashes(stream).applied('n1', set(1, 7)))).toBe(null);
  });

  test('accepts a replica that lags behind or is down', () => {
    expect(check((stream) => stream.applied('n1', set(1, 7)))).toBe(null);
    expect(check((stream) => stream.applied('n1', set(1, 7)).crashed('n2'))).toBe(null);
  });

  test('reports a command that is applied at two indexes', () => {
    expect(check((stream) => stream.applied('n1', set(1, 7), set(2, 7)))).toBe(
      'the command that sets k to 7 was applied twice: as entry 1 and, on n1, as entry 2',
    );
  });

  test('reports an applied entry that is not a command of the workload', () => {
    expect(check((stream) => stream.applied('n1', command(1, 1, '"what"')))).toBe(
      'n1 applied entry 1, which is not a command of the workload',
    );
  });
});

describe('the checker that replicas have equal state at equal indexes (replica-equality)', () => {
  const digests = new Map<NodeId, StateDigest>();
  const check = (steps: readonly [NodeId, number, number][]): string | null =>
    violationMessage(new ReplicaEquality((id) => digests.get(id) ?? null), (stream) => {
      digests.clear();
      for (const [id, appliedIndex, digest] of steps) {
        digests.set(id, { appliedIndex, digest, content: digest });
        stream.applied(id, command(appliedIndex, 1));
      }
      return stream;
    });

  test('reports different states at the same index', () => {
    expect(
      check([
        ['n1', 1, 10],
        ['n2', 1, 10],
        ['n1', 2, 20],
        ['n2', 2, 21],
      ]),
    ).toBe('n2 and n1 have different states after entry 2 (digests 21 and 20)');
  });

  test('accepts equal states that replicas reach at different times', () => {
    expect(
      check([
        ['n1', 1, 10],
        ['n1', 2, 20],
        ['n2', 1, 10],
        ['n2', 2, 20],
        ['n1', 1, 10],
      ]),
    ).toBe(null);
  });
});
