import { sleep } from '../../../../src/platform/timer.ts';
import { recoverService } from '../../../../src/service/backup/recover-service.ts';
import {
  restoreService,
  type ServiceRestoreOptions,
} from '../../../../src/service/backup/restore-service.ts';
import type { DiskCopy } from '../../../worlds/world/simulated/hardware.ts';
import type { Running } from '../../../worlds/world/simulated/service/instance.ts';
import { SERVICE_DIRECTORY } from '../../../worlds/world/simulated/service/service-process.ts';
import { diskWithFile, folderOf } from '../drills/workbench.ts';
import type { RestoresWhole } from './restores-whole.ts';

/** The data from which the operator creates a new service. */
export interface RestoreSource {
  readonly disk: DiskCopy;
  /** The work that a backup must hold. Null for a survivor. */
  readonly due: readonly number[] | null;
  /** The tool refuses to run before this date. */
  readonly notBefore: number;
  create(options: Omit<ServiceRestoreOptions, 'backups'>): Promise<unknown>;
}

const BACKUP = '/backup';

/** Takes a backup while work goes on. Returns null if a fault prevents it. Call it on the application's thread. */
export async function takeBackup(
  running: Running,
  checker: RestoresWhole,
  isWritable = true,
): Promise<RestoreSource | null> {
  const { service, threads, signal } = running;
  const { app } = threads;
  // The other workloads judge the errors of these calls.
  const work = (): Promise<void> => (isWritable ? checker.work(service).catch(() => {}) : Promise.resolve());
  await work();
  const [due, notBefore] = [[...checker.done], app.clock.wall()];
  const received: Uint8Array[] = [];
  const save = async (chunks: AsyncIterable<Uint8Array>): Promise<void> => {
    for await (const chunk of chunks) {
      received.push(chunk);
      await (app.random.chance(500) ? work() : sleep(app.clock, app.random.integer(0, 50), signal));
    }
  };
  try {
    await service.backup(save, { signal });
  } catch (error) {
    if (typeof Object(error).code !== 'string') throw error;
    // The simulated connections break at random even after the faults, and the error says to start again.
    return !isWritable && Object(error).reason === 'interrupted' ? takeBackup(running, checker, false) : null;
  }
  const disk = diskWithFile(BACKUP, Buffer.concat(received));
  return { disk, due, notBefore, create: (options) => restoreService({ ...options, backups: [BACKUP] }) };
}

/** Takes a member's directory as a kill would leave it. */
export function survivorOn(disk: DiskCopy): RestoreSource {
  const create: RestoreSource['create'] = async (given) => {
    const options = { ...given, survivors: [SERVICE_DIRECTORY] };
    const { phrase } = await recoverService(options);
    return recoverService({ ...options, confirm: phrase });
  };
  return { disk: folderOf(disk, SERVICE_DIRECTORY), due: null, notBefore: 0, create };
}
