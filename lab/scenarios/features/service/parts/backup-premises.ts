import { bufferOf } from '../../../../../src/platform/bytes/buffer-of.ts';
import { sleep } from '../../../../../src/platform/timer.ts';
import type { Index } from '../../../../../src/raft/log/entry.ts';
import { BACKUP_PREFIX_BYTES, decodeBackupHead } from '../../../../../src/storage/backup-format.ts';
import { hasFault } from '../../../../model/scenario/fault-traits.ts';
import type { Running, ServicePart } from './contract.ts';

/** Checks the premise of the argument in `streamServiceBackup`, in the scenarios that have a `restore` step. */
export const backupPremisesPart: ServicePart = {
  name: 'backup premises',
  situations: {
    'src/service/backup/backup-stream.js': {
      'a backup saves a group after coordination': ['let isFirst = true;', "group !== 'default'"],
    },
    'src/service/backup/last-copy.js': {
      'a backup chooses among last copies': ['const others = members.filter(', 'usable.length > 1'],
    },
  },
  simulate({ hasSql, run, instances }) {
    // A backup of a last copy takes no barriers.
    if (!hasSql || !hasFault(run.scenario, 'restore') || hasFault(run.scenario, 'delete-directory'))
      return undefined;
    const checker = {
      name: 'backup-ordered',
      property:
        'A backup holds every SQL entry that was applied before the last coordination entry that it holds.',
      hasExamined: false,
    };
    /** For each entry of coordination, the highest SQL entry that any member had applied before it. */
    const sqlBefore = new Map<Index, Index>();
    let sqlIndex = 0;
    const check = async (running: Running): Promise<void> => {
      const { default: coordination = 0, sql } = await indexesOfBackup(running);
      const due = sqlBefore.get(coordination);
      if (due === undefined || sql === undefined) return;
      checker.hasExamined = true;
      if (sql < due)
        run.report(
          checker.name,
          `a backup has coordination entry ${coordination}, but not the earlier SQL entry ${due}`,
        );
    };
    return {
      checkers: [checker],
      observe(_member, group, observation) {
        if (observation.kind !== 'applied') return;
        const { index } = observation.entry;
        if (group === 'sql') sqlIndex = Math.max(sqlIndex, index);
        if (group === 'default' && !sqlBefore.has(index)) sqlBefore.set(index, sqlIndex);
      },
      start() {
        const running = instances().findLast((instance) => instance.running)?.running;
        void running?.threads.app.run(() => check(running));
      },
    };
  },
};

/** Takes a backup slowly, so that the workloads go on between its groups. A fault can leave groups out. */
async function indexesOfBackup({
  service,
  threads: { app },
  signal,
}: Running): Promise<Record<string, Index>> {
  const indexes: Record<string, Index> = {};
  const read = async (chunks: AsyncIterable<Uint8Array>): Promise<void> => {
    for await (const chunk of chunks) {
      const bytes = bufferOf(chunk);
      const head = decodeBackupHead(
        bytes.subarray(0, BACKUP_PREFIX_BYTES),
        bytes.subarray(BACKUP_PREFIX_BYTES),
      );
      if (head.kind !== 'header') continue;
      indexes[head.header.group] = head.header.index;
      await sleep(app.clock, 500, signal);
    }
  };
  await service.backup(read, { signal }).catch((error: unknown) => {
    if (typeof Object(error).code !== 'string') throw error;
  });
  return indexes;
}
