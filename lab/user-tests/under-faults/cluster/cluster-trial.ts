import type { Scenario } from '../../../model/scenario/scenario.ts';
import { vacuousRunChecker } from '../../../worlds/checkers/liveness/vacuous-run.ts';
import type { Injection, RunResult } from '../../../worlds/world/results/run-result.ts';
import { Timeline } from '../../../worlds/world/timeline.ts';
import type { Committed } from '../committed.ts';
import { type Fault, FaultFound, fail } from '../fault.ts';
import type { Subject } from '../instance/subject.ts';
import { blameOutsideState } from '../outside-state.ts';
import { alternateLeaders } from '../writes/alternate-leaders.ts';
import type { Step } from './clients.ts';
import { ScenarioPlay, type ScenarioPlayOptions } from './scenario-play.ts';
import { CONVERGES_WITHIN_MS, WitnessedCluster } from './witnessed-cluster.ts';

export interface ClusterTrial {
  readonly scenario: Scenario;
  readonly seed: number;
  readonly steps: readonly Step[];
}

/** The result of running the user's state machine in one simulated cluster. */
export interface ClusterOutcome {
  readonly fault: Fault | null;
  /** The applied commands, in log order. */
  readonly commands: readonly unknown[];
  readonly committed: Committed;
  /** The first queries of the clients. */
  readonly queries: readonly unknown[];
  /** The lines that list the commands, timers and activations. They are empty unless the run has failed. */
  readonly steps: readonly string[];
  readonly injections: readonly Injection[];
  readonly trial: ClusterTrial;
  /**
   * True if this simulated cluster run was abandoned because the test's real-time budget ran out, so that it
   * neither passed nor failed.
   */
  readonly isAborted: boolean;
}

class OutOfTime extends Error {}

/** The number of commands that a cluster applies under the new version before its clients stop. */
const COMMANDS_AFTER_ACTIVATION = 4;
/** The number of the clients' queries that a test without the cluster repeats. */
const QUERIES_REPEATED = 5;

/**
 * Runs the user's state machine in one simulated cluster with clients and faults, from the first election
 * until all replicas converge.
 *
 * @param mayContinue - If it returns false, the run is abandoned without a result.
 */
export async function runClusterTrial(
  subject: Subject,
  trial: ClusterTrial,
  mayContinue: () => boolean = () => true,
): Promise<ClusterOutcome> {
  const run = new ClusterRun(subject, trial, mayContinue);
  let fault: Fault | null = null;
  let isAborted = false;
  try {
    await run.run();
  } catch (error) {
    if (error instanceof FaultFound) fault = await run.explain(error.fault);
    else if (error instanceof OutOfTime) isAborted = true;
    else throw error;
  } finally {
    await run.cluster.release();
  }
  if (fault !== null) subject.externalState.onFault();
  const { injections } = run;
  const { commands, committed } = run.cluster;
  const queries = trial.steps
    .filter(({ kind }) => kind === 'query')
    .slice(0, QUERIES_REPEATED)
    .map(({ value }) => value);
  const steps = fault === null ? [] : run.cluster.steps;
  return {
    fault,
    commands,
    committed,
    queries,
    steps,
    injections,
    trial,
    isAborted,
  };
}

/** Like `runClusterTrial`, but checks the scenario's `expect` too. */
export async function playClusterTrial(
  subject: Subject,
  trial: ClusterTrial,
  options: ScenarioPlayOptions,
): Promise<RunResult> {
  const run = new ClusterRun(subject, trial, () => true, options);
  const play = run.play as ScenarioPlay;
  try {
    await run.run();
    const result = play.resultOf(null);
    return result.violation !== null || run.cluster.witness.hasAccepted ? result : asUndecided(result);
  } catch (error) {
    if (!(error instanceof FaultFound)) throw error;
    return play.resultOf(await run.explain(blameOutsideState(subject, error.fault)));
  } finally {
    options.onCalls?.(run.cluster.shownCalls);
    await run.cluster.release();
  }
}

