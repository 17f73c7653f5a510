import { describe, expect, it } from 'vitest';
import { Closed, Overloaded, ReadFailed, type TooStale } from '../../../src/common/errors.ts';
import { setUp } from './read-queue-rig.ts';

const linearizable = 'linearizable';

describe('linearizable reads', () => {
  it('share one read index request per event-loop turn, and are answered once that index is applied', async () => {
    const { queue, requests, state } = setUp();
    const reads = [queue.read('x', linearizable, {}), queue.read('y', linearizable, {})];
    queue.flush();
    expect(requests).toEqual([{ sequence: 1, lease: false }]);
    queue.granted({ boot: 1, sequence: 1 }, 7);
    state.index = 6;
    queue.answerReady();
    expect(queue.unsettled).toBe(2);
    state.index = 7;
    queue.answerReady();
    expect(await Promise.all(reads)).toEqual(['x at 7', 'y at 7']);
    expect(queue.unsettled).toBe(0);
  });

  it('are granted only by their own read index request, not by an earlier or later one', async () => {
    const { queue } = setUp();
    const first = queue.read('first', linearizable, {});
    queue.flush();
    const second = queue.read('second', linearizable, {});
    queue.flush();
    queue.granted({ boot: 1, sequence: 1 }, 5);
    expect(await first).toBe('first at 5');
    expect(queue.unsettled).toBe(1);
    const byLease = queue.read('by lease', 'lease', {});
    queue.flush();
    queue.granted({ boot: 1, sequence: 3 }, 5);
    expect(await byLease).toBe('by lease at 5');
    expect(queue.unsettled).toBe(1);
    queue.granted({ boot: 1, sequence: 2 }, 5);
    expect(await second).toBe('second at 5');
  });

  it('ignore a read index that was granted for a different opening of the storage (boot number)', () => {
    const { queue } = setUp();
    const read = queue.read('x', linearizable, {});
    read.catch(() => {});
    queue.flush();
    queue.granted({ boot: 2, sequence: 1 }, 5);
    expect(queue.unsettled).toBe(1);
  });

  it('request their read index again after the storage is reopened, unless they were already granted one', async () => {
    const { queue, requests, core, state } = setUp();
    const granted = queue.read('granted', linearizable, {});
    queue.flush();
    queue.granted({ boot: 1, sequence: 1 }, 9);
    core.boot = null;
    const waiting = queue.read('waiting', linearizable, {});
    queue.flush();
    expect(requests).toHaveLength(1);
    core.boot = 2;
    queue.begin();
    expect(requests).toHaveLength(2);
    state.index = 9;
    queue.granted({ boot: 2, sequence: 2 }, 9);
    expect(await Promise.all([granted, waiting])).toEqual(['granted at 9', 'waiting at 9']);
  });

  it('yield to the event loop when queries are slow, then continue', async () => {
    const { queue, state, clock } = setUp();
    const answered: string[] = [];
    state.query = (text) => {
      clock.advance(4);
      answered.push(text);
      return text;
    };
    const reads = ['a', 'b', 'c', 'd', 'e'].map((text) => queue.read(text, linearizable, {}));
    queue.flush();
    queue.granted({ boot: 1, sequence: 1 }, 5);
    expect(answered).toEqual(['a', 'b', 'c']);
    // A command is being applied, so answering resumes only when it finishes.
    state.index = null;
    clock.endTurn();
    expect(answered).toHaveLength(3);
    state.index = 6;
    queue.answerReady();
    expect(await Promise.all(reads)).toEqual(['a', 'b', 'c', 'd', 'e']);
  });

  it('are not answered while a command is half applied', async () => {
    const { queue, state } = setUp();
    const read = queue.read('x', linearizable, {});
    queue.flush();
    state.index = null;
    queue.granted({ boot: 1, sequence: 1 }, 5);
    expect(queue.unsettled).toBe(1);
    state.index = 6;
    queue.answerReady();
    expect(await read).toBe('x at 6');
  });

  it('report what they waited for on timeout, and their shared read index request is cancelled when the last of them times out', async () => {
    const { clock, queue, cancelled } = setUp();
    const first = queue.read('x', linearizable, {});
    const second = queue.read('y', linearizable, { timeoutMs: 200 });
    queue.flush();
    clock.advance(100);
    await expect(first).rejects.toThrow(/not finished within 100 ms; the storage is being reopened/);
    await expect(first).rejects.toBeInstanceOf(ReadFailed);
    expect(cancelled).toEqual([]);
    clock.advance(100);
    await expect(second).rejects.toBeInstanceOf(ReadFailed);
    expect(cancelled).toEqual([1]);
    queue.granted({ boot: 1, sequence: 1 }, 5);
    expect(clock.timersSet).toBe(0);
  });

  it('report on timeout that they were waiting for the state machine', async () => {
    const { clock, queue, cancelled, state } = setUp();
    const behind = queue.read('x', linearizable, {});
    queue.flush();
    queue.granted({ boot: 1, sequence: 1 }, 9);
    clock.advance(100);
    await expect(behind).rejects.toThrow(/must first apply entries up to 9, and has applied only up to 5/);
    state.index = null;
    const stuck = queue.read('y', linearizable, {});
    queue.flush();
    queue.granted({ boot: 1, sequence: 2 }, 9);
    const local = queue.read('z', 'local', {});
    queue.flush();
    clock.advance(100);
    await expect(stuck).rejects.toThrow(/still applying a command or restoring a snapshot/);
    await expect(local).rejects.toThrow(/still applying a command or restoring a snapshot/);
    expect(cancelled).toEqual([]);
    state.index = 9;
    queue.answerReady();
    expect(queue.unsettled).toBe(0);
  });

  it('accept any thenable from query(), and stay pending until it settles', async () => {
    const { queue, state } = setUp();
    const settle: ((answer: string) => void)[] = [];
    state.query = () =>
      // biome-ignore lint/suspicious/noThenProperty: the test needs a thenable.
      ({ then: (yes: (answer: string) => void) => void settle.push(yes) }) as unknown as string;
    const read = queue.read('x', linearizable, {});
    queue.flush();
    queue.granted({ boot: 1, sequence: 1 }, 5);
    expect(queue.unsettled).toBe(1);
    settle[0]?.('late');
    expect(queue.unsettled).toBe(0);
    expect(await read).toBe('late');
  });

  it('time out, or fail when the node stops, while query() is still pending', async () => {
    const { queue, state, clock } = setUp();
    state.query = () => new Promise(() => {}) as never;
    const [late, ended] = [
      queue.read('x', linearizable, { timeoutMs: 10 }),
      queue.read('y', linearizable, {}),
    ];
    queue.flush();
    queue.granted({ boot: 1, sequence: 1 }, 5);
    clock.advance(11);
    await expect(late).rejects.toThrow(
      /query\(\) was called, and the promise that it returned has not settled/,
    );
    queue.failAll(new Closed());
    await expect(ended).rejects.toBeInstanceOf(Closed);
    expect(queue.unsettled).toBe(0);
  });

  it('are refused immediately beyond the pending limit', async () => {
    const { queue } = setUp(1);
    const taken = queue.read('x', linearizable, {});
    await expect(queue.read('y', linearizable, {})).rejects.toBeInstanceOf(Overloaded);
    queue.failAll(new Closed());
    await expect(taken).rejects.toBeInstanceOf(Closed);
    const again = queue.read('z', 'local', {});
    queue.flush();
    expect(await again).toBe('z at 5');
  });

  it('fail individually when query() throws', async () => {
    const { queue } = setUp();
    const [bad, good] = [queue.read('bad', linearizable, {}), queue.read('good', linearizable, {})];
    queue.flush();
    queue.granted({ boot: 1, sequence: 1 }, 5);
    await expect(bad).rejects.toThrow('no such thing');
    expect(await good).toBe('good at 5');
  });
});

