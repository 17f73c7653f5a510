import { describe, expect, test } from 'vitest';
import { entryMemoryBytes } from '../../../src/raft/log/entry-size.ts';
import { cacheBytes } from '../../../src/raft/log/log.ts';
import { uncommittedBytes } from '../../../src/raft/log/proposals.ts';
import { appendEntries } from '../../support/messages.ts';
import { command, logOf, votersOf } from '../sample-log.ts';
import { Single } from '../single.ts';

const voters = votersOf('n1', 'n2', 'n3');
const alone = votersOf('n1');
const bytes = (size: number) => ({ kind: 'command', payload: new Uint8Array(size) }) as const;

describe('applying committed entries', () => {
  test('the core emits the next range of entries only after the previous one is fully applied', () => {
    const n1 = new Single({ entries: logOf(voters, [1, 1, 1, 1, 1, 1, 1]), options: { applyEntriesMax: 3 } });
    n1.receive('n2', appendEntries({ term: 1, prev: [7, 1], leaderCommit: 7 }));
    expect(n1.applies).toEqual([{ kind: 'apply', from: 1, to: 3 }]);
    n1.core.applied(0, 3);
    n1.drain();
    expect(n1.applies.at(-1)).toEqual({ kind: 'apply', from: 4, to: 6 });
    // Only part of the range is applied, so the core does not emit the next range yet.
    n1.core.applied(0, 5);
    n1.drain();
    expect(n1.applies.length).toBe(2);
    n1.core.applied(0, 6);
    n1.drain();
    expect(n1.applies.at(-1)).toEqual({ kind: 'apply', from: 7, to: 7 });
  });

  test('applied() ignores an index that the core has not asked to have applied, or that is already applied', () => {
    const n1 = new Single({ entries: logOf(voters, [1, 1, 1]) });
    n1.core.applied(0, 3);
    expect(n1.drain().state.appliedIndex).toBe(0);
    n1.receive('n2', appendEntries({ term: 1, prev: [2, 1], leaderCommit: 2 }));
    n1.core.applied(0, 3);
    expect(n1.drain().state.appliedIndex).toBe(0);
    n1.core.applied(0, 2);
    n1.core.applied(0, 1);
    expect(n1.drain().state.appliedIndex).toBe(2);
  });

  test('a committed entry is applied while its local write is still pending', () => {
    const n1 = new Single();
    n1.receive('n2', appendEntries({ term: 1, prev: [1, 1], entries: [command(2, 1)], leaderCommit: 2 }));
    expect(n1.state.durable.index).toBe(1);
    expect(n1.applies).toEqual([{ kind: 'apply', from: 1, to: 1 }]);
    n1.core.applied(0, 1);
    n1.drain();
    expect(n1.applies.at(-1)).toEqual({ kind: 'apply', from: 2, to: 2 });
    expect(n1.core.cachedEntries(2, 2)?.length).toBe(1);
  });

  test('each range of entries to apply is either entirely on disk or entirely in the cache', () => {
    const n1 = new Single({ entries: logOf(voters, [1, 1, 1]), options: { cacheBytesMax: 0 } });
    const entries = [command(4, 1), command(5, 1)];
    n1.receive('n2', appendEntries({ term: 1, prev: [3, 1], entries, leaderCommit: 5 }));
    expect(n1.applies).toEqual([{ kind: 'apply', from: 1, to: 3 }]);
    n1.core.applied(0, 3);
    n1.drain();
    expect(n1.applies.at(-1)).toEqual({ kind: 'apply', from: 4, to: 5 });
    expect(n1.core.cachedEntries(4, 5)?.length).toBe(2);
    // Entries 4 and 5 exist only in memory until their write completes, so the cache keeps them until then.
    n1.receive('n2', appendEntries({ term: 1, prev: [5, 1], entries: [command(6, 1)], leaderCommit: 5 }));
    const [first] = n1.writes;
    if (first === undefined) throw new Error('a write was expected');
    expect(n1.core.cachedEntries(4, 5)?.length).toBe(2);
    n1.persist(first);
    expect(n1.core.cachedEntries(4, 5)).toBe(null);
    expect(n1.core.cachedEntries(6, 6)?.length).toBe(1);
  });
});

describe('the in-memory cache of log entries', () => {
  test('exceeds its limit to keep entries that are not durable, and evicts them once they are', () => {
    const n1 = new Single({ configuration: alone, options: { cacheBytesMax: 5480 } }).persistAll();
    const one = entryMemoryBytes({ kind: 'command', index: 1, term: 1, payload: new Uint8Array(84) });
    for (let count = 0; count < 50; count += 1) {
      n1.core.propose(0, [bytes(84)]);
      n1.drain();
    }
    expect(n1.state.log.cache.length).toBeGreaterThanOrEqual(50);
    n1.persistAll();
    expect(cacheBytes(n1.state.log)).toBeLessThanOrEqual(5480);
    for (let count = 0; count < 500; count += 1) {
      n1.core.propose(0, [bytes(84)]);
      n1.drain().persistAll();
      expect(cacheBytes(n1.state.log)).toBeLessThanOrEqual(5480 + one);
    }
  });
});

