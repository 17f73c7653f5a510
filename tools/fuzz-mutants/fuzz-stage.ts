import { type ChildProcess, fork } from 'node:child_process';
import { join } from 'node:path';
import { bucketOf } from '../../lab/kontiki-tests/fuzz/bucket.ts';
import { runCampaign } from '../../lab/kontiki-tests/fuzz/campaign.ts';
import type { CandidateOutcome } from '../../lab/kontiki-tests/fuzz/run-candidate.ts';
import { focusable } from '../../lab/kontiki-tests/fuzz/situations.ts';
import { watchdogChecker } from '../../lab/kontiki-tests/fuzz/worker-pool.ts';
import type { Feature } from '../../lab/scenarios/features/contract.ts';
import type { GeneratedMutant } from './generate.ts';
import type { RunnerAnswer } from './runner.ts';
import { findCulprit, inBatches, inParallel, type Stage } from './search.ts';
import type { FuzzRequest, MutatedRun } from './worker.ts';

export interface FuzzStage extends Stage {
  readonly seed: number;
  /** The number of runs of the general campaign. */
  readonly runs: number;
  /** If set, that campaign focuses on this feature, and is the only one. */
  readonly focus?: Feature | undefined;
  /** The number of runs that focus on each feature. */
  readonly focusRuns: number;
  readonly coreRuns: number;
  readonly run: (request: FuzzRequest, enabled: readonly GeneratedMutant[]) => Promise<MutatedRun>;
}

/** A run that passes without a mutant. */
interface BaselineRun extends MutatedRun {
  readonly request: FuzzRequest;
}

/** Each mutant is tried alone in this many of the runs that reach it, before it joins a group. */
const SOLO_RUNS = 4;
/** This many runs of the core fuzzer cost about as much as one scenario, and count as one run here. */
const CORE_BATCH = 50;

/**
 * Gives each mutant a verdict: killed by the fuzzer, or survived. Runs are deterministic, so a mutant is tried
 * only in the runs that reach it. A kill is always a run that fails with that mutant alone.
 */
export async function killByFuzzing(mutants: readonly GeneratedMutant[], stage: FuzzStage): Promise<void> {
  const { jobs, run, onProgress } = stage;
  const baseline = await fuzzBaseline(stage);
  const runsById = new Map(mutants.map(({ id }) => [id, baseline.filter((one) => one.reached.includes(id))]));
  const reaching = ({ id }: GeneratedMutant): BaselineRun[] => runsById.get(id) ?? [];
  const alive = new Set(mutants);
  const tryRun = async (one: BaselineRun, group: readonly GeneratedMutant[]): Promise<CandidateOutcome> => {
    const { outcome } = await run(one.request, group);
    const [mutant] = group;
    if (outcome.violation === null || mutant === undefined || group.length > 1) return outcome;
    // An earlier mutant can have damaged the module state of the thread.
    if ((await run(one.request, [])).outcome.violation === null && alive.delete(mutant)) {
      const runs = reaching(mutant);
      const detail = `${outcome.violation.checker}, in run ${runs.indexOf(one) + 1} of the ${runs.length} that reach it`;
      stage.onVerdict(mutant, { killedBy: 'fuzzer', detail });
    }
    return outcome;
  };

  // A mutant that changes the order of events in most runs would keep the failures of its group from repeating
  // during the bisection. Such mutants form a group of their own.
  const disruptive = new Set<GeneratedMutant>();
  await inParallel(mutants, jobs, async (mutant, at) => {
    onProgress(`fuzzing mutant ${at + 1} of ${mutants.length} alone`);
    let changed = 0;
    for (const one of reaching(mutant).slice(0, SOLO_RUNS))
      if (alive.has(mutant) && (await tryRun(one, [mutant])).digest !== one.outcome.digest) changed += 1;
    if (changed >= SOLO_RUNS / 2 && reaching(mutant).length > baseline.length / 10) disruptive.add(mutant);
  });

  await inParallel(baseline, jobs, async (one, at) => {
    onProgress(`fuzzing ${alive.size} mutants in groups: run ${at + 1} of ${baseline.length}`);
    const fails = async (group: readonly GeneratedMutant[]): Promise<boolean> =>
      group.length > 0 && (await tryRun(one, group)).violation !== null;
    const due = [...alive].filter((mutant) => reaching(mutant).indexOf(one) >= SOLO_RUNS);
    for (const isDisruptive of [false, true]) {
      const group = due.filter((mutant) => alive.has(mutant) && disruptive.has(mutant) === isDisruptive);
      if (await fails(group)) await findCulprit(group, fails);
    }
  });
  for (const mutant of alive) {
    const detail = `${reaching(mutant).length} of ${baseline.length} fuzzer runs reached it`;
    stage.onVerdict(mutant, { killedBy: null, detail });
  }
}

