import { buildDigest } from '../../../lab/kontiki-tests/fuzz/build-digest.ts';
import { type Finding, type Progress, runCampaign } from '../../../lab/kontiki-tests/fuzz/campaign.ts';
import { readDocument } from '../../../lab/kontiki-tests/fuzz/candidate.ts';
import type { FailureRate } from '../../../lab/kontiki-tests/fuzz/counterexample-file.ts';
import { type Counterexample, formatShardResult } from '../../../lab/kontiki-tests/fuzz/shard-result.ts';
import { type Shrunk, shrink } from '../../../lab/kontiki-tests/fuzz/shrink.ts';
import { probes } from '../../../lab/kontiki-tests/fuzz/situations.ts';
import { type WorkerPool, watchdogChecker, workerPool } from '../../../lab/kontiki-tests/fuzz/worker-pool.ts';
import { formatCounted, formatMoment } from '../../../src/tooling/quantities.ts';
import { type CliEnvironment, interruptible, refuse } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { ProgressLine } from '../../progress-line.ts';
import {
  formatInjected,
  formatReach,
  formatRuns,
  prepareOutput,
  printViolation,
  saveCounterexample,
} from './fuzz-output.ts';
import { type FuzzArguments, type FuzzRequest, readFuzzRequest } from './fuzz-request.ts';

/**
 * The extra time for shrinking failing scenarios after fuzzing, as a fraction of `--time`. It is divided
 * among the kinds of violation found.
 */
const SHRINK_SHARE = 0.5;
const SHRINK_MIN_MS = 10_000;
const REPEATED_SEEDS = 20;
/** The time after which no more of those seeds are started. Runs that livelock take long. */
const REPEAT_MS_MAX = 30_000;

/** `kontiki fuzz`: runs random scenarios until the time is up, then shrinks and saves the failing ones. */
export async function fuzzCommand(args: FuzzArguments, env: CliEnvironment): Promise<ExitCode> {
  const problems: string[] = [];
  const request = readFuzzRequest(args, env, problems);
  const json = prepareOutput('--json', args.json, env, problems);
  if (problems.length > 0) {
    json?.abandon();
    return refuse(env, 'fuzz', problems);
  }
  const build = json === null ? '' : buildDigest();
  const ownProbes = request.hasProbes ? probes : [];
  return interruptible(env, async (signal) => {
    const context = { pool: workerPool(request.jobs, signal, ownProbes), env, signal };
    try {
      const beganAt = env.now();
      const {
        injected,
        situations,
        findings,
        featuresWithoutRun: _,
        ...counts
      } = await fuzz(request, context);
      const ending = { wallMs: Math.round(env.now() - beganAt), interrupted: signal.aborted };
      const shrinkMs = Math.max(SHRINK_MIN_MS, (request.timeMs * SHRINK_SHARE) / findings.size);
      const counterexamples: Counterexample[] = [];
      for (const [kind, finding] of findings) {
        const found = await report(finding, args.shrink === false ? 0 : shrinkMs, args.out, context);
        counterexamples.push({ kind, times: finding.times, ...found });
      }
      const { seed, shard } = request;
      const totals = {
        ...counts,
        injected: Object.fromEntries(injected),
        focus: args.focus,
        situations: Object.fromEntries(situations),
        counterexamples,
      };
      const isWritten = json?.write(formatShardResult({ build, seed, shard, ...ending, ...totals }));
      if (findings.size > 0) return exitCode.violation;
      if (isWritten === false) return exitCode.labFailed;
      if (ending.interrupted) return exitCode.interrupted;
      if (counts.runs > 0) return exitCode.ok;
      env.printError(
        `--time ${args.time}: expired before the first run, so nothing was tested; allow more time\n`,
      );
      return exitCode.badInput;
    } finally {
      json?.abandon();
      await context.pool.close();
    }
  });
}

interface FuzzContext {
  readonly pool: WorkerPool;
  readonly env: CliEnvironment;
  readonly signal: AbortSignal;
}

