import type { Scenario } from '../../../model/scenario/scenario.ts';
import type { WorldObservation } from '../../../worlds/checkers/checker.ts';
import { latenciesOf } from '../../../worlds/workload/latencies.ts';
import { originOf, type RunResult } from '../../../worlds/world/results/run-result.ts';
import type { ShownCall } from '../../../worlds/world/results/shown-call.ts';
import { StepTrace } from '../../../worlds/world/results/step-trace.ts';
import type { PlayOptions } from '../../../worlds/world/scenario-run.ts';
import type { SimulatedCluster } from '../../../worlds/world/simulated/cluster.ts';
import type { Simulation } from '../../../worlds/world/simulated/engine/simulation.ts';
import { askNode } from '../../../worlds/world/subjects/questions.ts';
import { MAIN_GROUP, SubjectRun } from '../../../worlds/world/subjects/subject-run.ts';
import { realNow } from '../../sandbox/real-clock.ts';
import { type Fault, RULE_HEADING, ruleOf } from '../fault.ts';
import type { SentCommand } from './sent-command.ts';

export interface ScenarioPlayOptions extends PlayOptions {
  readonly seed: number;
  /** Called once at the end with the calls to the state machine. */
  readonly onCalls?: (calls: readonly ShownCall[]) => void;
}

const MACHINE_CHECKER = 'state-machine';
const TRACE_LINES = 30;

/** Injects a scenario into a cluster of the user's state machine, and makes the result that `kontiki run` reports. */
export class ScenarioPlay {
  readonly run: SubjectRun;
  readonly #simulation: Simulation;
  readonly #options: ScenarioPlayOptions;
  readonly #trace = new StepTrace(TRACE_LINES);
  readonly #beganAt = realNow();

  constructor(
    scenario: Scenario,
    simulation: Simulation,
    cluster: SimulatedCluster<SentCommand, unknown, unknown, unknown>,
    options: ScenarioPlayOptions,
  ) {
    this.#simulation = simulation;
    this.#options = options;
    this.run = new SubjectRun({
      scenario,
      world: cluster,
      cluster: {
        groups: new Map([[MAIN_GROUP, cluster]]),
        mainGroup: MAIN_GROUP,
        ask: (id, _group, question) =>
          cluster.machine(id).call((node) => askNode(node, question)) ?? askNode(undefined, question),
      },
      random: simulation.random.stream('timeline'),
      nowMs: () => simulation.nowUs / 1000,
      schedule: (delayMs, label, callback) => simulation.schedule(delayMs * 1000, label, callback),
      onInjection: options.onInjection,
      properties: { [MACHINE_CHECKER]: 'The state machine passes the checks of underFaults.' },
    });
    options.onOperations?.(this.run.probe.history.operations);
  }

  /** Returns a function to call between slices of the simulation, which reports whether the timeline has been judged. */
  start(): () => boolean {
    const { signal, onProgress } = this.#options;
    let isOver = false;
    void this.run.play().then(() => {
      isOver = true;
    });
    return () => {
      signal?.throwIfAborted();
      onProgress?.({
        virtualMs: this.#simulation.nowUs / 1000,
        operations: this.run.probe.history.operations.length,
      });
      return isOver;
    };
  }

  observe(observation: WorldObservation): void {
    this.#trace.observe(observation);
    this.run.observe(observation);
    this.#options.observe?.(observation);
  }

  resultOf(fault: Fault | null): RunResult {
    const simulation = this.#simulation;
    if (fault !== null)
      this.run.found({
        checker: MACHINE_CHECKER,
        message: `${fault.message} (the rule: ${ruleOf(fault)})${fault.written ? `. That step wrote ${fault.written.rows.join('; ')}` : ''}`,
      });
    return {
      ...this.run.outcome,
      seed: this.#options.seed,
      digest: simulation.digest(),
      events: simulation.events,
      virtualMs: simulation.nowUs / 1000,
      wallMs: Math.round(realNow() - this.#beganAt),
      // A missed bound is found long after the steps that caused it.
      trace: fault === null ? [] : this.#trace.lines(),
    };
  }
}

/** The result for a state machine that failed before the scenario's cluster was started. */
export function resultWithoutCluster(
  scenario: Scenario,
  seed: number,
  error: { readonly message: string },
): RunResult {
  const [message = '', ...trace] = error.message.split('\n').filter((line) => line.trim() !== '');
  return {
    ...originOf(scenario),
    seed,
    verdict: 'violated',
    digest: '',
    events: 0,
    virtualMs: 0,
    wallMs: 0,
    injections: [],
    leaders: [],
    operations: { attempted: 0, acknowledged: 0, failed: 0, unknown: 0 },
    latencies: latenciesOf([]),
    longestUnavailableMs: 0,
    checkers: [{ name: MACHINE_CHECKER, property: message.replace(RULE_HEADING, ''), passed: false }],
    violation: { checker: MACHINE_CHECKER, message, atMs: 0 },
    shown: null,
    notes: ['the state machine fails even without a cluster, so the timeline was not run'],
    trace,
  };
}
