import { expect, it } from 'vitest';
import { Machine } from '../storage/disk/machine.ts';
import { pause, StoredGroups } from './storage/stored-groups.ts';

const power = { power: true };
const names = ['a', 'b', 'c', 'd', 'e'];

it.each([
  ['latest', -1],
  ['previous', -2],
])("a host's registry of groups survives the loss of its %s snapshot", async (_, at) => {
  const machine = new Machine({ seed: 1, backend: 'files' });
  let snapshots: string[] = [];
  await machine.runProcess(async (storage, disk, platform) => {
    const groups = StoredGroups.on(storage, platform);
    for (const group of names) {
      await groups.create(group);
      await pause(platform, 100);
    }
    await groups.shared.close();
    snapshots = (await disk.list('/data/snapshots-kontiki.groups')).sort();
  }, power);
  machine.deleteFiles((path) => path.endsWith(`kontiki.groups/${snapshots.at(at)}`));
  await machine.runProcess(async (storage, _disk, platform) => {
    const groups = StoredGroups.on(storage, platform);
    for (const group of names) expect(await (await groups.open(group)).texts()).toEqual([group]);
  }, power);
  expect(snapshots).toHaveLength(2);
});