async function fuzz(
  { timeMs, seed, runs, shard, jobs, failFast, focus, hasProbes, listsSituations }: FuzzRequest,
  { pool, env, signal }: FuzzContext,
): Promise<Progress> {
  const progressLine = new ProgressLine(env);
  const part = shard.of === 1 ? '' : `, part ${shard.part} of ${shard.of}`;
  progressLine.begin(`fuzzing random scenarios for ${formatMoment(timeMs)}, seed ${seed}${part}`);
  const beganAt = env.now();
  const progress = await runCampaign({
    pool,
    // When `--shard` splits the fuzzing across several machines, give each machine a different seed.
    seed: seed * shard.of + shard.part - 1,
    failFast,
    focus,
    hasProbes,
    ...(runs === null ? {} : { runsMax: runs }),
    shouldStop: () => signal.aborted || env.now() - beganAt >= timeMs,
    onRound: (now) => progressLine.update(() => formatProgress(now)),
  });
  progressLine.clear();
  const repeatOptions = `--seed ${seed}${shard.of === 1 ? '' : ` --shard ${shard.part}/${shard.of}`} --runs ${progress.runs}${focus === undefined ? '' : ` --focus ${focus.name}`}`;
  env.print(`${formatProgress(progress)}\n`);
  if (progress.runs === 0) return progress;
  env.print(formatReach(progress, listsSituations));
  const unrun = [...progress.featuresWithoutRun].join(', ');
  if (unrun !== '') env.print(`no run had these features, which any 100 runs include: ${unrun}\n`);
  env.print(
    `to repeat on any number of cores: kontiki fuzz ${repeatOptions} --time 1440m (this run used --jobs ${jobs})\n`,
  );
  return progress;
}

function formatProgress({ runs, inconclusive, virtualMs, injected, findings }: Progress): string {
  return (
    `${formatRuns(runs, inconclusive)}, ${formatMoment(virtualMs)} of virtual time, ` +
    `${formatCounted(findings.size, 'kind')} of violation; ${formatInjected(injected)}`
  );
}

/** Prints a violation, shrinks its scenario for up to `shrinkMs`, and saves the scenario in `folder`. */
async function report(
  finding: Finding,
  shrinkMs: number,
  folder: string,
  context: FuzzContext,
): Promise<Pick<Counterexample, 'candidate' | 'violation' | 'failureRate'>> {
  const { pool, env, signal } = context;
  const { candidate, violation, afterRuns, times } = finding;
  printViolation(
    violation,
    `first seen after ${formatCounted(afterRuns, 'run')}, ${formatCounted(times, 'time')} in total`,
    env,
  );
  // Every attempt that reproduced a violation of the watchdog would take as long as its limit.
  if (shrinkMs === 0 || violation.checker === watchdogChecker) {
    const found = { candidate, violation, failureRate: null };
    saveCounterexample(found, 'not shrunk', folder, env);
    return found;
  }
  const progressLine = new ProgressLine(env);
  progressLine.begin('shrinking the scenario; press Ctrl-C to save it as it is');
  const until = env.now() + shrinkMs;
  const { runs, ...smallest } = await shrink(
    pool,
    { candidate, violation },
    () => !signal.aborted && env.now() < until,
  );
  const found = { ...smallest, failureRate: await countFailures(smallest, context) };
  progressLine.clear();
  const faults = formatCounted(smallest.candidate.document.timeline.length, 'fault');
  saveCounterexample(found, `shrunk to ${faults} in ${formatCounted(runs, 'run')}`, folder, env);
  return found;
}

async function countFailures(
  { candidate }: Pick<Shrunk, 'candidate'>,
  { pool, env, signal }: FuzzContext,
): Promise<FailureRate | null> {
  if (signal.aborted) return null;
  const scenario = readDocument(candidate.document);
  if (scenario === null) throw new Error('the shrunk scenario is invalid, although it has already been run');
  const requests = Array.from({ length: REPEATED_SEEDS }, (_, at) => ({ scenario, seed: at + 1 }));
  const until = env.now() + REPEAT_MS_MAX;
  const outcomes = await pool.runAll(requests, () => env.now() >= until);
  const failed = outcomes.filter(({ violation }) => violation !== null).length;
  return outcomes.length === 0 ? null : { failed, seeds: outcomes.length };
}
