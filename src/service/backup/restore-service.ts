import type { BackupHeader } from '../../storage/backup-format.ts';
import { RecoveryRefused } from '../../storage/errors.ts';
import { DEFAULT_GROUP } from '../../storage/log-records.ts';
import { type BackupSource, type VerifiedFile, withBackupGroups } from '../../storage/offline/backup-file.ts';
import { refuseBadMembers } from '../../storage/offline/new-members.ts';
import { type RestoreOptions, refuseBadShards, restoredState } from '../../storage/offline/restore-backup.ts';
import { buildStaged } from '../../storage/offline/staging.ts';
import { definitionLeases } from './definition-leases.ts';
import { type NewService, refuseOtherGroups, writeNewService } from './new-service.ts';
import { type FloorOptions, withTokenFloor } from './token-floor.ts';

export interface ServiceRestoreOptions
  extends Pick<RestoreOptions, 'out' | 'members' | 'backend' | 'shards'>,
    Omit<FloorOptions, 'takenAt'> {
  /** The backup of a service, or one backup for each of its groups. */
  readonly backups: readonly string[];
}

export interface RestoredService extends NewService {
  readonly backups: readonly BackupHeader[];
  /** Null if the groups were backed up separately. */
  readonly takenAt: number | null;
}

/**
 * Like `restoreBackup`, for all groups of a service. Each `<out>/<id>` is a directory that `start()` opens.
 *
 * @throws RecoveryRefused, the signal's reason, or a disk error. Nothing is left behind.
 */
export function restoreService(options: ServiceRestoreOptions): Promise<RestoredService> {
  const { backups, platform, signal } = options;
  const sourceOf =
    (path: string): BackupSource =>
    (use) =>
      withBackupGroups(platform.disk, path, signal, use);
  return restoreSources(backups.map(sourceOf), options);
}

/** Like `restoreService`, for a caller that opens the backups itself. */
export async function restoreSources(
  sources: readonly BackupSource[],
  options: Omit<ServiceRestoreOptions, 'backups'>,
): Promise<RestoredService> {
  refuseBadMembers(options.members);
  refuseBadShards(options.shards ?? 1);
  const openNext = (files: readonly VerifiedFile[]): Promise<RestoredService> =>
    sources[files.length]?.((file) => openNext([...files, file])) ?? restoreFiles(files, options);
  return openNext([]);
}

async function restoreFiles(
  files: readonly VerifiedFile[],
  options: Omit<ServiceRestoreOptions, 'backups'>,
): Promise<RestoredService> {
  const { out, members, backend = 'files', shards = 1, platform, signal } = options;
  const backups = files.flatMap(({ groups }) => groups);
  const names = backups.map(({ header }) => header.group);
  refuseOtherGroups(names);
  const coordination = backups[names.indexOf(DEFAULT_GROUP)];
  if (coordination === undefined || new Set(names).size < names.length) {
    throw new RecoveryRefused(
      'wrong-options',
      `found backups of the groups ${names.join(', ')}, expected one of the group default and one of each other group of the service`,
    );
  }
  const takenAt = files.find(({ service }) => service !== null)?.service?.takenAt;
  return buildStaged(platform.disk, out, async ({ result: folder }) => {
    const machine = backups[names.indexOf('machine')];
    const holders = machine === undefined ? null : await definitionLeases(restoredState(machine));
    const { state, tokenFloor } = await withTokenFloor(
      restoredState(coordination),
      { ...options, takenAt },
      holders,
    );
    const groups = await writeNewService({ folder, members, backend, shards, platform }, async (add) => {
      const added = [await add(state)];
      for (const backup of backups) if (backup !== coordination) added.push(await add(restoredState(backup)));
      return added;
    });
    signal?.throwIfAborted();
    const value = {
      groups,
      tokenFloor,
      backups: backups.map(({ header }) => header),
      takenAt: takenAt ?? null,
    };
    return { value, publish: true };
  });
}