describe('lease reads', () => {
  it('use a separate read index request that is marked as a lease read', () => {
    const { queue, requests } = setUp();
    for (const consistency of [linearizable, 'lease', 'lease'] as const) {
      queue.read('x', consistency, {}).catch(() => {});
    }
    queue.flush();
    expect(requests.map(({ lease }) => lease)).toEqual([false, true]);
  });
});

describe('local reads', () => {
  it('need no read index request', async () => {
    const { queue, requests, core } = setUp();
    core.boot = null;
    core.staleness = null;
    const read = queue.read('x', 'local', {});
    queue.flush();
    expect(await read).toBe('x at 5');
    expect(requests).toEqual([]);
  });

  it('with maxStalenessMs are refused unless the replica can prove that its state is at most that stale', async () => {
    const { queue, core } = setUp();
    const outcome = async (maxStalenessMs: number): Promise<string> => {
      const read = queue.read('x', 'local', { maxStalenessMs });
      queue.flush();
      return read.catch((error: TooStale) => `${error.code} ${error.provenMs}`);
    };
    expect(await outcome(40)).toBe('x at 5');
    expect(await outcome(39)).toBe('KONTIKI_TOO_STALE 40');
    core.staleness = null;
    expect(await outcome(1_000_000)).toBe('KONTIKI_TOO_STALE null');
  });

  it('with maxStalenessMs fall back to a lease read when the group is quiescent (heartbeats paused)', async () => {
    const { queue, core, requests } = setUp();
    core.isQuiescent = true;
    const read = queue.read('x', 'local', { maxStalenessMs: 39 });
    queue.flush();
    expect(requests).toEqual([]);
    queue.flush();
    expect(requests).toEqual([{ sequence: 1, lease: true }]);
    queue.granted({ boot: 1, sequence: 1 }, 5);
    expect(await read).toBe('x at 5');
  });

  it('require a valid maxStalenessMs, which other consistency levels refuse', async () => {
    const { queue } = setUp();
    for (const maxStalenessMs of [-1, Number.NaN, Number.POSITIVE_INFINITY]) {
      await expect(queue.read('x', 'local', { maxStalenessMs })).rejects.toThrow(
        /non-negative number of milliseconds/,
      );
    }
    await expect(queue.read('x', linearizable, { maxStalenessMs: 5 })).rejects.toThrow(/local reads only/);
  });
});

it('failAll rejects the waiting reads, and leaves no timer', async () => {
  const { queue, clock } = setUp();
  const read = queue.read('x', linearizable, {});
  queue.flush();
  expect(clock.timersSet).toBe(1);
  queue.failAll(new Closed());
  await expect(read).rejects.toBeInstanceOf(Closed);
  expect(clock.timersSet).toBe(0);
});
