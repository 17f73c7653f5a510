import { InspectionRefused } from '../../../src/storage/errors.ts';
import type { BackupInspection } from '../../../src/storage/offline/backup-inspection.ts';
import { type EntryRange, entriesIn } from '../../../src/storage/offline/found-entries.ts';
import { liveGroups, recordsIn } from '../../../src/storage/offline/hosted-groups.ts';
import type { Inspection } from '../../../src/storage/offline/inspection.ts';
import {
  type StoppedDirectory,
  type UnidentifiedDirectory,
  withStoppedDirectory,
} from '../../../src/storage/offline/stopped-directory.ts';
import type { ArgumentsOf } from '../../command.ts';
import { type CliEnvironment, refuse } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { Output } from '../cluster/output.ts';
import { formatArchive } from '../past/archive-report.ts';
import { isArchive } from '../past/open-backup.ts';
import type { inspect } from './commands.ts';
import { formatFoundEntry, jsonOfFoundEntry } from './entry-line.ts';
import { inspectPath, isFile, jsonOfResults } from './inspect-path.ts';
import { formatBackup, formatInspection } from './inspection-report.ts';
import { readOnlyCommand } from './read-only-command.ts';

/**
 * `kontiki inspect`: prints a summary of backup files and of the data directories of stopped replicas, or
 * entries from the replicas' logs.
 */
export async function inspectCommand(
  args: ArgumentsOf<typeof inspect>,
  env: CliEnvironment,
): Promise<ExitCode> {
  const { directories, entries, group } = args;
  const output = new Output(env, args.json === true);
  if (entries === undefined) {
    return readOnlyCommand(directories, env, {
      read: async (directory, options) => {
        const inspection = await inspectPath(directory, { ...options, decode: false });
        if (group === undefined || 'archive' in inspection) return inspection;
        if (!('file' in inspection)) return filterByGroup(group, inspection);
        if (inspection.service !== undefined) return filterBackup(group, inspection, inspection.service);
        const found = inspection.header?.group ?? group;
        if (found === group) return inspection;
        throw new InspectionRefused(
          'not-a-storage',
          `${directory} is a backup of group ${found}, not ${group}`,
        );
      },
      onResult: (read) => {
        if (read.refused !== null || output.isJson) return;
        if ('archive' in read.value) env.print(formatArchive(read.value));
        else env.print('file' in read.value ? formatBackup(read.value) : formatInspection(read.value));
      },
      onFinished: (results) => {
        if (output.isJson) output.result(jsonOfResults(results), []);
        return exitCode.ok;
      },
    });
  }
  const range = parseRange(entries);
  if (typeof range === 'string') return refuse(env, 'inspect', [range], 'read');
  return readOnlyCommand(directories, env, {
    read: async (directory, options) => {
      if (isArchive(directory))
        throw new InspectionRefused(
          'not-a-storage',
          `${directory} is an archive, whose entries \`kontiki history\` lists.`,
        );
      if (isFile(directory)) {
        const why = '--entries needs a data directory: a backup holds a snapshot, and no log entries';
        throw new InspectionRefused('not-a-storage', `${directory} is a file. ${why}.`);
      }
      await withStoppedDirectory(directory, options, (found) =>
        printEntries(found, { range, group, output }),
      );
    },
    onFinished: () => exitCode.ok,
  });
}

/**
 * Prints the log entries that `--entries` requests. Each is printed as soon as it is read, because there may
 * be very many.
 */
async function printEntries(
  found: StoppedDirectory | UnidentifiedDirectory,
  { range, group, output }: { range: EntryRange; group: string | undefined; output: Output },
): Promise<void> {
  const { directory } = found;
  if (found.identity === null) throw new InspectionRefused('unreadable', `${directory}: ${found.damage}`);
  const groups = liveGroups(found.groups, await recordsIn(found));
  const of = group ?? onlyGroup(directory, [...groups.keys()]);
  const log = groups.get(of) ?? of;
  if (!output.isJson) output.record(null, [`${directory}, group ${of}`]);
  for await (const entry of entriesIn(found, log, range)) {
    if (output.isJson) output.record({ directory, group: of, ...jsonOfFoundEntry(entry) }, []);
    else output.record(null, formatFoundEntry(entry));
  }
}

function onlyGroup(directory: string, groups: readonly string[]): string {
  const [first, ...others] = groups;
  if (first !== undefined && others.length === 0) return first;
  const which =
    first === undefined ? 'no groups yet' : `the groups ${groups.join(', ')}: choose one with --group`;
  throw new InspectionRefused('not-a-storage', `${directory} holds ${which}`);
}

/**
 * Narrows the result of inspecting a data directory to the logs of one Raft group: the log that it uses now,
 * and any earlier ones that are still on disk.
 *
 * @throws InspectionRefused if the directory has no log of that group.
 */
function filterByGroup(group: string, inspection: Inspection): Inspection {
  const groups = inspection.groups.filter(({ group: log, record }) => (record?.group ?? log) === group);
  const logs = groups.map((one) => one.group);
  if (logs.length > 0) {
    const findings = inspection.findings.filter((one) => one.group === undefined || logs.includes(one.group));
    return { ...inspection, groups, findings };
  }
  const available = [...new Set(inspection.groups.map((one) => one.record?.group ?? one.group))].sort();
  const which = available.length === 0 ? 'no groups yet' : `the groups ${available.join(', ')}`;
  throw new InspectionRefused(
    'not-a-storage',
    `${inspection.directory} does not hold group ${group}; it holds ${which}`,
  );
}

function filterBackup(
  group: string,
  inspection: BackupInspection,
  service: NonNullable<BackupInspection['service']>,
): BackupInspection {
  const groups = service.groups.filter(({ header }) => header.group === group);
  if (groups.length > 0 || inspection.findings.length > 0)
    return { ...inspection, service: { ...service, groups } };
  throw new InspectionRefused('not-a-storage', `${inspection.file} does not hold group ${group}`);
}

/** Parses the value of `--entries`. Returns an error message if it is invalid. */
function parseRange(text: string): EntryRange | string {
  const [, from, to] = /^(\d{1,15})\.\.(\d{1,15})$/.exec(text) ?? [];
  const range = { from: Number(from), to: Number(to) };
  if (range.from >= 1 && range.from <= range.to) return range;
  return `--entries: found ${JSON.stringify(text)}, expected <from>..<to> with 1 <= from <= to, such as 100..120`;
}
