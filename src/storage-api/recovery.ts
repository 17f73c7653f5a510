import type { RecoverOptions, Recovery } from '../storage/offline/recover-cluster.ts';
import type { RestoredCluster, RestoreOptions } from '../storage/offline/restore-backup.ts';

/**
 * Creates a new cluster from a backup. It verifies the whole backup, then writes a new directory `<out>/<id>`
 * for each member, with the snapshot, a new cluster id, new incarnations, and a configuration of exactly
 * these members. Start each replica on its directory as usual; its `bootstrap` option is ignored, because the
 * directory is not empty.
 *
 * All directories appear together once their content is durable, or none does.
 *
 * A group of `kontiki/coordination` gets a floor for its fencing tokens, and first waits for the former cluster's locks. A
 * definition waits for its leases and workers.
 *
 * @throws RecoveryRefused: `wrong-options`, `target-exists`, `unreadable`, `not-a-backup`, `other-version`,
 *   `damaged`.
 * @throws the signal's abort reason, StorageRefused, StorageFailed, or a disk error. Nothing is left behind.
 */
export async function restoreBackup(options: RestoreOptions): Promise<RestoredCluster> {
  return (await singleGroup()).restoreGroup(options);
}

/**
 * Creates a new cluster from the survivors of one that has permanently lost its quorum. **This may lose
 * acknowledged entries** that only the lost members held, and may commit entries whose outcome was reported
 * as unknown. It therefore first returns a report, and proceeds only when called with that report's
 * confirmation phrase.
 *
 * The snapshot and log of one survivor (see `chooseSurvivor`) are copied to a new directory `<out>/<id>` for
 * each member, with a new cluster id, new incarnations, and a term above all terms seen. If members of the
 * old cluster were only partitioned and come back, their handshakes and envelopes are refused.
 *
 * All directories appear together once their content is durable, or none does. The recovery needs disk space
 * for a copy of one survivor, plus the result.
 *
 * A group of `kontiki/coordination` gets a floor for its fencing tokens, and first waits for the former cluster's locks. A
 * definition waits for its leases and workers.
 *
 * @throws RecoveryRefused: `wrong-options`, `target-exists`, `unreadable`, `in-use`, `other-cluster`,
 *   `several-groups`, `nothing-to-recover`, or `damaged` if no survivor is usable.
 * @throws the signal's abort reason, StorageRefused, StorageFailed, or a disk error. Nothing is left behind.
 */
export async function recoverCluster(options: RecoverOptions): Promise<Recovery> {
  return (await singleGroup()).recoverGroup(options);
}

/** Most programs that import this entry point restore nothing, so they do not load the code of coordination. */
const singleGroup = (): Promise<typeof import('../service/backup/single-group.ts')> =>
  import('../service/backup/single-group.ts');
