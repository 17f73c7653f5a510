import { sizeOf } from '../../../lab/kontiki-tests/fuzz/campaign.ts';
import { counterexampleFile } from '../../../lab/kontiki-tests/fuzz/counterexample-file.ts';
import {
  type Counterexample,
  parseShardResult,
  type ShardResult,
} from '../../../lab/kontiki-tests/fuzz/shard-result.ts';
import { formatJunit, type JunitCase } from '../../../lab/reports/report/junit.ts';
import { printable } from '../../../src/platform/printable.ts';
import { formatCounted, formatMoment } from '../../../src/tooling/quantities.ts';
import type { ArgumentsOf } from '../../command.ts';
import { type CliEnvironment, FileRefused, refuse, replacesInput } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { expandFiles } from '../../file-patterns.ts';
import type { merge } from './commands.ts';
import {
  formatInjected,
  formatReach,
  formatRuns,
  prepareOutput,
  printViolation,
  saveCounterexample,
} from './fuzz-output.ts';

interface Shard extends ShardResult {
  /** The name of the file, as messages show it. */
  readonly file: string;
}

interface MergedCounterexample extends Counterexample {
  /** The numbers of the shards that found this kind of violation. */
  readonly parts: readonly number[];
}

/**
 * `kontiki merge`: combines the results of the shards of one campaign. If a shard is missing, was interrupted
 * or made no runs, the violations of the others are still reported, but the command never succeeds.
 */
export function mergeCommand(args: ArgumentsOf<typeof merge>, env: CliEnvironment): ExitCode {
  const problems: string[] = [];
  const files = args.results.flatMap((argument) => expandFiles(argument, ['.json'], problems));
  const shards = files.flatMap((file) => readShard(file, env, problems) ?? []);
  problems.push(...conflictsOf(shards));
  // In `--junit shard-*.json`, the option takes the first result as its value, so `files` does not list it.
  const isResult = (text: string): boolean => typeof parseShardResult(text) !== 'string';
  if (args.junit !== undefined && replacesInput(args.junit, env, isResult))
    problems.push(
      `--junit ${args.junit}: this file is one of the results and would be overwritten; choose another file`,
    );
  const junit = prepareOutput('--junit', args.junit, env, problems);
  const [first] = shards.sort((a, b) => a.shard.part - b.shard.part);
  if (first === undefined || problems.length > 0) {
    junit?.abandon();
    return refuse(env, 'merge', problems, 'merged');
  }
  const counterexamples = mergeCounterexamples(shards);
  env.print(formatTotals(shards, first, counterexamples.length, args.situations === true));
  for (const one of counterexamples) {
    const where = `${one.parts.length === 1 ? 'shard' : 'shards'} ${one.parts.join(', ')}`;
    printViolation(one.violation, `${formatCounted(one.times, 'time')} in ${where}`, env);
    saveCounterexample(one, formatCounted(one.candidate.document.timeline.length, 'fault'), args.out, env);
  }
  const parts = shardCases(shards, first);
  const gaps = parts.flatMap(({ failure }) => failure?.message ?? []);
  if (gaps.length > 0) env.printError(`${gaps.join('\n')}\nThe campaign is incomplete.\n`);
  const cases = [...parts, ...counterexamples.map(violationCase)];
  const isWritten = junit?.write(formatJunit([{ name: 'kontiki fuzz', cases }]));
  if (counterexamples.length > 0) return exitCode.violation;
  if (isWritten === false) return exitCode.labFailed;
  return gaps.length > 0 ? exitCode.badInput : exitCode.ok;
}

function readShard(file: string, env: CliEnvironment, problems: string[]): Shard | null {
  try {
    const result = parseShardResult(env.readText(file, 'json'));
    if (typeof result !== 'string') return { ...result, file: printable(file) };
    problems.push(`${file}: found ${result}, expected a file that \`kontiki fuzz --json\` wrote`);
  } catch (error) {
    if (!(error instanceof FileRefused)) throw error;
    problems.push(error.message);
  }
  return null;
}