async function fuzzBaseline(stage: FuzzStage): Promise<BaselineRun[]> {
  const baseline: BaselineRun[] = [];
  const failures = new Set<string>();
  const runAll = async (requests: readonly FuzzRequest[]): Promise<CandidateOutcome[]> => {
    const round: BaselineRun[] = [];
    await inParallel(requests, stage.jobs, async (request, at) => {
      round[at] = { request, ...(await stage.run(request, [])) };
    });
    baseline.push(...round.filter(({ outcome }) => outcome.violation === null));
    for (const { violation } of round.map(({ outcome }) => outcome))
      if (violation !== null) failures.add(bucketOf(violation));
    stage.onProgress(`fuzzing the unmodified code: ${baseline.length} runs`);
    return round.map(({ outcome }) => outcome);
  };
  const campaign = { pool: { runAll }, shouldStop: () => false };
  if (stage.focus === undefined) {
    // The cheapest runs come first, so that they kill most mutants.
    const coreSeeds = Array.from({ length: stage.coreRuns }, (_, at) => stage.seed * 1_000_000 + at);
    await runAll(inBatches(coreSeeds, CORE_BATCH).map((batch) => ({ coreSeeds: batch })));
    for (const [at, focus] of focusable.entries())
      await runCampaign({ ...campaign, seed: stage.seed * 1_000 + at, runsMax: stage.focusRuns, focus });
  }
  await runCampaign({ ...campaign, seed: stage.seed, runsMax: stage.runs, focus: stage.focus });
  for (const kind of failures) stage.onIgnored(kind);
  return baseline;
}

/** Returns processes that run scenarios on the build in `folder`. `run` throws once the signal is aborted. */
export function runnersIn(folder: string, signal: AbortSignal): Pick<FuzzStage, 'run'> & { close(): void } {
  const all = new Set<ChildProcess>();
  const idle: ChildProcess[] = [];
  const script = join(folder, 'dist/tools/fuzz-mutants/runner.js');
  return {
    async run(request, enabled) {
      signal.throwIfAborted();
      const child = idle.pop() ?? fork(script, { serialization: 'advanced', stdio: 'ignore' });
      all.add(child);
      const answer = await new Promise<RunnerAnswer>((resolve, reject) => {
        child.once('message', (message: RunnerAnswer) => {
          child.removeAllListeners();
          // Ending a thread inside SQLite's driver can abort its process later, during the next run.
          if ('outcome' in message) idle.push(child);
          else child.kill('SIGKILL');
          resolve(message);
        });
        child.once('exit', () => resolve({ checker: 'a crash', message: 'the process of the run ended' }));
        child.once('error', reject);
        child.send({ request, enabled: enabled.map(({ id }) => id) });
      });
      // Ctrl-C also ends the runner, which must not count as a kill.
      signal.throwIfAborted();
      if ('outcome' in answer) return answer;
      if (answer.checker !== watchdogChecker && enabled.length === 0) throw new Error(answer.message);
      // `kontiki fuzz` also fails when a run throws.
      return { outcome: { violation: { ...answer, atMs: 0 }, virtualMs: 0, injected: [] }, reached: [] };
    },
    close() {
      for (const child of all) child.kill();
    },
  };
}
