import { describe, expect, it } from 'vitest';
import { Closed } from '../../../src/common/errors.ts';
import { snapshotPolicy } from '../../../src/node/snapshots/snapshot-policy.ts';
import { SnapshotTaker, type SnapshotTakerBoot } from '../../../src/node/snapshots/snapshot-taker.ts';
import type { Entry } from '../../../src/raft/log/entry.ts';
import { entryBytes } from '../../../src/raft/log/entry-size.ts';
import type { SnapshotMeta } from '../../../src/raft/log/snapshot.ts';
import { emptyConfiguration } from '../../../src/raft/membership/configuration.ts';
import { SnapshotMismatch } from '../../../src/storage/errors.ts';
import { memoryStorage } from '../../../src/storage/index.ts';
import { nextTurn } from '../../support/waiting.ts';

const entry = (index: number): Entry => ({ kind: 'command', index, term: 1, payload: new Uint8Array(10) });

/**
 * Creates a `SnapshotTaker` whose state machine holds only the last applied index, with a fake core that has
 * every applied entry.
 */
async function takerOf(
  given: {
    entries?: number;
    bytes?: number;
    keepEntries?: number;
    chunks?: () => Iterable<Uint8Array> | AsyncIterable<Uint8Array>;
  } = {},
) {
  const at = { index: 0, midCommand: false };
  const calls: string[] = [];
  const { chunks: ownChunks, ...options } = given;
  const chunks = ownChunks ?? (() => [Buffer.from(`state at ${at.index}`)]);
  const taker = new SnapshotTaker(
    chunks,
    snapshotPolicy(options),
    () => at,
    (index, error) => calls.push(`failed ${index}: ${(error as Error).message}`),
  );
  const snapshots = (await memoryStorage().open({ id: 'n1' })).snapshots('default');
  const state = { snapshot: null as SnapshotMeta | null, settledIndex: 1_000, restoring: null };
  const boot = {
    snapshots,
    core: { state, termAt: () => 1, configurationAt: () => emptyConfiguration },
    taken: (meta: SnapshotMeta, keepFrom: number) => {
      state.snapshot = meta;
      calls.push(`taken ${meta.index}, keep from ${keepFrom}`);
    },
    storageFailed: (error: unknown) => calls.push(`storage failed: ${(error as Error).message}`),
  };
  const apply = (from: number, to: number): void => {
    for (let index = from; index <= to; index += 1) {
      at.index = index;
      taker.onApplied(entry(index));
    }
  };
  return { taker, at, calls, state, apply, snapshots, boot: boot as unknown as SnapshotTakerBoot };
}

/** Returns snapshot chunks that stop halfway until the test calls `open`. */
function gated() {
  const gates: (() => void)[] = [];
  async function* chunks(): AsyncGenerator<Uint8Array> {
    yield Buffer.from('half');
    await new Promise<void>((resolve) => gates.push(resolve));
    yield Buffer.from('half');
  }
  return { chunks, open: () => gates.shift()?.() };
}