/** Returns an error for each result that belongs to another campaign than the first, or repeats a shard. */
function conflictsOf(shards: readonly Shard[]): string[] {
  const settingsOf = ({ seed, shard, build, focus }: Shard): string[] => [
    `seed ${seed}`,
    formatCounted(shard.of, 'shard'),
    `build ${build} of Kontiki`,
    focus === undefined ? 'no focus' : `the focus ${focus}`,
  ];
  const [first] = shards;
  const files = new Map<number, string>();
  return shards.flatMap((one) => {
    const expected = settingsOf(first ?? one);
    const differences = settingsOf(one).flatMap((found, at) =>
      found === expected[at]
        ? []
        : [`${one.file}: found ${found}, expected ${expected[at]} as in ${first?.file}`],
    );
    if (differences.length > 0) return differences;
    const { part, of } = one.shard;
    const earlier = files.get(part);
    if (earlier !== undefined) return [`${one.file}: found shard ${part}/${of} again, after ${earlier}`];
    files.set(part, one.file);
    return [];
  });
}

/** Keeps one counterexample of each kind: the smallest, or the earliest shard's among equals. */
function mergeCounterexamples(shards: readonly Shard[]): MergedCounterexample[] {
  const merged = new Map<string, MergedCounterexample>();
  for (const { shard, counterexamples } of shards) {
    for (const one of counterexamples) {
      const known = merged.get(one.kind) ?? { ...one, times: 0, parts: [] };
      const smallest = sizeOf(one.candidate) < sizeOf(known.candidate) ? one : known;
      merged.set(one.kind, {
        ...smallest,
        times: known.times + one.times,
        parts: [...known.parts, shard.part],
      });
    }
  }
  return [...merged.values()];
}

function formatTotals(
  shards: readonly Shard[],
  { seed, shard }: Shard,
  kinds: number,
  listsSituations: boolean,
): string {
  const sum = (field: 'runs' | 'inconclusive' | 'virtualMs' | 'planned' | 'missed'): number =>
    shards.reduce((total, one) => total + one[field], 0);
  const sumByName = (field: 'injected' | 'situations'): Map<string, number> => {
    const sums = new Map<string, number>();
    for (const [name, times] of shards.flatMap((one) => Object.entries(one[field])))
      sums.set(name, (sums.get(name) ?? 0) + times);
    return sums;
  };
  const reach = {
    runs: sum('runs'),
    planned: sum('planned'),
    missed: sum('missed'),
    situations: sumByName('situations'),
  };
  return (
    `${shards.length} of ${formatCounted(shard.of, 'shard')}, seed ${seed}: ${formatRuns(sum('runs'), sum('inconclusive'))}, ` +
    `${formatMoment(sum('virtualMs'))} of virtual time, ${formatCounted(kinds, 'kind')} of violation; ${formatInjected(sumByName('injected'))}\n` +
    formatReach(reach, listsSituations)
  );
}

/** Returns a test case for each shard of the campaign, which fails unless the shard made runs and finished. */
function shardCases(shards: readonly Shard[], { shard: { of } }: Shard): JunitCase[] {
  const byPart = new Map(shards.map((one) => [one.shard.part, one]));
  return Array.from({ length: of }, (_, at): JunitCase => {
    const name = `shard ${at + 1}/${of}`;
    const result = byPart.get(at + 1);
    const wallMs = result?.wallMs ?? 0;
    const gap = gapOf(result);
    if (gap === null) return { name, wallMs, failure: null };
    const message = `${name} ${gap}`;
    return { name, wallMs, failure: { type: 'incomplete', message, details: message } };
  });
}

/** Describes why a shard leaves the campaign incomplete, or returns null. */
function gapOf(result: Shard | undefined): string | null {
  if (result === undefined) return 'is missing';
  const { interrupted, runs, file } = result;
  if (interrupted) return `was interrupted after ${formatCounted(runs, 'run')} (${file})`;
  return runs === 0 ? `made no runs (${file})` : null;
}

function violationCase(one: Counterexample): JunitCase {
  const { checker, message } = one.violation;
  const schema = 'node_modules/kontiki/schema/scenario.schema.json';
  const details = counterexampleFile(one, { name: checker, schema, failureRate: one.failureRate });
  return { name: one.kind, wallMs: 0, failure: { type: checker, message, details } };
}
