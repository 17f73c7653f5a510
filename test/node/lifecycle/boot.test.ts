import { describe, expect, it } from 'vitest';
import { msgpackCodec } from '../../../src/common/codec/command-codec.ts';
import { Retired, StateMachineFailed } from '../../../src/common/errors.ts';
import { Applier } from '../../../src/node/apply/applier.ts';
import { PendingRequests } from '../../../src/node/base/pending-requests.ts';
import { type BootSettings, openBoot } from '../../../src/node/runtime/open-boot.ts';
import { AppliedSessions } from '../../../src/node/sessions/applied-sessions.ts';
import { SnapshotContent } from '../../../src/node/snapshots/snapshot-content.ts';
import { nodeClock } from '../../../src/platform/system/node-clock.ts';
import { nodeRandom } from '../../../src/platform/system/node-random.ts';
import type { Entry } from '../../../src/raft/log/entry.ts';
import { emptyConfiguration } from '../../../src/raft/membership/configuration.ts';
import { defaultRaftOptions } from '../../../src/raft/options.ts';
import { memoryStorage, StorageRefused } from '../../../src/storage/index.ts';
import { DamagedStorage } from '../damaged-storage.ts';
import { ManualClock } from '../manual-clock.ts';
import { emptyHead } from '../sessions/snapshot-bytes.ts';

const at = (index: number) => ({ index, term: 1, configuration: emptyConfiguration });

/**
 * Returns a state machine that applied `applied` entries and then failed part way through restoring a later
 * snapshot.
 */
async function tornAfter(applied: number) {
  const machine = {
    state: 'none',
    apply: () => undefined,
    async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
      this.state = '';
      for await (const chunk of chunks) this.state += Buffer.from(chunk).toString();
    },
  };
  const applier = new Applier<unknown, unknown>(
    machine,
    msgpackCodec(),
    new PendingRequests(),
    new AppliedSessions(msgpackCodec(), () => {}),
    new ManualClock(),
    () => {},
  );
  for (let index = 1; index <= applied; index += 1) applier.apply([{ kind: 'noop', index, term: 1 }]);
  const diskError = new Error('the disk is gone');
  const half = Buffer.concat([emptyHead, Buffer.from('half')]);
  const read = (_: unknown, { offset }: { offset: number }): Promise<Uint8Array> =>
    offset === 0 ? Promise.resolve(half) : Promise.reject(diskError);
  const meta = { ...at(9), size: half.length + 4, digest: '' };
  await expect(applier.restore(meta, new SnapshotContent({ read }, meta, half.length))).rejects.toBe(
    diskError,
  );
  expect([machine.state, applier.appliedIndex]).toEqual(['half', applied]);
  return { machine, applier };
}

const settings: BootSettings = {
  id: 'n1',
  group: 'default',
  raft: defaultRaftOptions,
  clock: nodeClock(),
  random: nodeRandom(),
  bootstrap: null,
  join: null,
};

async function storageWithSnapshotAt(index: number) {
  const storage = memoryStorage();
  const instance = await storage.open({ id: 'n1' });
  await instance.snapshots('default').write(at(index), [emptyHead, Buffer.from(`state at ${index}`)]);
  await instance.close();
  return storage;
}

describe('reopening the storage after an incomplete snapshot restore', () => {
  it.each([3, 5, 9])(
    'restores the state machine from the latest snapshot (at entry %i), whatever its applied index',
    async (index) => {
      const { machine, applier } = await tornAfter(5);
      const boot = await openBoot(await storageWithSnapshotAt(index), settings, applier, null);
      expect(boot.restoredFrom?.index).toBe(index);
      expect(boot.core.state.appliedIndex).toBe(index);
      expect([machine.state, applier.appliedIndex, applier.isTorn]).toEqual([
        `state at ${index}`,
        index,
        false,
      ]);
      await boot.instance.close();
    },
  );

  it('fails if there is no snapshot, and leaves the storage closed', async () => {
    const { applier } = await tornAfter(5);
    const storage = memoryStorage();
    await expect(openBoot(storage, settings, applier, null)).rejects.toBeInstanceOf(StateMachineFailed);
    await (await storage.open({ id: 'n1' })).close();
  });

  it('is unreadable after restoring an older snapshot, until it has caught up with its earlier state', async () => {
    const { applier } = await tornAfter(3);
    await (await openBoot(await storageWithSnapshotAt(2), settings, applier, null)).instance.close();
    expect([applier.appliedIndex, applier.readableIndex]).toEqual([2, null]);
    applier.apply([{ kind: 'noop', index: 3, term: 1 }]);
    expect(applier.readableIndex).toBe(3);
  });

  it('throws Retired if the storage is being wiped, because the state machine still holds its old state', async () => {
    const { applier } = await tornAfter(0);
    const storage = await storageWithSnapshotAt(3);
    const instance = await storage.open({ id: 'n1' });
    const { incarnation } = instance.identity;
    await instance.close();
    await expect(openBoot(storage, settings, applier, incarnation)).rejects.toBeInstanceOf(Retired);
  });
});

describe('reopening the storage with a consistent state machine', () => {
  it('restores the state machine only if the snapshot is ahead of it', async () => {
    for (const [index, restored] of [
      [4, null],
      [5, null],
      [6, 6],
    ] as const) {
      const { machine, applier } = await tornAfter(0);
      const first = await openBoot(await storageWithSnapshotAt(5), settings, applier, null);
      await first.instance.close();
      const second = await openBoot(await storageWithSnapshotAt(index), settings, applier, null);
      expect(second.restoredFrom?.index ?? null).toBe(restored);
      expect(machine.state).toBe(`state at ${restored ?? 5}`);
      await second.instance.close();
    }
  });
});