describe('a snapshot of the local state machine', () => {
  it('is taken exactly at the entry at which it is due, and reports which entries to keep', async () => {
    const { taker, calls, apply, snapshots, boot } = await takerOf({ entries: 10, keepEntries: 3 });
    taker.begin(boot);
    apply(1, 9);
    await nextTurn();
    expect(calls).toEqual([]);
    apply(10, 12);
    await nextTurn();
    expect(calls).toEqual(['taken 10, keep from 8']);
    const meta = await snapshots.latest();
    expect(meta).toMatchObject({ index: 10, term: 1 });
    if (meta !== null) {
      expect(Buffer.from(await snapshots.read(meta, { offset: 0, length: 99 })).toString()).toBe(
        'state at 10',
      );
    }
  });

  it('keeps the entire log if keepEntries covers all of it', async () => {
    const { taker, calls, apply, boot } = await takerOf({ entries: 10, keepEntries: 10 });
    taker.begin(boot);
    apply(1, 10);
    await nextTurn();
    expect(calls).toEqual(['taken 10, keep from 1']);
  });

  it("is taken when the entries applied since the last one reach the policy's byte limit, and the byte count then restarts", async () => {
    const bytes = 5 * entryBytes(entry(1));
    const { taker, calls, apply, boot } = await takerOf({ entries: 1_000, bytes, keepEntries: 0 });
    taker.begin(boot);
    for (const index of [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11]) {
      apply(index, index);
      await nextTurn();
    }
    expect(calls).toEqual(['taken 5, keep from 6', 'taken 10, keep from 11']);
  });

  it('is taken only once, after the previous snapshot has been written, however often one becomes due during that write', async () => {
    const gate = gated();
    const { taker, calls, apply, boot } = await takerOf({
      entries: 10,
      keepEntries: 0,
      chunks: gate.chunks,
    });
    taker.begin(boot);
    apply(1, 35);
    await nextTurn();
    expect(calls).toEqual([]);
    gate.open();
    await nextTurn();
    expect(calls).toEqual(['taken 10, keep from 11']);
    gate.open();
    await nextTurn();
    expect(calls).toEqual(['taken 10, keep from 11', 'taken 35, keep from 36']);
    gate.open();
    await nextTurn();
    expect(calls).toHaveLength(2);
  });

  it('waits for the command in progress to finish', async () => {
    const gate = gated();
    const { taker, at, calls, apply, boot } = await takerOf({ entries: 10, chunks: gate.chunks });
    taker.begin(boot);
    apply(1, 25);
    await nextTurn();
    at.midCommand = true;
    gate.open();
    await nextTurn();
    expect(calls).toEqual(['taken 10, keep from 1']);
    at.midCommand = false;
    apply(26, 26);
    await nextTurn();
    gate.open();
    await nextTurn();
    expect(calls).toEqual(['taken 10, keep from 1', 'taken 26, keep from 1']);
  });

  it('is taken again after the storage reopens if it closed during the write', async () => {
    const gate = gated();
    const { taker, calls, apply, boot } = await takerOf({ entries: 10, chunks: gate.chunks });
    taker.begin(boot);
    apply(1, 12);
    await nextTurn();
    taker.end();
    await nextTurn();
    expect(calls).toEqual([]);
    taker.begin(boot);
    await nextTurn();
    gate.open();
    gate.open();
    await nextTurn();
    expect(calls).toEqual(['taken 12, keep from 1']);
  });

  it('waits until the log reaches the applied index after the storage reopened with fewer entries', async () => {
    const { taker, calls, apply, state, boot } = await takerOf({ entries: 10 });
    taker.begin(boot);
    state.settledIndex = 9;
    apply(1, 10);
    taker.afterDrain();
    await nextTurn();
    expect(calls).toEqual([]);
    state.settledIndex = 10;
    taker.afterDrain();
    await nextTurn();
    expect(calls).toEqual(['taken 10, keep from 1']);
  });

  it('is reported as failed if its iterator throws at the start or midway, and later snapshots succeed', async () => {
    const faults = ['at once', 'later'];
    const chunks = () => {
      const fault = faults.shift();
      if (fault === 'at once') throw new Error(fault);
      return (function* () {
        yield Buffer.from('x');
        if (fault !== undefined) throw new Error(fault);
      })();
    };
    const { taker, calls, apply, boot } = await takerOf({ entries: 10, chunks });
    taker.begin(boot);
    apply(1, 10);
    await nextTurn();
    apply(11, 20);
    await nextTurn();
    apply(21, 30);
    await nextTurn();
    expect(calls).toEqual([
      'failed 10: at once',
      'failed 11: later',
      'taken 20, keep from 1',
      'taken 30, keep from 1',
    ]);
  });

  it('is retried after a state machine failure at doubling intervals, or when the next one is due', async () => {
    const { taker, calls, apply, boot } = await takerOf({
      entries: 20,
      chunks: () => {
        throw new Error('no');
      },
    });
    taker.begin(boot);
    apply(1, 20);
    for (let turns = 0; turns < 3; turns += 1) {
      taker.afterDrain();
      await nextTurn();
    }
    expect(calls).toEqual(['failed 20: no']);
    apply(21, 60);
    expect(calls).toEqual([20, 21, 23, 27, 35, 40, 60].map((index) => `failed ${index}: no`));
  });

  it('restarts its retry backoff after a snapshot succeeds or one is received from the leader', async () => {
    const faults = [true, true, false, true, true, true, false];
    const { taker, calls, apply, state, boot } = await takerOf({
      entries: 100,
      chunks: () => {
        if (faults.shift() === true) throw new Error('no');
        return [Buffer.from('state')];
      },
    });
    taker.begin(boot);
    apply(1, 110);
    await nextTurn();
    expect(calls).toEqual(['failed 100: no', 'failed 101: no', 'taken 103, keep from 1']);
    apply(111, 201);
    const received = { ...(state.snapshot as SnapshotMeta), index: 202 };
    taker.onRestored(received);
    apply(203, 310);
    await nextTurn();
    expect(calls.slice(3)).toEqual([
      'failed 200: no',
      'failed 201: no',
      'failed 300: no',
      'taken 301, keep from 1',
    ]);
  });

  it('is not retried if it was requested on demand, and its failure does not cancel the retry of one that the policy requested', async () => {
    const { taker, calls, apply, boot } = await takerOf({
      entries: 10,
      chunks: () => {
        throw new Error('no');
      },
    });
    taker.begin(boot);
    apply(1, 5);
    await expect(taker.take()).rejects.toThrow('no');
    apply(6, 10);
    await expect(taker.take()).rejects.toThrow('no');
    apply(11, 12);
    expect(calls).toEqual([5, 10, 10, 12].map((index) => `failed ${index}: no`));
  });

  it('is taken again if the storage rejects it for conflicting with a stored snapshot, and a second rejection fails the snapshot but not the storage', async () => {
    const { taker, calls, apply, snapshots, boot } = await takerOf({ entries: 1_000 });
    let mismatches = 1;
    const write: typeof snapshots.write = (at, chunks) => {
      mismatches -= 1;
      if (mismatches >= 0) return Promise.reject(new SnapshotMismatch('went as soon as it was there'));
      return snapshots.write(at, chunks);
    };
    taker.begin({ ...boot, snapshots: { write } });
    apply(1, 5);
    expect((await taker.take())?.index).toBe(5);
    expect(calls).toEqual(['taken 5, keep from 1']);
    apply(6, 6);
    mismatches = 2;
    await expect(taker.take()).rejects.toThrow('went as soon as it was there');
    expect(calls.slice(1)).toEqual(['failed 6: went as soon as it was there']);
    expect((await taker.take())?.index).toBe(6);
  });

  it('is skipped if a snapshot of a later entry superseded it, and callers get that one', async () => {
    const { taker, calls, apply, state, snapshots, boot } = await takerOf({ entries: 10 });
    const later = { index: 12, term: 1, configuration: emptyConfiguration, size: 1, digest: 'd' };
    const write: typeof snapshots.write = () => {
      state.snapshot = later;
      return Promise.reject(new SnapshotMismatch('a floor passed it'));
    };
    taker.begin({ ...boot, snapshots: { write } });
    apply(1, 9);
    const requested = taker.take();
    apply(10, 12);
    expect(await requested).toBe(later);
    expect(calls).toEqual([]);
  });

  it('fails as a state machine error if a chunk is not a Uint8Array', async () => {
    const chunks = () => ['text'] as unknown as Uint8Array[];
    const { taker, calls, apply, boot } = await takerOf({ entries: 10, chunks });
    taker.begin(boot);
    apply(1, 10);
    await nextTurn();
    expect(calls).toEqual(['failed 10: snapshot chunks must be Uint8Arrays; found text']);
  });

  it('is reported as failed, without throwing, if the policy throws', async () => {
    const { at, calls } = await takerOf();
    const due = (): boolean => {
      throw new Error('no opinion');
    };
    const taker = new SnapshotTaker(
      () => [],
      { due, keepEntries: 0 },
      () => at,
      (index, error) => calls.push(`failed ${index}: ${(error as Error).message}`),
    );
    taker.onApplied(entry(1));
    expect(calls).toEqual(['failed 1: no opinion']);
  });

  it('that callers are waiting for resolves them with a snapshot from the leader if one is installed first, and rejects them if the node stops', async () => {
    const gate = gated();
    const { taker, apply, boot } = await takerOf({ entries: 10, chunks: gate.chunks });
    taker.begin(boot);
    apply(1, 5);
    const first = taker.take();
    apply(6, 6);
    const second = taker.take();
    const received: SnapshotMeta = {
      index: 50,
      term: 2,
      configuration: emptyConfiguration,
      size: 1,
      digest: 'd',
    };
    taker.onRestored(received);
    expect(await second).toBe(received);
    const settled = expect(first).rejects.toBeInstanceOf(Closed);
    taker.stop(new Closed());
    await settled;
  });
});

