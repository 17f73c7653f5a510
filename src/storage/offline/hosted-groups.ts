import type { GroupId } from '../../raft/identity.ts';
import { contentOffset } from '../disk/snapshots/snapshot-format.ts';
import { LogRecords, parseRecords, REGISTRY } from '../log-records.ts';
import { entriesIn } from './found-entries.ts';
import { summarizeSnapshots } from './snapshot-summary.ts';
import type { StoppedDirectory } from './stopped-directory.ts';

/**
 * Reads the group registry (which log belongs to which group) from the directory of a stopped `RaftHost`, as
 * far as it is readable. The result is empty if there is no registry.
 */
export async function recordsIn(stopped: StoppedDirectory): Promise<LogRecords> {
  const records = new LogRecords();
  if (!stopped.groups.includes(REGISTRY)) return records;
  const { latest, snapshots } = await summarizeSnapshots(stopped, REGISTRY);
  const file = snapshots.findLast(({ damage }) => damage === null)?.file;
  if (latest !== null && file !== undefined) {
    const opened = await stopped.disk.open(`${stopped.directory}/${file}`);
    const content = opened.read(contentOffset(latest), latest.size).finally(() => opened.close());
    records.apply(parseRecords(await content));
  }
  const range = { from: (latest?.index ?? 0) + 1, to: Number.MAX_SAFE_INTEGER };
  for await (const found of entriesIn(stopped, REGISTRY, range)) {
    if (found.kind === 'entry' && found.entry.kind === 'command') {
      records.apply(parseRecords(found.entry.payload));
    }
  }
  return records;
}

/**
 * Maps each group name to the name of its live log, sorted by group. A log without a registry record belongs
 * to the group of the same name.
 */
export function liveGroups(logs: readonly GroupId[], records: LogRecords): Map<GroupId, GroupId> {
  const live = logs.flatMap((log): [GroupId, GroupId][] => {
    const record = records.of(log);
    if (log === REGISTRY || (record !== null && record.use !== 'live')) return [];
    return [[record?.group ?? log, log]];
  });
  return new Map(live.sort(([a], [b]) => (a < b ? -1 : 1)));
}
