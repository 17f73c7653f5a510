import { describe, expect, it } from 'vitest';
import type { Disk } from '../../../src/platform/disk.ts';
import { emptyConfiguration } from '../../../src/raft/membership/configuration.ts';
import { StorageFailed } from '../../../src/storage/errors.ts';
import { memoryStorage } from '../../../src/storage/index.ts';
import { Machine } from '../../storage/disk/machine.ts';
import { pause, type StoredGroup, StoredGroups, storageOn, writeId } from './stored-groups.ts';

interface Bench {
  readonly machine: Machine;
  readonly groups: StoredGroups;
  /** Makes one disk operation fail with EIO for the paths that contain `part`. Returns a function to undo that. */
  breakDisk(operation: 'open' | 'remove', part: string): () => void;
  settle(): Promise<void>;
}

/** Runs `body` next to a healthy group, and checks that this group keeps its storage throughout. */
async function besideHealthyGroup(
  body: (bench: Bench) => Promise<void>,
  machine = new Machine({ seed: 1, backend: 'files' }),
  broken = new Map<string, string>(),
): Promise<void> {
  await machine.runProcess(
    async (_storage, disk, platform) => {
      const unless = (operation: string, path: string): void => {
        if (path.includes(broken.get(operation) ?? '\0'))
          throw Object.assign(new Error('EIO'), { code: 'EIO' });
      };
      const faulty: Disk = {
        ...disk,
        async open(path, options) {
          unless('open', path);
          return disk.open(path, options);
        },
        async remove(path) {
          unless('remove', path);
          return disk.remove(path);
        },
      };
      const groups = StoredGroups.on(storageOn({ ...platform, disk: faulty }), platform);
      const healthy = await groups.create('healthy');
      const instance = await groups.shared.open();
      await body({
        machine,
        groups,
        breakDisk(operation, part) {
          broken.set(operation, part);
          return () => broken.delete(operation);
        },
        settle: () => pause(platform, 100),
      });
      await healthy.append('healthy');
      expect(instance.failure).toBeNull();
    },
    { power: true },
  );
}

async function compacted(groups: StoredGroups): Promise<StoredGroup> {
  const faulty = await groups.create('faulty');
  await faulty.append('faulty');
  await faulty.compact();
  return faulty;
}

/** Writes three entries, of which the second is a configuration that contains the text `MARKED`. */
async function withConfiguration(groups: StoredGroups): Promise<StoredGroup> {
  const faulty = await groups.create('faulty', 'FIRST');
  const configuration = {
    ...emptyConfiguration,
    id: '1.2',
    voters: [{ id: 'MARKED', incarnation: '00000000000000aa', address: 'a' }],
  };
  await faulty.log.write({
    writeId,
    entries: [{ kind: 'configuration', index: 2, term: 1, clusterId: '00000000000000aa', configuration }],
  });
  await faulty.log.write({
    writeId,
    entries: [{ kind: 'command', index: 3, term: 1, payload: Buffer.from('LAST') }],
  });
  return faulty;
}

/** Returns a machine on which an earlier process has written the group `faulty`. */
async function machineWith(write: (groups: StoredGroups) => Promise<unknown>): Promise<Machine> {
  const machine = new Machine({ seed: 1, backend: 'files' });
  await machine.runProcess(
    async (storage, _disk, platform) => {
      const groups = StoredGroups.on(storage, platform);
      await write(groups);
      await groups.shared.close();
    },
    { power: true },
  );
  return machine;
}

