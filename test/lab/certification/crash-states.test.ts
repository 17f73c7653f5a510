import { describe, expect, it } from 'vitest';
import { DiskModel } from '../../../lab/user-tests/certification/disk-model/disk-model.ts';
import { emptyImage, type Image, imageKey } from '../../../lab/user-tests/certification/disk-model/image.ts';
import { modelDatabases } from '../../../lab/user-tests/certification/disk-model/model-databases.ts';
import { modelDisk } from '../../../lab/user-tests/certification/disk-model/model-disk.ts';
import { Process } from '../../../lab/user-tests/certification/disk-model/process.ts';
import { crashStates } from '../../../lab/user-tests/certification/faults/crash-states.ts';
import { SimulatedRandom } from '../../../lab/worlds/world/simulated/engine/random.ts';
import type { Disk } from '../../../src/platform/disk.ts';

const bytes = (text: string): Uint8Array => Buffer.from(text);

/** Formats an image as `name=content` for each file and `name/` for each folder. */
function describeImage({ folders, files }: Image): string {
  const contents = [...files].map(([path, content]) => `${path.slice(1)}=${Buffer.from(content).toString()}`);
  return [...folders.map((path) => `${path.slice(1)}/`), ...contents].join(' ');
}

/** Returns the distinct disk states that a power loss could leave after `work`, sorted. */
async function statesAfter(work: (disk: Disk) => Promise<void>, statesMax = 1000): Promise<string[]> {
  const model = new DiskModel(emptyImage);
  await work(modelDisk(model, new Process()));
  const { states, complete } = crashStates(model, SimulatedRandom.fromSeed(1), statesMax);
  expect(complete).toBe(statesMax >= 1000);
  return [...new Set(states.map(({ image }) => describeImage(image)))].sort();
}

async function durableFile(disk: Disk, path: string, content: string): Promise<void> {
  const file = await disk.open(path, { create: true });
  await file.write(0, bytes(content));
  await file.sync();
  await file.close();
  await disk.syncDirectory('/');
}

describe('the disk states that a power loss can leave', () => {
  it('a fully synced disk has exactly one state', async () => {
    expect(await statesAfter((disk) => durableFile(disk, '/a', 'one'))).toEqual(['a=one']);
  });

  it('a synced file in an unsynced folder is either complete or absent', async () => {
    const states = await statesAfter(async (disk) => {
      const file = await disk.open('/a', { create: true });
      await file.write(0, bytes('one'));
      await file.sync();
    });
    expect(states).toEqual(['', 'a=one']);
  });

  it('any subset of two unsynced writes may survive, because they reach the disk in any order', async () => {
    const states = await statesAfter(async (disk) => {
      await durableFile(disk, '/a', 'oooo');
      const file = await disk.open('/a');
      await file.write(0, bytes('X'));
      await file.write(3, bytes('Y'));
    });
    expect(states).toEqual(['a=XooY', 'a=Xooo', 'a=oooY', 'a=oooo']);
  });

  it('a sync covers only the writes issued before it was called', async () => {
    const states = await statesAfter(async (disk) => {
      await durableFile(disk, '/a', 'oooo');
      const file = await disk.open('/a');
      await file.write(0, bytes('X'));
      const sync = file.sync();
      await file.write(3, bytes('Y'));
      await sync;
    });
    expect(states).toEqual(['a=XooY', 'a=Xooo']);
  });

  it('a rename without a folder sync leaves either the complete old file or the complete new one', async () => {
    const states = await statesAfter(async (disk) => {
      await durableFile(disk, '/a', 'old');
      await durableFile(disk, '/a~', 'new');
      await disk.rename('/a~', '/a');
    });
    expect(states).toEqual(['a=new', 'a=old a~=new']);
  });

  it('a rename before the file is synced leaves the new name with possibly partial content', async () => {
    const states = await statesAfter(async (disk) => {
      await durableFile(disk, '/a', 'old');
      const file = await disk.open('/a~', { create: true });
      await file.write(0, bytes('new'));
      await disk.rename('/a~', '/a');
      await disk.syncDirectory('/');
    });
    expect(states).toEqual(['a=', 'a=\0\0\0', 'a=n', 'a=ne', 'a=new']);
  });

  it('any subset of the changes in one folder may survive, including a later one without an earlier one', async () => {
    const states = await statesAfter(async (disk) => {
      await durableFile(disk, '/a', '1');
      await durableFile(disk, '/b', '2');
      await disk.remove('/a');
      await disk.remove('/b');
    });
    expect(states).toEqual(['', 'a=1', 'a=1 b=2', 'b=2']);
  });

  it('a folder that is lost takes all its files with it', async () => {
    const states = await statesAfter(async (disk) => {
      await disk.makeDirectory('/folder');
      const file = await disk.open('/folder/a', { create: true });
      await file.write(0, bytes('1'));
      await file.sync();
      await disk.syncDirectory('/folder');
    });
    expect(states).toEqual(['', 'folder/ folder/a=1']);
  });

  it('if there are too many states, a sample is returned that includes losing all unsynced changes and keeping them all', async () => {
    const states = await statesAfter(async (disk) => {
      for (let number = 0; number < 12; number += 1) {
        await disk.makeDirectory(`/${number}`);
        await disk.syncDirectory('/');
        await (await disk.open(`/${number}/a`, { create: true })).close();
      }
    }, 64);
    expect(states.length).toBe(64);
    expect(states.filter((one) => !one.includes('='))).toHaveLength(1);
    expect(states.filter((one) => one.split('=').length === 13)).toHaveLength(1);
  });

  it('a database keeps its synced write batches and a prefix of the unsynced ones', async () => {
    const model = new DiskModel(emptyImage);
    const process = new Process();
    await modelDisk(model, process).makeDirectory('/db');
    await modelDisk(model, process).syncDirectory('/');
    const database = modelDatabases(model, process)('/db');
    await database.put(bytes('a'), bytes('1'));
    await database.batch([{ type: 'put', key: bytes('b'), value: bytes('2') }], { sync: true } as never);
    await database.put(bytes('c'), bytes('3'));
    await database.clear();
    const { states } = crashStates(model, SimulatedRandom.fromSeed(1), 100);
    const counts = states.map(({ image }) => image.databases.get('/db')?.batches.length);
    expect(counts).toEqual([2, 3, 4]);
    expect(new Set(states.map(({ image }) => imageKey(image))).size).toBe(3);
  });

  it('each state has a human-readable description', async () => {
    const model = new DiskModel(emptyImage);
    const disk = modelDisk(model, new Process());
    await durableFile(disk, '/a', 'oooo');
    await (await disk.open('/a')).write(0, bytes('X'));
    await disk.rename('/a', '/b');
    const { states } = crashStates(model, SimulatedRandom.fromSeed(1), 100);
    expect(states.map((state) => state.describe())).toEqual([
      "/a without its unsynced writes; 'rename /a to /b' did not happen",
      "/a without its unsynced writes; 'rename /a to /b' happened",
      "/a as written; 'rename /a to /b' did not happen",
      "/a as written; 'rename /a to /b' happened",
    ]);
  });
});