/** A run in which every command was refused has shown nothing about the state machine. */
function asUndecided(result: RunResult): RunResult {
  const message =
    'the run is inconclusive: the state machine accepted no command; make `commands` generate some that succeed';
  const checker = vacuousRunChecker;
  return {
    ...result,
    verdict: 'undecided',
    violation: { checker, message, atMs: result.virtualMs, undecided: true },
  };
}

class ClusterRun {
  /** Null unless the scenario's `expect` is checked. */
  readonly play: ScenarioPlay | null;
  readonly cluster: WitnessedCluster;
  readonly #subject: Subject;
  readonly #scenario: Scenario;
  readonly #timeline: Timeline;

  constructor(
    subject: Subject,
    { scenario, seed, steps }: ClusterTrial,
    mayContinue: () => boolean,
    playOptions?: ScenarioPlayOptions,
  ) {
    this.#subject = subject;
    this.#scenario = scenario;
    this.cluster = new WitnessedCluster(subject, {
      scenario,
      seed,
      steps,
      observe: (observation) => (this.play ?? this.#timeline).observe(observation),
      onViolation: (violation) => this.play?.run.found(violation),
      afterSlice: () => {
        if (!mayContinue()) throw new OutOfTime();
      },
    });
    const { simulation, world } = this.cluster;
    this.play = playOptions ? new ScenarioPlay(scenario, simulation, world, playOptions) : null;
    this.#timeline =
      this.play?.run.timeline ??
      new Timeline({
        world,
        random: simulation.random.stream('timeline'),
        recoveryWithinMs: CONVERGES_WITHIN_MS,
        nowMs: () => this.cluster.nowMs,
        schedule: (delayMs, label, callback) => {
          simulation.schedule(delayMs * 1000, label, callback);
        },
        onInject: () => {},
        onMissed: () => {},
      });
  }

  get injections(): readonly Injection[] {
    return this.#timeline.injections;
  }

  /** Adds what the clocks and the timers did to a failure. */
  async explain(fault: Fault): Promise<Fault> {
    return this.cluster.clocks.explain(await this.cluster.explainLateTimers(fault));
  }

  /** @throws FaultFound */
  async run(): Promise<void> {
    await this.cluster.start(this.#subject.versions.before);
    this.cluster.clients.start();
    const { logsWrites, hasPrevious } = this.#subject;
    const stopAlternating =
      logsWrites && hasPrevious ? alternateLeaders(this.cluster, this.#scenario.durationMs) : null;
    if (this.play === null) await this.#runFaultPhase();
    else await this.cluster.runUntil(Number.POSITIVE_INFINITY, this.play.start());
    stopAlternating?.();
    if (this.play?.run.isViolated) return;
    this.#timeline.healAll();
    await this.#finishRollout();
    await this.cluster.converge();
    await this.cluster.check();
  }

  /** Runs the clients and faults until the scenario's duration has passed and no fault is pending. */
  async #runFaultPhase(): Promise<void> {
    const beganAt = this.cluster.nowMs;
    this.#timeline.start(this.#scenario.timeline);
    const { durationMs } = this.#scenario;
    const isOver = (): boolean => this.cluster.nowMs >= beganAt + durationMs && this.#timeline.done;
    await this.cluster.runUntil(beganAt + 2 * durationMs, isOver);
  }

  /** Completes the upgrade while the clients still run, because the faults can delay it. */
  async #finishRollout(): Promise<void> {
    const version = this.cluster.rollout.finish(this.#scenario.timeline);
    if (version === this.#subject.versions.before) return;
    const isUsed = (): boolean =>
      this.cluster.clients.idle || this.cluster.witness.countUnder(version) >= COMMANDS_AFTER_ACTIVATION;
    await this.cluster.runUntil(
      this.cluster.nowMs + CONVERGES_WITHIN_MS,
      () => this.cluster.rollout.active >= version && isUsed(),
    );
    if (this.cluster.rollout.active >= version) return;
    fail('stopped', `version ${version} was not active ${CONVERGES_WITHIN_MS / 1000} s after the last fault`);
  }
}
