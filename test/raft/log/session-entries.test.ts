import { describe, expect, it } from 'vitest';
import { entryBytes, entryMemoryBytes } from '../../../src/raft/log/entry-size.ts';
import { uncommittedBytes } from '../../../src/raft/log/proposals.ts';
import { appendAccepted } from '../../support/messages.ts';
import { Single } from '../single.ts';

const payload = (bytes: number): Uint8Array => new Uint8Array(bytes).fill(1);

describe('a log entry for client sessions', () => {
  it('has the same size as a command with an equally long payload', () => {
    const position = { index: 1, term: 1 };
    for (const bytes of [0, 1, 1_000]) {
      const session = entryBytes({ kind: 'session', ...position, payload: payload(bytes) });
      expect(session).toBe(entryBytes({ kind: 'command', ...position, payload: payload(bytes) }));
    }
  });

  it('is appended in order among commands, and counts towards the uncommitted bytes until it commits', () => {
    const n1 = new Single().lead();
    const before = uncommittedBytes(n1.state);
    const result = n1.core.propose(n1.now, [
      { kind: 'session', payload: payload(5) },
      { kind: 'command', payload: payload(6) },
      { kind: 'session', payload: payload(7) },
    ]);
    expect(result).toMatchObject({ accepted: true, from: 3 });
    const entries = n1.core.cachedEntries(3, 5) ?? [];
    expect(entries.map((entry) => [entry.kind, 'payload' in entry ? entry.payload.length : null])).toEqual([
      ['session', 5],
      ['command', 6],
      ['session', 7],
    ]);
    const bytes = entries.reduce((sum, entry) => sum + entryMemoryBytes(entry), 0);
    expect(uncommittedBytes(n1.state) - before).toBe(bytes);
    n1.drain();
    for (const peer of ['n2', 'n3']) {
      n1.receive(peer, appendAccepted({ term: 2, matchIndex: 5 }));
    }
    expect([n1.state.commitIndex, uncommittedBytes(n1.state)]).toEqual([5, 0]);
  });
});
