import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Scenario, TimelineStep } from '../../../model/scenario/scenario.ts';
import { selectsWorkers } from '../../../model/scenario/values/selectors.ts';
import { healAll } from '../../../worlds/faults/active-fault.ts';
import type { Link, World } from '../../../worlds/faults/world.ts';
import type { Injection } from '../../../worlds/world/results/run-result.ts';
import { Timeline } from '../../../worlds/world/timeline.ts';
import { captureStack } from '../../sandbox/call-site.ts';
import { printBriefly } from '../../search/print.ts';
import { CONVERGES_WITHIN_MS, type WitnessedCluster } from '../../under-faults/cluster/witnessed-cluster.ts';
import type { ScriptCheckers } from '../script-checkers.ts';
import type { ScriptThread } from '../script-thread.ts';
import type { InjectedFault } from '../scripted-cluster.ts';
import type { DrawnFaults } from './drawn-faults.ts';
import type { FaultStep } from './fault-step.ts';
import { describeMissingWorkers, parseStep } from './parse-step.ts';

/** The result of injecting a fault into a cluster that has ended. */
export const NO_FAULT: InjectedFault = { on: [], heal: () => {} };

/**
 * Injects the faults of one run. A script whose fault never begins fails, because it has not tested what it
 * says.
 */
export class ScriptFaults {
  readonly timeline: Timeline;
  /** When a fault last began or ended. */
  changedAtMs = 0;
  /** When the random faults of the nodes that have begun end by themselves. */
  drawnEndMs = 0;
  readonly #cluster: WitnessedCluster;
  readonly #thread: ScriptThread;
  readonly #checkers: ScriptCheckers;
  readonly #targets = new Map<TimelineStep, readonly NodeId[]>();
  readonly #onBegun = new Map<TimelineStep, () => void>();
  /** The words that name each step that the user has written, and the stack of its `inject`. */
  readonly #origins = new Map<TimelineStep, { readonly name: string; readonly site?: object }>();
  readonly #cuts: Injection[] = [];
  /** The times at which faults are to begin or end. */
  readonly #plannedMs: number[] = [];
  readonly #heals: (() => void)[] = [];
  readonly #drawnHeals: (() => void)[] = [];
  readonly #world: World;

  /** @param world - The cluster with its workers. */
  constructor(cluster: WitnessedCluster, thread: ScriptThread, checkers: ScriptCheckers, world: World) {
    const { simulation } = cluster;
    this.#world = world;
    this.#cluster = cluster;
    this.#thread = thread;
    this.#checkers = checkers;
    this.timeline = new Timeline({
      world,
      random: simulation.random.stream('timeline'),
      recoveryWithinMs: CONVERGES_WITHIN_MS,
      nowMs: () => cluster.nowMs,
      schedule: (delayMs, label, callback) => {
        this.#plannedMs.push((simulation.nowUs + delayMs * 1000) / 1000);
        simulation.schedule(delayMs * 1000, label, callback);
      },
      onInjection: () => {
        this.changedAtMs = cluster.nowMs;
      },
      onInject: ({ step, on }) => {
        this.#targets.set(step, on);
        this.#onBegun.get(step)?.();
        thread.expectChangeIn(step.forMs ?? 0);
      },
      refuses: (step) => this.#lacksWorkers(step),
      onMissed: () => {},
    });
  }

  /** The faults that have begun, including those without an effect so far. */
  get injections(): Injection[] {
    return [...this.timeline.injections, ...this.timeline.withoutEffect, ...this.#cuts];
  }

  /** When the next fault begins or ends, or Infinity. */
  get nextChangeMs(): number {
    const { nowMs } = this.#cluster;
    return this.#plannedMs.reduce(
      (next, atMs) => (atMs > nowMs && atMs < next ? atMs : next),
      Number.POSITIVE_INFINITY,
    );
  }

  hasBegun(step: TimelineStep): boolean {
    return this.#targets.has(step);
  }