describe('a damaged snapshot', () => {
  it('is replaced exactly once by a new snapshot of the same entry', async () => {
    const { taker, calls, apply, state, boot, snapshots } = await takerOf({ entries: 10, keepEntries: 3 });
    taker.begin(boot);
    apply(1, 10);
    await nextTurn();
    state.snapshot = await snapshots.latest();
    taker.afterDrain();
    await nextTurn();
    expect(taker.replace()).toEqual({ isNew: true, isPossible: true });
    expect(taker.replace()).toEqual({ isNew: false, isPossible: true });
    await nextTurn();
    taker.afterDrain();
    apply(11, 12);
    await nextTurn();
    expect(calls).toEqual(['taken 10, keep from 8', 'taken 10, keep from 8']);
  });

  it('is not returned to a caller that requests a snapshot', async () => {
    const { taker, calls, apply, state, boot, snapshots } = await takerOf({ entries: 10, keepEntries: 3 });
    taker.begin(boot);
    apply(1, 10);
    await nextTurn();
    state.snapshot = await snapshots.latest();
    taker.replace();
    expect((await taker.take())?.index).toBe(10);
    expect(calls.filter((call) => call === 'taken 10, keep from 8').length).toBeGreaterThan(1);
  });
});

describe('the default snapshot policy', () => {
  it('is due every 10,000 entries or after 64 MiB, and keeps 1,000 entries', () => {
    const policy = snapshotPolicy();
    const at = (index: number, bytesSince = 0) => policy.due({ index, entriesSince: 1, bytesSince });
    expect([at(9_999), at(10_000), at(10_001), at(20_000)]).toEqual([false, true, false, true]);
    expect([at(1, 64 * 1024 * 1024 - 1), at(1, 64 * 1024 * 1024)]).toEqual([false, true]);
    expect(policy.keepEntries).toBe(1_000);
  });

  it.each([
    [{ entries: 0 }, /- entries: expected an integer, at least 1, found 0/],
    [{ bytes: 0 }, /- bytes: expected an integer, at least 1/],
    [{ bytes: 1.5 }, /- bytes: /],
    [{ keepEntries: -1 }, /- keepEntries: expected an integer, at least 0/],
  ])('refuses an invalid option: %o', (options, expected) => {
    expect(() => snapshotPolicy(options)).toThrow(expected);
    expect(() => snapshotPolicy({ entries: 1, bytes: 1, keepEntries: 0 })).not.toThrow();
  });
});