describe("a leader's in-memory cache of log entries", () => {
  const MIB = 1024 * 1024;

  /** Proposes `count` commands of 10 kB. Each is acknowledged by `peers` and then applied. */
  function propose(n1: Single, count: number, peers: readonly string[]): void {
    for (let time = 0; time < count; time += 1) {
      n1.core.propose(n1.now, [bytes(10_000)]);
      n1.drain().persistAll();
      const { lastIndex } = n1.state.log;
      for (const id of peers) {
        const response = {
          accepted: true,
          term: 2,
          matchIndex: lastIndex,
          verifiedIndex: lastIndex,
        } as const;
        n1.receive(id, { kind: 'AppendEntriesResponse', ...response });
      }
      for (const { to } of n1.applies.splice(0)) n1.core.applied(n1.now, to);
      n1.drain();
    }
  }

  test('keeps few of the entries that every peer has, and all entries that a peer lacks', () => {
    const n1 = new Single().lead();
    propose(n1, 300, ['n2', 'n3']);
    expect(cacheBytes(n1.state.log)).toBeLessThanOrEqual(MIB);
    propose(n1, 300, ['n2']);
    expect(cacheBytes(n1.state.log)).toBeGreaterThan(3_000_000);
    propose(n1, 1, ['n2', 'n3']);
    propose(n1, 1, ['n2', 'n3']);
    expect(cacheBytes(n1.state.log)).toBeLessThanOrEqual(MIB);
  });
});

describe("a leader's limit on uncommitted bytes", () => {
  test('refuses a whole batch that exceeds the limit, and accepts proposals again after a commit', () => {
    const n1 = new Single({ configuration: alone, options: { uncommittedBytesMax: 1644 } }).persistAll();
    expect(uncommittedBytes(n1.state)).toBe(0);
    expect(n1.core.propose(0, [bytes(84), bytes(84)])).toEqual({ accepted: true, term: 2, from: 3 });
    expect(n1.core.propose(0, [bytes(84), bytes(84)])).toEqual({
      accepted: false,
      reason: 'overloaded',
      bound: 'uncommitted-bytes',
    });
    expect(n1.state.log.lastIndex).toBe(4);
    expect(n1.core.propose(0, [bytes(84)])).toMatchObject({ accepted: true, from: 5 });
    expect(uncommittedBytes(n1.state)).toBe(1644);
    expect(n1.core.propose(0, [{ kind: 'noop' }])).toEqual({
      accepted: false,
      reason: 'overloaded',
      bound: 'uncommitted-bytes',
    });
    n1.drain().persistAll();
    expect(uncommittedBytes(n1.state)).toBe(0);
    expect(n1.core.propose(0, [{ kind: 'noop' }])).toMatchObject({ accepted: true, from: 6 });
  });

  test('allows one command larger than the limit when nothing else is uncommitted', () => {
    const n1 = new Single({ configuration: alone, options: { uncommittedBytesMax: 1644 } }).persistAll();
    expect(n1.core.propose(0, [bytes(5000)])).toMatchObject({ accepted: true });
    expect(n1.core.propose(0, [bytes(1)])).toMatchObject({ accepted: false });
  });

  test('counts no entries from earlier terms, and nothing after the leader steps down', () => {
    const n1 = new Single({ entries: logOf(voters, [1, 1, 1]) }).lead();
    expect(uncommittedBytes(n1.state)).toBe(464);
    n1.core.propose(n1.now, [bytes(84)]);
    n1.drain();
    expect(uncommittedBytes(n1.state)).toBe(1012);
    n1.receive('n3', { kind: 'Heartbeat', term: 9, round: 1, leaderCommit: 0, freshness: null });
    expect(uncommittedBytes(n1.state)).toBe(0);
  });

  test('accepts an empty batch, which writes nothing', () => {
    const n1 = new Single({ configuration: alone }).persistAll();
    expect(n1.core.propose(0, [])).toEqual({ accepted: true, term: 2, from: 3 });
    expect(n1.drain().writes).toEqual([]);
  });
});

test('a large entry leaves the cache as soon as it is applied', () => {
  const size = 2 * 1024 * 1024;
  const n1 = new Single({ appliedIndex: 1 });
  const entries = [{ ...bytes(size), index: 2, term: 1 }];
  n1.receive('n2', appendEntries({ term: 1, prev: [1, 1], entries, leaderCommit: 2 }));
  expect(cacheBytes(n1.persistAll().state.log)).toBeGreaterThan(size);
  n1.core.applied(0, 2);
  expect(cacheBytes(n1.state.log)).toBe(0);
});
