import { isPromiseLike } from '../../src/doors/promise-like.ts';
import { CommandRefused } from '../../src/node/errors.ts';
import type { CommandCodec, StateMachine } from '../../src/node/state-machine.ts';
import type { NodeId } from '../../src/raft/identity.ts';
import { emptyConfiguration, members } from '../../src/raft/membership/configuration.ts';
import type { WorldObservation } from '../checkers/checker.ts';
import type { Injection } from '../report/run-result.ts';
import type { Scenario } from '../scenario/scenario.ts';
import { SimulatedClock } from '../world/simulated/clock.ts';
import { SimulatedCluster } from '../world/simulated/cluster.ts';
import { SimulatedProcess } from '../world/simulated/process.ts';
import { Simulation, SimulationFailed } from '../world/simulated/simulation.ts';
import { Timeline } from '../world/timeline.ts';
import { Clients, type Step } from './clients.ts';
import { type Fault, FaultFound, fail } from './fault.ts';
import { chanceOf, ownCopy } from './life.ts';
import { LogWitness } from './log-witness.ts';
import { changed } from './outside.ts';
import { printBriefly } from './print.ts';
import { type SentCommand, sentCommandCodec } from './sent-command.ts';
import type { Handled, Subject } from './subject.ts';
import { type Surroundings, within } from './surroundings.ts';

export interface ClusterTrial {
  readonly scenario: Scenario;
  readonly seed: number;
  readonly steps: readonly Step[];
  /** Clients and faults end so long after they began, whatever the scenario says; null: they have all of its time. */
  readonly endsAfterMs: number | null;
}

/** What there is of real time. */
export interface TrialTime {
  /** Whether clients and faults may go on. What was tried until then is judged like any other run. */
  readonly mayGoOn: () => boolean;
  /** Without it the cluster is left as it is, and says nothing. */
  readonly isLeft: () => boolean;
}

const ALL_TIME: TrialTime = { mayGoOn: () => true, isLeft: () => true };

/** How a cluster fared. */
export interface ClusterOutcome {
  readonly fault: Fault | null;
  /** As the log had them. */
  readonly commands: readonly unknown[];
  readonly injections: readonly Injection[];
  /** What was tried, with the end that real time gave it. */
  readonly trial: ClusterTrial;
  /** There was no time to finish it: it says nothing. */
  readonly isCutShort: boolean;
}

class TimeIsOver extends Error {}

const SLICE_MS = 50;
const FIRST_LEADER_WITHIN_MS = 30_000;
const AGREES_WITHIN_MS = 30_000;
/** However slow the machine is. */
const TRIED_LEAST_MS = 500;

/** One cluster of the user's state machine, with its clients and faults, from the first leader until all replicas agree. */
export async function tryCluster(
  subject: Subject,
  trial: ClusterTrial,
  time: TrialTime = ALL_TIME,
): Promise<ClusterOutcome> {
  const run = new ClusterRun(subject, trial, time);
  let fault: Fault | null = null;
  let isCutShort = false;
  try {
    await run.play();
  } catch (error) {
    if (error instanceof FaultFound) fault = error.fault;
    else if (error instanceof TimeIsOver) isCutShort = true;
    else throw error;
  }
  const { commands, injections, endsAfterMs } = run;
  return { fault, commands, injections, trial: { ...trial, endsAfterMs }, isCutShort };
}

class ClusterRun {
  readonly #witness: LogWitness;
  readonly #subject: Subject;
  readonly #scenario: Scenario;
  readonly #simulation: Simulation;
  readonly #cluster: SimulatedCluster<SentCommand, unknown, unknown, unknown>;
  readonly #clients: Clients;
  readonly #timeline: Timeline;
  readonly #machines = new Map<NodeId, Handled>();
  /** Calls of `apply` and `query` that gave a promise which has not settled. */
  readonly #open = new Set<string>();
  readonly #time: TrialTime;
  endsAfterMs: number | null;
  #found: Fault | null = null;
  /** What stopped a replica, and so was never applied. */
  #fatal: readonly unknown[] = [];