describe('the other groups of a host keep their storage when one group', () => {
  it('cannot read its snapshot', async () =>
    besideHealthyGroup(
      async ({ groups, breakDisk }) => {
        const repairDisk = breakDisk('open', 'snapshots-faulty');
        await expect(groups.open('faulty')).rejects.toThrow(StorageFailed);
        repairDisk();
        expect(await (await groups.open('faulty')).texts()).toEqual(['faulty']);
      },
      await machineWith(compacted),
    ));

  it('cannot read its floor file when the host starts', async () =>
    besideHealthyGroup(
      ({ groups }) => expect(groups.open('faulty')).rejects.toMatchObject({ reason: 'not-writable' }),
      await machineWith(compacted),
      new Map([['open', 'floor-faulty']]),
    ));

  it('cannot delete an obsolete snapshot', () =>
    besideHealthyGroup(async ({ groups, breakDisk }) => {
      const faulty = await compacted(groups);
      await faulty.append('faulty');
      breakDisk('remove', 'snapshots-faulty');
      await faulty.compact();
      expect((await faulty.instance.failed).message).toMatch(/could not be deleted/);
    }));

  it.each(['snapshots-faulty', 'floor-faulty'])('is removed but %s cannot be deleted', (part) =>
    besideHealthyGroup(async ({ groups, breakDisk, settle }) => {
      const faulty = await compacted(groups);
      breakDisk('remove', part);
      const removal = groups.remove('faulty', faulty);
      // The floor file is deleted later, in the background.
      await (part === 'floor-faulty' ? removal : expect(removal).rejects.toThrow(/EIO/));
      const other = await groups.create('other');
      for (let i = 0; i < 3; i += 1) await other.append('other', 4096);
      await settle();
      // The log stays listed, so that the deletion is repeated after a restart.
      expect(await groups.logs()).toContain('faulty');
    }),
  );

  it('submits an invalid write', () =>
    besideHealthyGroup(async ({ groups }) => {
      const faulty = await groups.create('faulty');
      await expect(faulty.log.write({ writeId, cutFrom: 9, entries: [] })).rejects.toThrow(StorageFailed);
      await expect(faulty.append('faulty')).rejects.toThrow(StorageFailed);
      await faulty.instance.close();
      expect(await (await groups.open('faulty')).texts()).toEqual(['faulty']);
    }));

  it('submits an invalid write to a memory storage', () =>
    new Machine({ seed: 1, backend: 'files' }).runProcess(
      async (_storage, _disk, platform) => {
        const groups = StoredGroups.on(memoryStorage(), platform);
        const [healthy, faulty] = [await groups.create('healthy'), await groups.create('faulty')];
        await expect(faulty.log.write({ writeId, cutFrom: 9, entries: [] })).rejects.toThrow(StorageFailed);
        await expect(faulty.append('faulty')).rejects.toThrow(StorageFailed);
        await healthy.append('healthy');
      },
      { power: true },
    ));

  it('finds a configuration damaged at its first open, and then submits an invalid repair', async () =>
    besideHealthyGroup(
      async ({ groups, machine }) => {
        machine.flipBitInFile('MARKED');
        const { log } = await groups.open('faulty');
        expect(log.recovered.damage?.holes).toMatchObject([{ from: 2, to: 2 }]);
        await expect(
          log.repair([{ kind: 'command', index: 2, term: 7, payload: Buffer.alloc(1) }]),
        ).rejects.toThrow(StorageFailed);
      },
      await machineWith(withConfiguration),
    ));

  it('finds a configuration damaged when it is reopened', () =>
    besideHealthyGroup(async ({ groups, machine }) => {
      await (await withConfiguration(groups)).instance.close();
      machine.flipBitInFile('MARKED');
      expect((await groups.open('faulty')).log.recovered.damage?.holes).toMatchObject([{ from: 2, to: 2 }]);
    }));

  it('has lost its tail, which every reopening reports, and then loses another block', async () => {
    const lostTail = await machineWith(withConfiguration);
    lostTail.damageBlock('LAST', 'removed');
    await besideHealthyGroup(async ({ groups, machine }) => {
      for (const lastIndex of [2, 2, 1]) {
        if (lastIndex === 1) machine.flipBitInFile('MARKED');
        const faulty = await groups.open('faulty');
        expect(faulty.log.recovered).toMatchObject({ lastIndex, damage: { end: null } });
        await faulty.instance.close();
      }
      const faulty = await groups.open('faulty');
      await faulty.log.write({
        writeId,
        hardState: { term: 1, votedFor: null, missing: { term: 1, index: null } },
        entries: [],
      });
      await faulty.append('AGAIN');
    }, lostTail);
    await besideHealthyGroup(async ({ groups }) => {
      const faulty = await groups.open('faulty');
      expect([faulty.log.recovered.damage, await faulty.texts()]).toEqual([null, ['FIRST', 'AGAIN']]);
    }, lostTail);
  });
});

it('a failure of the whole storage that only an open reveals still reopens it for all groups', () =>
  new Machine({ seed: 1, backend: 'files' }).runProcess(
    async (_storage, _disk, platform) => {
      const groups = StoredGroups.on(memoryStorage(), platform);
      const other = await groups.create('other');
      // A memory storage never resolves `failed`.
      await (await groups.shared.open()).storage.close();
      await expect(groups.open('new')).rejects.toThrow(StorageFailed);
      await other.instance.failed;
      expect(await (await groups.open('other')).texts()).toEqual(['other']);
    },
    { power: true },
  ));
