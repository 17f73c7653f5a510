import { pino } from 'pino';
import { RaftNode } from '../../node/raft-node.ts';
import { messageOf } from '../../platform/thrown-value.ts';
import { sleep } from '../../platform/timer.ts';
import { sqlDatabaseOn } from '../../sqlite/database/machine.ts';
import { fileStorage, offlineSettings, openDirectory } from '../../storage/disk/file-storage.ts';
import { nodeStoragePlatform } from '../../storage/disk/storage-platform.ts';
import { RecoveryRefused } from '../../storage/errors.ts';
import { type VerifiedBackup, withBackup } from '../../storage/offline/backup-file.ts';
import { restoredState } from '../../storage/offline/restore-backup.ts';
import { memoryNetwork } from '../../transport/memory.ts';
import { REPLAY_ID, writeForReplay } from '../backup/replay-log.ts';

export interface SqlReplayOptions {
  /** An empty folder, which the caller deletes. */
  readonly scratch: string;
  readonly driver: string | undefined;
  readonly signal: AbortSignal | undefined;
  onProgress(applied: number, all: number): void;
  /** Gets the `environment` of this process's SQLite. */
  onOpened(environment: string | undefined): void;
}

const CENTURY_MS = 36_500 * 86_400_000;
const POLL_MS = 20;

/**
 * Applies the later entries of a moment to its database, and passes a backup of the result to `use`. The entries carry their migrations,
 * dates and random numbers, so this needs none of the application's code.
 *
 * @throws RecoveryRefused if an entry cannot be applied, as for lack of a function.
 */
export async function withReplayedSql<T>(
  backup: VerifiedBackup,
  { scratch, driver, signal, onProgress, onOpened }: SqlReplayOptions,
  use: (replayed: VerifiedBackup) => Promise<T>,
): Promise<T> {
  const { group, index: from } = backup.header;
  if ((backup.later?.last.index ?? from) === from) return use(backup);
  const platform = nodeStoragePlatform();
  const { disk, clock } = platform;
  const directory = `${scratch}/raft`;
  const instance = await openDirectory(
    { ...offlineSettings, directory, backend: 'files', shards: 1, platform },
    { id: REPLAY_ID },
  );
  const last = await writeForReplay(instance, restoredState(backup));
  // A replica stops at a missing function only if the entry precedes its start (lost-functions.ts), whatever the leader's date was.
  const later = { ...clock, wall: () => clock.wall() + CENTURY_MS };
  const path = `${scratch}/replayed.backup`;
  try {
    await using node = await RaftNode.open({
      id: REPLAY_ID,
      group,
      storage: fileStorage({ directory }),
      transport: memoryNetwork().transport(REPLAY_ID),
      stateMachine: sqlDatabaseOn({ clock: later }, { directory: `${scratch}/sql`, driver }),
      snapshots: { due: () => false },
      // A member's warnings do not apply, such as that it lacks the files of the migrations.
      logger: pino({ enabled: false }),
    });
    let failure: unknown = null;
    node.on('stopped', ({ error }) => {
      failure = error;
    });
    onOpened(node.status().environment);
    for (let applied = from; applied < last.index; applied = node.status().appliedIndex) {
      onProgress(applied - from, last.index - from);
      await sleep(clock, POLL_MS, signal);
      signal?.throwIfAborted();
      if (failure !== null) throw failure;
    }
    const file = await disk.open(path, { create: true, exclusive: true });
    try {
      for await (const chunk of node.backup()) await file.append(chunk);
    } finally {
      await file.close();
    }
  } catch (cause) {
    signal?.throwIfAborted();
    throw new RecoveryRefused('unreadable', explain(messageOf(cause)), { cause });
  }
  return withBackup(disk, path, signal, use);
}

/** The advice of a replica's error is meant for a member. */
function explain(message: string): string {
  const missing = /lacks an SQL function that a committed write calls \((.*?)\), and/s.exec(message)?.[1];
  return missing === undefined
    ? `the SQL cannot be replayed: ${message}`
    : `a write calls a function that this driver lacks (${missing}). Pass the members' driver with --driver`;
}