  constructor(subject: Subject, { scenario, seed, steps, endsAfterMs }: ClusterTrial, time: TrialTime) {
    this.#time = time;
    this.endsAfterMs = endsAfterMs;
    this.#subject = subject;
    this.#scenario = scenario;
    this.#witness = new LogWitness(subject);
    this.#simulation = new Simulation({ seed });
    const simulation = this.#simulation;
    this.#cluster = new SimulatedCluster({
      simulation,
      scenario,
      stateMachine: (machine) => this.#make(machine),
      codec: sentCommandCodec(subject.codec as CommandCodec<unknown>),
      observe: (observation) => this.#catch(() => this.#observe(observation)),
      found: ({ sentence }) => this.#note({ kind: 'stopped', sentence }),
    });
    const process = new SimulatedProcess(simulation, 'clients');
    this.#clients = new Clients({
      clock: new SimulatedClock({ simulation, name: 'clients', originUs: 0 }).door(process),
      random: simulation.random.stream('clients'),
      machines: this.#cluster.machineIds,
      steps,
      durationMs: scenario.durationMs,
      ask: (machine, { kind, value, operation }) =>
        this.#cluster
          .machine(machine)
          .call((node) =>
            kind === 'query' ? node.read(value) : node.propose({ operation, command: value }),
          ),
    });
    this.#timeline = new Timeline({
      world: this.#cluster,
      random: simulation.random.stream('timeline'),
      nowMs: () => this.#nowMs,
      schedule: (delayMs, label, callback) => {
        simulation.schedule(delayMs * 1000, label, callback);
      },
      onStrike: () => {},
      onMissed: () => {},
    });
  }

  /** As the log had them; at its end the one that nobody got over. */
  get commands(): readonly unknown[] {
    return [...this.#witness.commands, ...this.#fatal];
  }

  get injections(): readonly Injection[] {
    return this.#timeline.injections;
  }

  get #nowMs(): number {
    return this.#simulation.nowUs / 1000;
  }

  /** @throws FaultFound */
  async play(): Promise<void> {
    const { timeline } = this.#scenario;
    this.#cluster.start();
    await this.#runUntil(FIRST_LEADER_WITHIN_MS, () => this.#cluster.leader() !== null);
    this.#clients.start();
    this.#timeline.start(timeline);
    await this.#strike();
    this.#timeline.healAll();
    this.#clients.stop();
    const agreesAt = this.#nowMs + AGREES_WITHIN_MS;
    await this.#runUntil(agreesAt, () => this.#clients.idle && this.#agree());
    if (!this.#agree()) {
      fail(
        'stopped',
        `the replicas did not come to agree within ${AGREES_WITHIN_MS / 1000} s after the last fault`,
      );
    }
    const state = await this.#witness.judge(this.#clients.calls);
    for (const { id } of members(this.#cluster.settled() ?? emptyConfiguration)) this.#checkState(id, state);
  }

  /** Until the clients' time is over, and no fault waits any more; or real time is short. */
  async #strike(): Promise<void> {
    const beganAt = this.#nowMs;
    if (this.endsAfterMs !== null) {
      await this.#runUntil(beganAt + this.endsAfterMs, () => false);
      return;
    }
    const { durationMs } = this.#scenario;
    const isOver = (): boolean => this.#nowMs >= beganAt + durationMs && this.#timeline.done;
    await this.#runUntil(beganAt + 2 * durationMs, () => {
      if (isOver()) return true;
      const ranMs = this.#nowMs - beganAt;
      if (ranMs < TRIED_LEAST_MS || this.commands.length === 0 || this.#time.mayGoOn()) return false;
      this.endsAfterMs = ranMs;
      return true;
    });
  }

  #make(name: NodeId): StateMachine<SentCommand, unknown, unknown, unknown> {
    const { clock } = this.#cluster.machine(name);
    const random = this.#simulation.random.stream(`chance of ${name} at ${this.#simulation.nowUs}`);
    let latestMs = 0;
    const surroundings: Surroundings = {
      now: () => {
        latestMs = Math.max(latestMs + LOOK_MS, EPOCH_MS + clock.localUs / 1000);
        return latestMs;
      },
      chance: () => chanceOf(random),
      onUse: () => {},
    };
    const machine = this.#subject.make(surroundings);
    this.#machines.set(name, machine);
    const { snapshot, restore } = machine;
    return {
      apply: ({ command }, meta) =>
        this.#watch(
          () => `apply(${printBriefly(command)})`,
          this.#survive(command, () => within(surroundings, () => machine.apply(command, meta))),
        ),
      query: (query) =>
        this.#watch(
          () => `query(${printBriefly(query)})`,
          within(surroundings, () => machine.query(ownCopy(query))),
        ),
      ...(snapshot === undefined
        ? {}
        : { snapshot: () => within(surroundings, () => snapshot.call(machine)) }),
      ...(restore === undefined
        ? {}
        : {
            restore: async (chunks) => void (await within(surroundings, () => restore.call(machine, chunks))),
          }),
    };
  }

  /** Whatever else than a refusal it throws stops this replica. */
  #survive(command: unknown, apply: () => unknown): unknown {
    const onError = (error: unknown): never => {
      if (!(error instanceof CommandRefused) && this.#fatal.length === 0) {
        this.#fatal = [command];
        this.#note({ kind: 'throws', sentence: `apply(${printBriefly(command)}) threw ${String(error)}` });
      }
      throw error;
    };
    try {
      const outcome = apply();
      return isPromiseLike(outcome) ? Promise.resolve(outcome).catch(onError) : outcome;
    } catch (error) {
      return onError(error);
    }
  }

  /** The event that called it is over before the next begins: what is open by then waits for the real world. */
  #watch(name: () => string, outcome: unknown): unknown {
    if (!isPromiseLike(outcome)) return outcome;
    const call = name();
    this.#open.add(call);
    return Promise.resolve(outcome).finally(() => this.#open.delete(call));
  }

  #observe(world: WorldObservation): void {
    if (world.kind !== 'replica') return;
    const { replica, observation, atMs } = world;
    if (observation.kind === 'applied') {
      this.#witness.onApplied(replica, observation.entry, observation.result, atMs);
      this.#checkInvariant(replica);
    } else if (observation.kind === 'restored') this.#checkInvariant(replica);
    else if (observation.kind === 'stopped' && !this.#cluster.mayStop(replica, observation.error)) {
      fail('stopped', `${replica} stopped: ${String((observation.error as Error | null)?.message)}`);
    }
  }

  #checkInvariant(replica: NodeId): void {
    const machine = this.#machines.get(replica);
    const broken = machine === undefined ? null : this.#subject.broken(machine);
    if (broken !== null) fail('invariant', `${broken}, on ${replica}`);
  }

  /** By now it has applied all there is. */
  #checkState(replica: NodeId, expected: ReadonlyMap<string, string>): void {
    const machine = this.#machines.get(replica);
    if (machine === undefined) return;
    const field = changed(expected, this.#subject.stateOf(machine));
    if (field === null) return;
    fail(
      'replicas-differ',
      `after the same commands ${field} on ${replica} is not what it is where nothing was ever restarted`,
    );
  }

  #catch(look: () => void): void {
    try {
      look();
    } catch (error) {
      if (!(error instanceof FaultFound)) throw error;
      this.#note(error.fault);
    }
  }

  /** The first counts. */
  #note(fault: Fault): void {
    this.#found ??= fault;
  }

  async #runUntil(atMs: number, when: () => boolean): Promise<void> {
    const isOver = (): boolean => this.#found !== null || this.#open.size > 0;
    while (this.#nowMs < atMs && !when()) {
      const sliceEndMs = Math.min(atMs, this.#nowMs + SLICE_MS);
      try {
        await this.#simulation.run({ atUs: Math.round(sliceEndMs * 1000), when: isOver });
      } catch (error) {
        if (!(error instanceof SimulationFailed)) throw error;
        this.#note({ kind: 'stopped', sentence: error.message });
      }
      if (!this.#time.isLeft()) throw new TimeIsOver();
      const [call] = this.#open;
      if (this.#found !== null) throw new FaultFound(this.#found);
      if (call !== undefined)
        fail('waits', `${call} waits for the real world: a timer, a disk, the network or another thread`);
    }
  }

  /** Every member runs and has applied the same. */
  #agree(): boolean {
    const configuration = this.#cluster.settled();
    if (configuration === null) return false;
    const applied = members(configuration).map(({ id, incarnation }) => {
      const status = this.#cluster.machine(id).node?.status();
      return status?.incarnation === incarnation && status.lastIndex === status.appliedIndex
        ? status.appliedIndex
        : null;
    });
    return applied[0] !== null && new Set(applied).size === 1;
  }
}

/** So long it takes to look at the clock: else who looks until time has passed would do so for ever. */
const LOOK_MS = 0.01;
const EPOCH_MS = 1_767_222_000_000;
