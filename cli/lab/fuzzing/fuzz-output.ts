import { existsSync, mkdirSync } from 'node:fs';
import { join, relative, sep } from 'node:path';
import type { Progress } from '../../../lab/kontiki-tests/fuzz/campaign.ts';
import { counterexampleFile } from '../../../lab/kontiki-tests/fuzz/counterexample-file.ts';
import type { Counterexample } from '../../../lab/kontiki-tests/fuzz/shard-result.ts';
import { replayCommand } from '../../../lab/reports/report/replay.ts';
import type { Violation } from '../../../lab/worlds/checkers/checker.ts';
import { packageFolder } from '../../../src/tooling/package.ts';
import { formatCount, formatCounted } from '../../../src/tooling/quantities.ts';
import { table } from '../../../src/tooling/table.ts';
import { type CliEnvironment, FileRefused, type PreparedFile } from '../../environment.ts';

export function formatRuns(runs: number, inconclusive: number): string {
  return `${formatCounted(runs, 'run')}, ${formatCount(inconclusive)} inconclusive`;
}

export function formatInjected(injected: ReadonlyMap<string, number>): string {
  const kinds = [...injected]
    .sort((a, b) => b[1] - a[1])
    .map(([kind, times]) => `${formatCount(times)} ${kind}`);
  return `faults injected: ${kinds.join(', ') || 'none'}`;
}

/** Returns the lines that say how many faults missed and which situations were reached, the rarest first. */
export function formatReach(
  { runs, planned, missed, situations }: Pick<Progress, 'runs' | 'planned' | 'missed' | 'situations'>,
  listsAll: boolean,
): string {
  const percent = (part: number, of: number): string =>
    `${(Math.floor((1_000 * part) / (of || 1)) / 10).toFixed(1)}%`;
  const misses = `${formatCount(missed)} of ${formatCounted(planned, 'planned fault')} missed (${percent(missed, planned)})`;
  if (situations.size === 0)
    return `${misses}${listsAll ? "; no situations were counted, because only a clone of Kontiki's repository can" : ''}\n`;
  const counts = [...situations].sort((a, b) => a[1] - b[1]);
  const reachedIn = (least: number): number => counts.filter(([, times]) => times >= least).length;
  const rows = table(
    counts.map(([name, times]) => [formatCount(times), percent(times, runs), name]),
    { rightAligned: [0, 1], widthsMin: [8] },
  ).map((line) => `${line}\n`);
  return (
    `${misses}; ${reachedIn(1)} of ${formatCounted(counts.length, 'situation')} reached, ${reachedIn(runs / 100)} in at least 1% of the runs\n` +
    (listsAll ? rows.join('') : '')
  );
}

export function printViolation(
  { checker, message }: Violation,
  frequency: string,
  env: CliEnvironment,
): void {
  env.print(`\nVIOLATION ${checker}, ${frequency}\n  ${message.split('\n')[0]}\n`);
}

/**
 * Saves a failing scenario in `folder`, and prints `note` with the command that reproduces the violation. If the
 * file cannot be written, prints its text instead.
 */
export function saveCounterexample(
  found: Pick<Counterexample, 'candidate' | 'violation' | 'failureRate'>,
  note: string,
  folder: string,
  env: CliEnvironment,
): void {
  const { candidate, violation, failureRate } = found;
  const name = unusedName(folder, `${violation.checker}-${candidate.seed}`);
  const file = join(folder, `${name}.yaml`);
  const schema = relative(folder, join(packageFolder, 'schema', 'scenario.schema.json')).replaceAll(sep, '/');
  const text = counterexampleFile(found, { name, schema, failureRate });
  try {
    mkdirSync(folder, { recursive: true });
    env.prepareFile(file).commit(text);
    env.print(`  ${note}: ${replayCommand({ file, seed: candidate.seed })}\n`);
  } catch (error) {
    const reason = error instanceof FileRefused ? error.message : `${folder}: ${String(error)}`;
    env.printError(`${reason}; the scenario is:\n${text}`);
  }
}

/**
 * Returns `wanted`, with a number appended if the folder already has a scenario file of that name. This keeps
 * the failing scenarios saved by earlier fuzzing, which the user may have edited, from being overwritten.
 */
function unusedName(folder: string, wanted: string): string {
  let name = wanted;
  for (let count = 2; existsSync(join(folder, `${name}.yaml`)); count += 1) name = `${wanted}-${count}`;
  return name;
}

export interface OutputFile extends Pick<PreparedFile, 'abandon'> {
  /** Writes the file and returns true, or prints why that failed and returns false. */
  write(text: string): boolean;
}

/**
 * Prepares the file that an option names, before the work that produces its text. Returns null if the option
 * was not given, or if the file cannot be written, in which case an error is appended to `problems`.
 */
export function prepareOutput(
  option: string,
  path: string | undefined,
  env: CliEnvironment,
  problems: string[],
): OutputFile | null {
  if (path === undefined) return null;
  const messageFor = (error: unknown): string => {
    if (!(error instanceof FileRefused)) throw error;
    return `${option} ${error.message}`;
  };
  try {
    if (path === '-')
      throw new FileRefused('-: expected the name of a file, because stdout is used for the report');
    const file = env.prepareFile(path);
    return {
      abandon: () => file.abandon(),
      write(text) {
        try {
          file.commit(text);
          return true;
        } catch (error) {
          env.printError(`${messageFor(error)}\n`);
          return false;
        }
      },
    };
  } catch (error) {
    problems.push(messageFor(error));
    return null;
  }
}
