import { BackupFailed } from '../../common/errors.ts';
import { bufferOf } from '../../platform/bytes/buffer-of.ts';
import type { GroupId } from '../../raft/identity.ts';
import {
  BACKUP_PREFIX_BYTES,
  decodeBackupHead,
  encodeServiceBackupHead,
  type ServiceBackupHeader,
} from '../../storage/backup-format.ts';
import { DEFAULT_GROUP } from '../../storage/log-records.ts';

/**
 * Streams the backup of a whole service.
 *
 * **Why the order matters.** The groups have separate logs, so no position is common to them. Coordination is saved first, and
 * each other group takes its read barrier (dissertation 6.4) only afterwards. A job is recorded as done after its writes were
 * acknowledged. So if the backup holds that record, the later barriers cover the writes. The backup may hold writes without the
 * record, and the job then repeats, as it does after a crash.
 *
 * @param backupOf - Takes a fresh barrier in a group, and streams its backup.
 */
export async function* streamServiceBackup(
  { takenAt, groups: unordered }: ServiceBackupHeader,
  backupOf: (group: GroupId) => AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  const groups = inBackupOrder(unordered);
  yield encodeServiceBackupHead({ takenAt: Math.floor(takenAt), groups });
  for (const { group, clusterId } of groups) {
    let isFirst = true;
    for await (const chunk of backupOf(group)) {
      if (isFirst && clusterOf(bufferOf(chunk)) !== clusterId)
        throw new BackupFailed(`the cluster of group ${group} was replaced during the backup; start again`, {
          reason: 'interrupted',
        });
      isFirst = false;
      yield chunk;
    }
  }
}

export function inBackupOrder<Listed extends { readonly group: GroupId }>(
  groups: readonly Listed[],
): Listed[] {
  const rank = ({ group }: Listed): string => (group === DEFAULT_GROUP ? '' : group);
  return groups.toSorted((a, b) => (rank(a) < rank(b) ? -1 : 1));
}

/** The first chunk of a group's backup is its head. */
function clusterOf(chunk: Buffer): string | null {
  const head = decodeBackupHead(chunk.subarray(0, BACKUP_PREFIX_BYTES), chunk.subarray(BACKUP_PREFIX_BYTES));
  return head.kind === 'header' ? head.header.clusterId : null;
}
