import type { StoragePlatform } from '../../../../src/storage/disk/storage-platform.ts';
import type { SimulatedDisk } from '../../../worlds/world/simulated/disk/disk.ts';
import { SimulatedProcess } from '../../../worlds/world/simulated/engine/process.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import { Simulation } from '../../../worlds/world/simulated/engine/simulation.ts';
import type { DiskCopy } from '../../../worlds/world/simulated/hardware.ts';
import { Hardware } from '../../../worlds/world/simulated/hardware.ts';

export type Tool<T> = (platform: StoragePlatform) => Promise<T>;

export interface ToolRun<T> {
  /** How the tool ended, or null if it was interrupted. */
  readonly outcome: PromiseSettledResult<T> | null;
  /** The disk after a power loss, which follows every run so that only durable results count. */
  readonly disk: DiskCopy;
  readonly durationUs: number;
}

/**
 * A simulated LevelDB has no files that a tool could copy. This file represents them, and names the
 * database to which a copy of its folder belongs.
 */
const ORIGIN = '/ORIGIN';
const DURATION_MAX_US = 600_000_000;

/** Runs an offline tool on a machine of its own, in a separate simulation, while the cluster is paused. */
export async function runTool<T>(
  given: DiskCopy,
  random: SimulatedRandom,
  tool: Tool<T>,
  interruptAtUs?: number,
): Promise<ToolRun<T>> {
  const simulation = new Simulation({ seed: random.integer(0, 2 ** 31) });
  const name = 'operator';
  const hardware = new Hardware({ simulation, name, random: simulation.random.stream('disk') });
  const { disk, databases } = hardware;
  const stored = new Map(given.databases.filter(([path]) => given.files.folders.includes(path)));
  const origins = [...stored.keys()].map((path) => [`${path}${ORIGIN}`, Buffer.from(path)] as const);
  disk.replace({ folders: given.files.folders, files: [...given.files.files, ...origins] });
  databases.replace([...stored]);
  const process = new SimulatedProcess(simulation, name);
  const platform = hardware.platformFor(process, simulation.random);
  let outcome: PromiseSettledResult<T> | null = null;
  const running = tool({
    ...platform,
    openDatabase: (directory, ...options) => {
      const origin = originOf(disk, directory);
      if (origin !== directory) databases.load(directory, stored.get(origin) ?? []);
      return platform.openDatabase(directory, ...options);
    },
  });
  void Promise.allSettled([running]).then(([settled]) => {
    outcome = settled;
  });
  await simulation.run({ atUs: interruptAtUs ?? DURATION_MAX_US, when: () => outcome !== null });
  process.kill(true);
  hardware.crashDisk({ power: true });
  const { folders, files } = disk.copy();
  const left = { folders, files: files.filter(([path]) => !path.endsWith(ORIGIN)) };
  return { outcome, disk: { files: left, databases: databases.copy() }, durationUs: simulation.nowUs };
}

function originOf(disk: SimulatedDisk, directory: string): string {
  try {
    return Buffer.from(disk.inspect(`${directory}${ORIGIN}`)).toString();
  } catch {
    // The folder is not a copy: the tool is creating a database in it.
    return directory;
  }
}

/** Returns a disk that holds only the folder `from` of the given one, under the path `to`. */
export function folderOf({ files, databases }: DiskCopy, from: string, to = from): DiskCopy {
  const isInside = (path: string): boolean => `${path}/`.startsWith(`${from}/`);
  const moved = (path: string): string => `${to}${path.slice(from.length)}`;
  return {
    files: {
      folders: files.folders.filter(isInside).map(moved),
      files: files.files.filter(([path]) => isInside(path)).map(([path, bytes]) => [moved(path), bytes]),
    },
    databases: databases.filter(([path]) => isInside(path)).map(([path, entries]) => [moved(path), entries]),
  };
}

/** Returns a disk with the folders of all the given ones. */
export function combine(disks: readonly DiskCopy[]): DiskCopy {
  return {
    files: {
      folders: disks.flatMap(({ files }) => files.folders),
      files: disks.flatMap(({ files }) => files.files),
    },
    databases: disks.flatMap(({ databases }) => databases),
  };
}

export function diskWithFile(path: string, bytes: Uint8Array): DiskCopy {
  return { files: { folders: [], files: [[path, bytes]] }, databases: [] };
}

/** Whether there is a file at this path or below it. */
export function hasFiles(disk: DiskCopy, path: string): boolean {
  return folderOf(disk, path).files.files.length > 0;
}
