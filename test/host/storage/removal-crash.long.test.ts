import { describe, expect, it } from 'vitest';
import type { Storage, StoragePlatform } from '../../../src/storage/index.ts';
import { inspectDirectory } from '../../../src/storage/offline/inspection.ts';
import { runs } from '../../runs.ts';
import { type BackendName, Machine } from '../../storage/disk/machine.ts';
import { pause, StoredGroups, storageOn } from './stored-groups.ts';

/** The removal takes about 400 events. `npm run campaign` interrupts it after every one of them. */
const STRIDE = runs(1) > 1 ? 1 : 14;
/** `named` has a log that is named after it, and `job` has a generated log name. */
const REMOVED = ['named', 'job'];

/** The state that the storage has acknowledged. */
interface Acknowledged {
  readonly incarnations: Map<string, string>;
  readonly removed: Set<string>;
  isRecreated: boolean;
}

async function fill(groups: StoredGroups, { incarnations }: Acknowledged): Promise<void> {
  const [kept, named] = [await groups.create('kept'), await groups.create('named')];
  await groups.remove('first', await groups.create('first'));
  const job = await groups.create('job');
  for (const [name, group] of Object.entries({ kept, named, job })) {
    incarnations.set(name, group.instance.identity.incarnation);
    for (let i = 0; i < 3; i += 1) await group.append(name, name === 'kept' ? 0 : 1500);
    await group.compact();
  }
  await groups.shared.close();
}

/** Writes and compacts another group, so that the files with blocks of removed groups can be deleted. */
async function turnOverSegments(groups: StoredGroups, platform: StoragePlatform): Promise<void> {
  const kept = await groups.open('kept');
  for (let i = 0; i < 4; i += 1) await kept.append('kept', 4096);
  await kept.compact();
  await pause(platform, 50);
}

async function removeAndRecreate(
  groups: StoredGroups,
  platform: StoragePlatform,
  acknowledged: Acknowledged,
): Promise<void> {
  for (const name of REMOVED) {
    await groups.remove(name);
    acknowledged.removed.add(name);
  }
  await turnOverSegments(groups, platform);
  // The new log takes over the slots of an erased one.
  await groups.create('job', 'second life');
  acknowledged.isRecreated = true;
  await groups.shared.close();
}

async function check(storage: Storage, platform: StoragePlatform, acknowledged: Acknowledged): Promise<void> {
  // A standalone node refuses the whole directory if any log in it has lost its hard state or its floor.
  await (await storage.open({ id: 'n1' })).close();
  const groups = StoredGroups.on(storage, platform);
  for (const name of ['kept', ...REMOVED]) {
    const group = await groups.open(name);
    const { hardState, lastIndex, floor, damage } = group.log.recovered;
    const snapshot = await group.instance.snapshots(name).latest();
    expect(damage).toBeNull();
    if (group.instance.identity.incarnation === acknowledged.incarnations.get(name)) {
      expect(acknowledged.removed).not.toContain(name);
      expect([hardState.term, lastIndex >= 4, snapshot === null, await group.texts()]).toEqual([
        1,
        true,
        false,
        [name],
      ]);
    } else {
      expect(REMOVED).toContain(name);
      expect([floor.index, snapshot]).toEqual([0, null]);
      if (name === 'job' && (acknowledged.isRecreated || lastIndex > 0))
        expect(await group.texts()).toEqual(['second life']);
      else expect(lastIndex).toBe(0);
    }
  }
  await groups.shared.close();
}

/** Removes the groups again, and checks that nothing is left of any of their logs. */
async function finish(storage: Storage, platform: StoragePlatform): Promise<void> {
  const groups = StoredGroups.on(storage, platform);
  for (const name of REMOVED) await groups.remove(name);
  await turnOverSegments(groups, platform);
  await groups.shared.close();
  const reopened = StoredGroups.on(storage, platform);
  await turnOverSegments(reopened, platform);
  expect(await reopened.logs()).toEqual(['kept', 'kontiki.groups']);
  expect(
    (await reopened.shared.open()).registry
      .unusedLogs()
      .map(({ log }) => log)
      .sort(),
  ).toEqual(['first', 'named']);
  expect((await platform.disk.list('/data')).filter((name) => /first|named|job/.test(name))).toEqual([]);
}

type Fault = 'kill' | 'power loss' | 'failed sync';

/** @returns whether the removal finished before the fault. */
async function interrupted(backend: BackendName, step: number, fault: Fault): Promise<boolean> {
  const machine = new Machine({ seed: step, backend });
  const acknowledged: Acknowledged = { incarnations: new Map(), removed: new Set(), isRecreated: false };
  const power = fault === 'power loss';
  await machine.runProcess((storage, _, platform) => fill(StoredGroups.on(storage, platform), acknowledged), {
    power,
  });
  let disarm = (): void => {};
  const hasFinished = await machine.runProcess(
    async (storage, _, platform) => {
      const removing = removeAndRecreate(StoredGroups.on(storage, platform), platform, acknowledged);
      if (fault !== 'failed sync') return removing;
      platform.clock.setTimer(step / 4, () => {
        disarm = machine.device.failNext('sync', 1);
      });
      await removing.catch(() => {});
    },
    fault === 'failed sync' ? { power } : { events: step, power },
  );
  disarm();
  // The first of these processes may see data that is only in the page cache, and the second does not.
  for (let boot = 0; boot < 2; boot += 1) {
    await machine.runProcess(
      async (_storage, _disk, platform) => {
        if (backend === 'files' && fault === 'kill') {
          const { findings } = await inspectDirectory('/data', {
            scratch: '/scratch',
            decode: true,
            platform,
          });
          expect(findings.filter(({ kind }) => kind === 'damage')).toEqual([]);
        }
        const storage = storageOn(platform, backend);
        await check(storage, platform, acknowledged);
      },
      { power: true },
    );
  }
  await machine.runProcess((storage, _, platform) => finish(storage, platform), { power: true });
  return hasFinished && fault !== 'failed sync';
}

describe.each(['files', 'level'] as const)('removing groups from a storage of the %s backend', (backend) => {
  it('leaves each group intact or gone after a fault at any step', async () => {
    const faults: readonly Fault[] = ['kill', 'power loss', 'failed sync'];
    let hasFinished = false;
    let round = 0;
    for (; !hasFinished; round += 1) {
      for (const fault of STRIDE === 1 ? faults : faults.slice(round % 3, (round % 3) + 1)) {
        const step = round * STRIDE;
        hasFinished =
          (await interrupted(backend, step, fault).catch((cause: unknown) => {
            throw new Error(`${fault} at step ${step}`, { cause });
          })) || hasFinished;
      }
    }
    expect(round * STRIDE).toBeGreaterThan(200);
  });
});