describe('opening a damaged log', () => {
  const clusterId = '00000000000000cc';
  const otherIncarnation = '00000000000000bb';

  /**
   * Creates a log of 5 entries and loses the given ranges. Entry 1 lists the `first` voters, and entry 4 the
   * `second`, if given.
   */
  async function damaged(
    lists: { readonly first: readonly string[]; readonly second?: readonly string[] },
    ...lost: { from: number; to: number }[]
  ) {
    const storage = new DamagedStorage();
    const instance = await storage.open({ id: 'n1' });
    const { incarnation } = instance.identity;
    await instance.adoptCluster(clusterId);
    const listing = (index: number, ids: readonly string[]): Entry => ({
      kind: 'configuration',
      index,
      term: 1,
      clusterId,
      configuration: {
        ...emptyConfiguration,
        id: `${index}.1`,
        voters: ids.map((id) => ({
          id,
          incarnation: id === 'n1' ? incarnation : otherIncarnation,
          address: id,
        })),
      },
    });
    const noop = (index: number): Entry => ({ kind: 'noop', index, term: 1 });
    await (await instance.openLog('default')).write({
      writeId: { boot: 1, sequence: 1 },
      hardState: { term: 1, votedFor: null },
      entries: [
        listing(1, lists.first),
        noop(2),
        noop(3),
        lists.second === undefined ? noop(4) : listing(4, lists.second),
        noop(5),
      ],
    });
    await instance.close();
    storage.lose(...lost);
    return storage;
  }

  const opened = async (storage: DamagedStorage, others: Partial<BootSettings> = {}): Promise<string> => {
    const { applier } = await tornAfter(0);
    const machine = {
      get appliedIndex() {
        return applier.appliedIndex;
      },
      isTorn: false,
      restore: applier.restore.bind(applier),
      replayTo: () => {},
    };
    try {
      const boot = await openBoot(storage, { ...settings, ...others }, machine, null);
      await boot.instance.close();
      return 'opened';
    } catch (error) {
      if (!(error instanceof StorageRefused)) throw error;
      return `${error.reason}: ${error.message}`;
    }
  };

  it('is refused on the only voter, says what is lost and what to do, and leaves the log unchanged', async () => {
    const storage = await damaged({ first: ['n1'] }, { from: 3, to: 3 });
    for (let again = 0; again < 2; again += 1) {
      expect(await opened(storage)).toMatch(
        /^damaged: lost 3\.\.3\. .*only voter.*was left as it is.*Keep a copy/,
      );
    }
    const instance = await storage.open({ id: 'n1' });
    const log = await instance.openLog('default');
    expect(log.recovered.damage?.holes).toEqual([{ from: 3, to: 3, anchor: { index: 4, term: 1 } }]);
    expect(log.termAt(5)).toBe(1);
    await instance.close();
  });

  it.each<[string, string, Parameters<typeof damaged>, Partial<Record<'bootstrap' | 'join', string[]>>]>([
    ['on one of two voters', 'opened', [{ first: ['n1', 'n2'] }, { from: 3, to: 3 }], {}],
    ['on a replica that is not a voter', 'opened', [{ first: ['n2'] }, { from: 3, to: 3 }], {}],
    [
      'on a replica that used to be the only voter',
      'opened',
      [
        { first: ['n1'], second: ['n1', 'n2'] },
        { from: 5, to: 5 },
      ],
      {},
    ],
    [
      'on a replica that has become the only voter',
      'damaged',
      [
        { first: ['n1', 'n2'], second: ['n1'] },
        { from: 5, to: 5 },
      ],
      {},
    ],
    [
      'with the first entry lost, on a replica that bootstrapped the cluster alone',
      'damaged',
      [{ first: ['n1'] }, { from: 1, to: 1 }],
      { bootstrap: ['n1'] },
    ],
    [
      'with the first entry lost, on a replica that bootstrapped with another',
      'opened',
      [{ first: ['n1', 'n2'] }, { from: 1, to: 1 }],
      { bootstrap: ['n1', 'n2'] },
    ],
    [
      'with the first entry lost, on a replica that joined',
      'opened',
      [{ first: ['n1', 'n2'] }, { from: 1, to: 1 }],
      { join: ['n2'] },
    ],
    ['with nothing lost, on the only voter', 'opened', [{ first: ['n1'] }], {}],
  ])(
    'is refused only if no other replica is known that could repair it (%s: %s)',
    async (_what, outcome, [lists, ...lost], named) => {
      const listOf = (ids: string[] | undefined) => ids?.map((id) => ({ id, address: id })) ?? null;
      const storage = await damaged(lists, ...lost);
      const others = { bootstrap: listOf(named.bootstrap), join: listOf(named.join) };
      expect(await opened(storage, others)).toMatch(new RegExp(`^${outcome}`));
    },
  );

  it('succeeds if the log lists only this voter but a snapshot that supersedes it lists others', async () => {
    const storage = await damaged({ first: ['n1'], second: ['n1'] }, { from: 5, to: 5 });
    const instance = await storage.open({ id: 'n1' });
    const { incarnation } = instance.identity;
    // The snapshot conflicts with entry 3 of the log, so the snapshot's configuration takes effect.
    const configuration = {
      ...emptyConfiguration,
      id: '3.2',
      voters: [
        { id: 'n1', incarnation, address: 'n1' },
        { id: 'n2', incarnation: otherIncarnation, address: 'n2' },
      ],
    };
    await instance.snapshots('default').write({ index: 3, term: 2, configuration }, [emptyHead]);
    await instance.close();
    expect(await opened(storage)).toBe('opened');
  });
});
