import { existsSync, mkdirSync } from 'node:fs';
import { join, relative } from 'node:path';
import { type Progress, runCampaign } from '../../fuzz/campaign.ts';
import { readDocument, toYaml } from '../../fuzz/candidate.ts';
import { counterexampleFile } from '../../fuzz/counterexample-file.ts';
import { type Shrunk, shrink } from '../../fuzz/shrink.ts';
import { type WorkerPool, workerPool } from '../../fuzz/worker-pool.ts';
import { packageFolder } from '../../package.ts';
import { formatCount, formatCounted, formatMoment } from '../../report/quantities.ts';
import { replayCommand } from '../../report/replay.ts';
import { type CliEnvironment, FileRefused, interruptible, refuse } from '../environment.ts';
import { type ExitCode, exitCode } from '../exit-code.ts';
import { ProgressLine } from '../progress-line.ts';
import { type FuzzArguments, type FuzzRequest, readFuzzRequest } from './fuzz-request.ts';

/**
 * The extra time for shrinking failing scenarios after fuzzing, as a fraction of `--time`. It is divided
 * among the kinds of violation found.
 */
const SHRINK_SHARE = 0.5;
const SHRINK_MIN_MS = 10_000;
const REPEATED_SEEDS = 20;

/** `kontiki fuzz`: runs random scenarios until the time is up, then shrinks and saves the failing ones. */
export async function fuzzCommand(args: FuzzArguments, env: CliEnvironment): Promise<ExitCode> {
  const problems: string[] = [];
  const request = readFuzzRequest(args, env, problems);
  if (problems.length > 0) return refuse(env, 'fuzz', problems);
  const pool = workerPool(request.jobs);
  return interruptible(env, async (signal) => {
    const { findings } = await fuzz(request, args.guided ?? true, { pool, env, signal });
    if (findings.size === 0) return signal.aborted ? exitCode.interrupted : exitCode.ok;
    await shrinkAndSave(findings, request, args.out, { pool, env, signal });
    return exitCode.violation;
  }).finally(() => pool.close());
}

interface FuzzContext {
  readonly pool: WorkerPool;
  readonly env: CliEnvironment;
  readonly signal: AbortSignal;
}

async function fuzz(
  { timeMs, seed, runs, shard, jobs }: FuzzRequest,
  guided: boolean,
  { pool, env, signal }: FuzzContext,
): Promise<Progress> {
  const progressLine = new ProgressLine(env);
  const part = shard.of === 1 ? '' : `, part ${shard.part} of ${shard.of}`;
  progressLine.begin(`fuzzing random scenarios for ${formatMoment(timeMs)}, seed ${seed}${part}`);
  const beganAt = env.now();
  const progress = await runCampaign({
    pool: { runAll: (requests) => pool.runAll(requests, () => signal.aborted) },
    // When `--shard` splits the fuzzing across several machines, give each machine a different seed.
    seed: seed * shard.of + shard.part - 1,
    guided,
    ...(runs === null ? {} : { runsMax: runs }),
    shouldStop: () => signal.aborted || env.now() - beganAt >= timeMs,
    onRound: (now) => progressLine.update(() => formatProgress(now, env.now() - beganAt)),
  });
  progressLine.clear();
  const repeatOptions = `--seed ${seed}${guided ? '' : ' --no-guided'}${shard.of === 1 ? '' : ` --shard ${shard.part}/${shard.of}`} --runs ${progress.runs}`;
  env.print(`${formatProgress(progress, env.now() - beganAt)}\n`);
  env.print(
    `to repeat on any number of cores: kontiki fuzz ${repeatOptions} --time 1440m (this run used --jobs ${jobs})\n`,
  );
  return progress;
}

function formatProgress(
  { runs, virtualMs, signatures, injected, findings }: Progress,
  wallMs: number,
): string {
  const kinds = [...injected]
    .sort((a, b) => b[1] - a[1])
    .map(([kind, times]) => `${formatCount(times)} ${kind}`);
  const perMinute = Math.round(signatures / Math.max(wallMs / 60_000, 1 / 60));
  return (
    `${formatCounted(runs, 'run')}, ${formatMoment(virtualMs)} of virtual time, ${formatCounted(signatures, 'coverage signature')} ` +
    `(${formatCount(perMinute)} per minute), ${formatCounted(findings.size, 'kind')} of violation; faults injected: ${kinds.join(', ') || 'none'}`
  );
}

async function shrinkAndSave(
  found: Progress['findings'],
  { timeMs }: FuzzRequest,
  folder: string,
  { pool, env, signal }: FuzzContext,
): Promise<void> {
  const progressLine = new ProgressLine(env);
  const eachMs = Math.max(SHRINK_MIN_MS, (timeMs * SHRINK_SHARE) / found.size);
  for (const one of found.values()) {
    const { checker, message } = one.violation;
    env.print(
      `\nVIOLATION ${checker}, first seen after ${formatCounted(one.afterRuns, 'run')}, ${formatCounted(one.times, 'time')} in total\n`,
    );
    env.print(`  ${message.split('\n')[0]}\n`);
    progressLine.begin('shrinking the scenario; press Ctrl-C to save it as it is');
    const until = env.now() + eachMs;
    const smallest = await shrink(pool, one, () => !signal.aborted && env.now() < until);
    const failed = signal.aborted ? null : await countFailures(pool, smallest);
    progressLine.clear();
    const { candidate, runs } = smallest;
    const name = unusedName(folder, `${checker}-${candidate.seed}`);
    const file = join(folder, `${name}.yaml`);
    const shrunk = `shrunk to ${formatCounted(candidate.document.timeline.length, 'fault')} in ${formatCounted(runs, 'run')}`;
    try {
      mkdirSync(folder, { recursive: true });
      const schema = relative(folder, join(packageFolder, 'schema', 'scenario.schema.json'));
      env.prepareFile(file).commit(counterexampleFile(smallest, { name, schema, failureRate: failed }));
      env.print(`  ${shrunk}: ${replayCommand({ file, seed: candidate.seed })}\n`);
    } catch (error) {
      const reason = error instanceof FileRefused ? error.message : `${folder}: ${String(error)}`;
      env.printError(`${reason}; the scenario is:\n${toYaml(candidate.document)}`);
    }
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

async function countFailures(
  pool: WorkerPool,
  { candidate }: Shrunk,
): Promise<{ failed: number; seeds: number }> {
  const scenario = readDocument(candidate.document);
  if (scenario === null) throw new Error('the shrunk scenario is invalid, although it has already been run');
  const seeds = Array.from({ length: REPEATED_SEEDS }, (_, at) => at + 1);
  const outcomes = await pool.runAll(seeds.map((seed) => ({ scenario, seed })));
  return { failed: outcomes.filter(({ violation }) => violation !== null).length, seeds: seeds.length };
}