  /**
   * Starts the timeline of the option `scenario`. A step on workers that is due at once waits until the script has reached its
   * first `await`, because only the script can start them.
   */
  startScenario({ file, timeline }: Scenario, startScript: () => void): void {
    for (const step of timeline)
      this.#origins.set(step, { name: `the scenario's step at ${file}:${step.line}` });
    const waiting = timeline.filter((step) => step.atMs === 0 && selectsWorkers(step));
    this.#start(timeline.filter((step) => !waiting.includes(step)));
    startScript();
    if (waiting.length === 0) return;
    this.#cluster.simulation.schedule(0, 'the first faults of the workers', () => {
      if (this.#thread.isRunning) this.#start(waiting);
    });
  }

  #start(steps: readonly TimelineStep[]): void {
    for (const step of steps) this.#heals.push(this.timeline.add(step));
  }

  /** Starts the random faults of the nodes. */
  startDrawn(steps: readonly TimelineStep[], drawn: DrawnFaults): void {
    for (const [number, step] of steps.entries()) {
      this.#onBegun.set(step, () => {
        drawn.onBegun('timed', number);
        this.drawnEndMs = Math.max(this.drawnEndMs, this.#cluster.nowMs + (step.forMs ?? 0));
      });
      if (drawn.allows('timed', number)) this.#drawnHeals.push(this.timeline.add(step));
    }
  }

  inject(given: FaultStep, hasNodes = true): InjectedFault {
    const steps = parseStep(given, this.#world, hasNodes);
    const [text, site] = [printBriefly(given), captureStack()];
    for (const step of steps) this.#origins.set(step, { name: `the fault ${text}`, site });
    this.#checkers.allowFor(steps);
    const end = healAll(steps.map((step) => this.timeline.add(step)));
    this.#thread.expectChangeIn(steps.at(-1)?.atMs ?? 0);
    const targets = (): readonly NodeId[] | undefined =>
      steps.map((step) => this.#targets.get(step)).findLast(Boolean);
    const heal = (): void => {
      if (targets() === undefined)
        this.#thread.fail({ message: `the fault ${text} never began: ${whyNotBegun(given)}`, site });
      end();
    };
    this.#heals.push(heal);
    const thread = this.#thread;
    return {
      get on() {
        thread.throwIfBusy();
        return [...(targets() ?? [])] as InjectedFault['on'];
      },
      heal: () => thread.call(heal),
    };
  }

  cutOffClient(name: string, links: readonly Link[]): InjectedFault {
    const cluster = this.#cluster;
    const reconnect = cluster.world.network.cut(links);
    const cut = {
      atMs: cluster.nowMs,
      healedAtMs: null as number | null,
      what: `partition: ${name} cut off`,
      on: [],
    };
    const heal = (): void => {
      cut.healedAtMs ??= cluster.nowMs;
      reconnect();
    };
    this.#cuts.push(cut);
    this.#heals.push(heal);
    return { on: [], heal: () => this.#thread.call(heal) };
  }

  healAll(): void {
    for (const heal of this.#drawnHeals) heal();
    this.drawnEndMs = 0;
    this.healScripted();
  }

  /** Heals the faults of the script and of its scenario. */
  healScripted(): void {
    for (const heal of this.#heals) heal();
  }

  /** The parser refuses a step that needs more nodes than there are. The number of workers is known only when it is due. */
  #lacksWorkers(step: TimelineStep): boolean {
    const origin = this.#origins.get(step);
    const shortage = describeMissingWorkers(step, this.#world);
    if (origin === undefined || shortage === null) return false;
    const message = `${origin.name} ${shortage} when it is due. Call cluster.worker() before that, or change the step`;
    this.#thread.fail({ message, site: origin.site });
    return true;
  }
}

function whyNotBegun({ at, when, membership }: FaultStep): string {
  if (when !== undefined) return `${when} did not happen in time`;
  if (membership !== undefined) return 'the change was not valid for the members, or its turn had not come';
  const noLeader = 'there was no leader to select by. Await cluster.leader() first, or name the nodes';
  return at === undefined ? noLeader : `its time had not come, or ${noLeader}`;
}
