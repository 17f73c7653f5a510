import { nodeClock } from '../../../src/platform/system/node-clock.ts';
import type { Scenario } from '../../model/scenario/scenario.ts';
import type { RunResult } from '../../worlds/world/results/run-result.ts';
import { type PlayOptions, ScenarioRun } from '../../worlds/world/scenario-run.ts';
import { CheckedCluster } from '../../worlds/world/simulated/checked-cluster.ts';
import { features } from '../features/list.ts';

export interface RunOptions extends PlayOptions {
  /**
   * The seed for all random choices in the run: any safe integer. The same seed always produces the same run.
   */
  readonly seed: number;
  /** The virtual time at which the run is cut short, in milliseconds from its start. Default: never. */
  readonly untilMs?: number | undefined;
  /**
   * Whether a violation comes with a trace of the steps that led to it. If the violation is detected later
   * than it occurred, this requires replaying the run. Default: true.
   */
  readonly tellsSteps?: boolean | undefined;
}

/** Runs one scenario with one seed in the simulator, and checks the result. */
export async function runScenario(scenario: Scenario, options: RunOptions): Promise<RunResult> {
  const { seed, untilMs, tellsSteps = true } = options;
  const clock = nodeClock();
  const startedAt = clock.now();
  const run = await play(scenario, options, untilMs);
  const { violation, simulation, nowMs } = run.stage;
  const trace =
    violation === null || !tellsSteps ? [] : await stepsBefore(violation.atMs, run.stage, scenario, options);
  return {
    ...run.outcome,
    seed,
    digest: simulation.digest(),
    events: simulation.events,
    virtualMs: nowMs,
    wallMs: Math.round(clock.now() - startedAt),
    trace,
  };
}

/**
 * Runs the scenario once in the simulator.
 *
 * @param endsAtMs - The virtual time at which the run is cut short. Default: never.
 */
async function play(
  scenario: Scenario,
  options: RunOptions,
  endsAtMs = Number.POSITIVE_INFINITY,
): Promise<ScenarioRun<CheckedCluster>> {
  const { seed } = options;
  const run = new ScenarioRun(
    scenario,
    options,
    (hooks) => new CheckedCluster({ scenario, seed, features, endsAtMs, ...hooks }),
  );
  await run.play().finally(() => run.stage.dispose());
  return run;
}

/**
 * Returns the lines that describe the events just before `atMs`, by replaying the run up to that time. A run
 * keeps only its most recent events, so a replay is needed for a violation that occurred earlier but was
 * detected only at the end.
 */
async function stepsBefore(
  atMs: number,
  stage: CheckedCluster,
  scenario: Scenario,
  { seed, signal }: RunOptions,
): Promise<readonly string[]> {
  const { foundIn } = stage;
  if (atMs >= (stage.foundAtMs ?? stage.nowMs)) return stage.lastSteps(foundIn);
  const replay = await play(scenario, { seed, signal }, atMs);
  return replay.stage.lastSteps(foundIn);
}
