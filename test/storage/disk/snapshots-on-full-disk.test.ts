import { fileStorage } from 'kontiki/storage';
import { expect, it } from 'vitest';
import { SimulatedProcess } from '../../../lab/worlds/world/simulated/engine/process.ts';
import { Simulation } from '../../../lab/worlds/world/simulated/engine/simulation.ts';
import { Hardware } from '../../../lab/worlds/world/simulated/hardware.ts';
import { emptyConfiguration } from '../../../src/raft/membership/configuration.ts';
import { SnapshotFiles } from '../../../src/storage/disk/snapshots/snapshot-files.ts';
import type { StoragePlatform } from '../../../src/storage/disk/storage-platform.ts';

const FOLDER = '/data/snapshots-sql';
const CONTENT = new Uint8Array(100_000);

async function simulate(script: (hardware: Hardware, platform: StoragePlatform) => Promise<void>) {
  const simulation = new Simulation({ seed: 1 });
  const hardware = new Hardware({ simulation, name: 'a', random: simulation.random });
  let hasEnded = false;
  const outcome = script(hardware, hardware.platformFor(new SimulatedProcess(simulation, 'a'))).finally(
    () => {
      hasEnded = true;
    },
  );
  await Promise.all([outcome, simulation.run({ when: () => hasEnded })]);
}

it('an older snapshot makes way for one that does not fit, also after a restart', () =>
  simulate(async ({ device }, { disk }) => {
    const open = () => new SnapshotFiles(disk, { directory: FOLDER, seed: 1, failure: () => null });
    const write = (files: SnapshotFiles, index: number) =>
      files.write({ index, term: 1, configuration: emptyConfiguration }, [CONTENT]);
    const [before, after] = [open(), open()];
    for (const index of [1, 2]) await write(before, index);
    await after.latest({ coveredIndex: 2 });
    device.fill(50_000);
    await expect(write(after, 3)).rejects.toThrow('ENOSPC');
    expect(await after.latest()).toMatchObject({ index: 2 });
    expect(await write(after, 3)).toMatchObject({ index: 3 });
  }));

it('an unfinished snapshot that has filled the disk fails only one opening', () =>
  simulate(async ({ device }, platform) => {
    const open = () => fileStorage({ directory: '/data', platform }).open({ id: 'a' });
    await (await open()).close();
    await platform.disk.makeDirectory(FOLDER);
    const file = await platform.disk.open(`${FOLDER}/0000000000000001-0000000000000001.snapshot.1.new`, {
      create: true,
    });
    await file.write(0, CONTENT);
    device.fill(0);
    await expect(open()).rejects.toThrow('ENOSPC');
    await (await open()).close();
  }));

it('closing a storage frees the space of the snapshot that it interrupts', () =>
  simulate(async (_, platform) => {
    const instance = await fileStorage({ directory: '/data', platform }).open({ id: 'a' });
    async function* chunks() {
      yield CONTENT;
      await instance.close();
    }
    const at = { index: 1, term: 1, configuration: emptyConfiguration };
    await expect(instance.snapshots('sql').write(at, chunks())).rejects.toThrow('closed');
    expect(await platform.disk.list(FOLDER)).toEqual([]);
  }));
