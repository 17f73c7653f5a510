import { InspectionRefused } from '../../src/storage/errors.ts';
import { type EntryRange, entriesIn } from '../../src/storage/offline/found-entries.ts';
import { liveGroups, recordsIn } from '../../src/storage/offline/hosted-groups.ts';
import { type Inspection, inspectDirectory } from '../../src/storage/offline/inspection.ts';
import {
  type NamelessDirectory,
  type StoppedDirectory,
  withStoppedDirectory,
} from '../../src/storage/offline/stopped-directory.ts';
import { formatFoundEntry } from './entry-line.ts';
import { type ExitCode, exitCode } from './exit-code.ts';
import { formatInspection } from './inspection-account.ts';
import type { Machine } from './machine.ts';
import { readingCommand } from './reading-command.ts';

export interface InspectArguments {
  readonly directories: readonly string[];
  readonly entries?: string;
  readonly group?: string;
}

/**
 * `kontiki inspect`: prints a summary of the data directories of stopped replicas, or entries from their
 * logs.
 */
export async function inspectCommand(written: InspectArguments, machine: Machine): Promise<ExitCode> {
  const { directories, entries, group } = written;
  if (entries === undefined) {
    return readingCommand(directories, machine, {
      read: async (directory, options) => {
        const inspection = await inspectDirectory(directory, { ...options, decode: false });
        return group === undefined ? inspection : onlyOf(group, inspection);
      },
      told: (read) => {
        if (read.refused === null) machine.print(formatInspection(read.value));
      },
      finished: () => exitCode.ok,
    });
  }
  const range = readRange(entries);
  if (typeof range === 'string') return refuse(machine, range);
  return readingCommand(directories, machine, {
    read: (directory, options) =>
      withStoppedDirectory(directory, options, (found) => printEntries(found, { range, group, machine })),
    finished: () => exitCode.ok,
  });
}

/** Prints each entry as soon as it is read, because the range may be large. */
async function printEntries(
  found: StoppedDirectory | NamelessDirectory,
  { range, group, machine }: { range: EntryRange; group: string | undefined; machine: Machine },
): Promise<void> {
  const { directory } = found;
  if (found.identity === null) throw new InspectionRefused('unreadable', `${directory}: ${found.damage}`);
  const groups = liveGroups(found.groups, await recordsIn(found));
  const of = group ?? onlyGroup(directory, [...groups.keys()]);
  const log = groups.get(of) ?? of;
  machine.print(`${directory}, group ${of}\n`);
  for await (const entry of entriesIn(found, log, range)) machine.print(`${formatFoundEntry(entry)}\n`);
}

function onlyGroup(directory: string, groups: readonly string[]): string {
  const [first, ...others] = groups;
  if (first !== undefined && others.length === 0) return first;
  const which =
    first === undefined ? 'no groups yet' : `the groups ${groups.join(', ')}: choose one with --group`;
  throw new InspectionRefused('not-a-storage', `${directory} holds ${which}`);
}

/**
 * Narrows an inspection to the current and former logs of one group.
 *
 * @throws InspectionRefused if the directory has no log of that group.
 */
function onlyOf(group: string, inspection: Inspection): Inspection {
  const groups = inspection.groups.filter(({ group: log, record }) => (record?.group ?? log) === group);
  const logs = groups.map((one) => one.group);
  if (logs.length > 0) {
    const findings = inspection.findings.filter((one) => one.group === undefined || logs.includes(one.group));
    return { ...inspection, groups, findings };
  }
  const held = [...new Set(inspection.groups.map((one) => one.record?.group ?? one.group))].sort();
  const which = held.length === 0 ? 'no groups yet' : `the groups ${held.join(', ')}`;
  throw new InspectionRefused(
    'not-a-storage',
    `${inspection.directory} does not hold group ${group}; it holds ${which}`,
  );
}

/** Parses the value of `--entries`. Returns an error message if it is invalid. */
function readRange(text: string): EntryRange | string {
  const [, from, to] = /^(\d{1,15})\.\.(\d{1,15})$/.exec(text) ?? [];
  const range = { from: Number(from), to: Number(to) };
  if (range.from >= 1 && range.from <= range.to) return range;
  return `--entries: found ${JSON.stringify(text)}, expected <from>..<to> with 1 <= from <= to, such as 100..120`;
}

function refuse(machine: Machine, mistake: string): ExitCode {
  machine.complain(`${mistake}\nNothing was read. See \`kontiki inspect --help\` for usage.\n`);
  return exitCode.badInput;
}
