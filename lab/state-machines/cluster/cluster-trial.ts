import { CommandRefused } from '../../../src/common/errors.ts';
import type { StateMachine } from '../../../src/node/state-machine.ts';
import { isPromiseLike } from '../../../src/platform/promise-like.ts';
import type { NodeId } from '../../../src/raft/identity.ts';
import { emptyConfiguration, members } from '../../../src/raft/membership/configuration.ts';
import type { WorldObservation } from '../../checkers/checker.ts';
import type { Scenario } from '../../scenario/scenario.ts';
import type { Injection } from '../../world/results/run-result.ts';
import { SimulatedCluster } from '../../world/simulated/cluster.ts';
import { SimulatedClock } from '../../world/simulated/engine/clock.ts';
import { SimulatedProcess } from '../../world/simulated/engine/process.ts';
import { Simulation, SimulationFailed } from '../../world/simulated/engine/simulation.ts';
import { Timeline } from '../../world/timeline.ts';
import { type Fault, FaultFound, fail, failWaiting } from '../fault.ts';
import { type Environment, withEnvironment } from '../instance/environment.ts';
import { firstChangedKey } from '../instance/external-state.ts';
import { copyQuery, randomFraction } from '../instance/instance.ts';
import { printBriefly } from '../instance/print.ts';
import type { Subject, UntypedStateMachine } from '../instance/subject.ts';
import { Clients, type Step } from './clients.ts';
import { LogWitness } from './log-witness.ts';
import { type SentCommand, sentCommandCodec } from './sent-command.ts';

export interface ClusterTrial {
  readonly scenario: Scenario;
  readonly seed: number;
  readonly steps: readonly Step[];
  /**
   * Stops the clients and faults this long after they start, overriding the scenario. Null uses the
   * scenario's full duration.
   */
  readonly endsAfterMs: number | null;
}

/** The limits on the real (wall-clock) time that one simulated cluster run may take. */
export interface TimeBudget {
  /**
   * Returns whether there is enough real time left to keep running clients and injecting faults. If not, both
   * stop early and the shortened run is checked as usual.
   */
  readonly mayContinue: () => boolean;
  /** Returns whether any real time is left. If not, the cluster run is abandoned without a result. */
  readonly hasTimeLeft: () => boolean;
}

const UNLIMITED_TIME: TimeBudget = { mayContinue: () => true, hasTimeLeft: () => true };

/** The result of running the user's state machine in one simulated cluster. */
export interface ClusterOutcome {
  readonly fault: Fault | null;
  /** The applied commands, in log order. */
  readonly commands: readonly unknown[];
  readonly injections: readonly Injection[];
  /**
   * The inputs of the cluster run, for replaying it. `endsAfterMs` is set if the run was cut short for lack
   * of real time.
   */
  readonly trial: ClusterTrial;
  /**
   * True if this simulated cluster run was abandoned because the test's real-time budget ran out, so that it
   * neither passed nor failed.
   */
  readonly isAborted: boolean;
}

class OutOfTime extends Error {}

const SLICE_MS = 50;
const FIRST_LEADER_WITHIN_MS = 30_000;
const CONVERGES_WITHIN_MS = 30_000;
/**
 * The minimum simulated time for which clients run and faults are injected, even if the machine is so slow
 * that the real-time budget is already used up.
 */
const RUN_MIN_MS = 500;

/**
 * Runs the user's state machine in one simulated cluster with clients and faults, from the first election
 * until all replicas converge.
 */
export async function runClusterTrial(
  subject: Subject,
  trial: ClusterTrial,
  time: TimeBudget = UNLIMITED_TIME,
): Promise<ClusterOutcome> {
  const run = new ClusterRun(subject, trial, time);
  let fault: Fault | null = null;
  let isAborted = false;
  try {
    await run.run();
  } catch (error) {
    if (error instanceof FaultFound) fault = error.fault;
    else if (error instanceof OutOfTime) isAborted = true;
    else throw error;
  }
  const { commands, injections, endsAfterMs } = run;
  return { fault, commands, injections, trial: { ...trial, endsAfterMs }, isAborted };
}

class ClusterRun {
  readonly #witness: LogWitness;
  readonly #subject: Subject;
  readonly #scenario: Scenario;
  readonly #simulation: Simulation;
  readonly #cluster: SimulatedCluster<SentCommand, unknown, unknown, unknown>;
  readonly #clients: Clients;
  readonly #timeline: Timeline;
  readonly #machines = new Map<NodeId, UntypedStateMachine>();
  /** The calls to `apply` and `query` whose returned promise has not settled yet. */
  readonly #pendingCalls = new Set<string>();
  readonly #time: TimeBudget;
  endsAfterMs: number | null;
  #found: Fault | null = null;
  /**
   * The command whose `apply` threw and stopped a replica, if any. It never appears among the applied
   * commands.
   */
  #fatal: readonly unknown[] = [];

  constructor(subject: Subject, { scenario, seed, steps, endsAfterMs }: ClusterTrial, time: TimeBudget) {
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
      stateMachine: (machine) => this.#createStateMachine(machine),
      codec: sentCommandCodec(subject.codec),
      observe: (observation) => this.#observe(observation),
      found: ({ message }) => this.#recordFault({ kind: 'stopped', message }),
    });
    const process = new SimulatedProcess(simulation, 'clients');
    this.#clients = new Clients({
      clock: new SimulatedClock({ simulation, name: 'clients', originUs: 0 }).forProcess(process),
      random: simulation.random.stream('clients'),
      machines: this.#cluster.machineIds,
      steps,
      durationMs: scenario.durationMs,
      send: (machine, { kind, value, operation }) =>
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
      onInject: () => {},
      onMissed: () => {},
    });
  }

  /** The applied commands in log order, followed by the command that stopped a replica, if any. */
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
  async run(): Promise<void> {
    const { timeline } = this.#scenario;
    this.#cluster.start();
    await this.#runUntil(FIRST_LEADER_WITHIN_MS, () => this.#cluster.leader() !== null);
    this.#clients.start();
    this.#timeline.start(timeline);
    await this.#runFaultPhase();
    this.#timeline.healAll();
    this.#clients.stop();
    const deadlineMs = this.#nowMs + CONVERGES_WITHIN_MS;
    await this.#runUntil(deadlineMs, () => this.#clients.idle && this.#hasConverged());
    if (!this.#hasConverged()) {
      fail(
        'stopped',
        `the replicas did not converge within ${CONVERGES_WITHIN_MS / 1000} s after the last fault`,
      );
    }
    const state = await this.#witness.check(this.#clients.calls);
    for (const { id } of members(this.#cluster.settled() ?? emptyConfiguration)) this.#checkState(id, state);
  }

  /**
   * Runs the clients and faults until the scenario's duration has passed and no fault is pending, or until
   * the real-time budget is used up.
   */
  async #runFaultPhase(): Promise<void> {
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
      if (ranMs < RUN_MIN_MS || this.commands.length === 0 || this.#time.mayContinue()) return false;
      this.endsAfterMs = ranMs;
      return true;
    });
  }

  #createStateMachine(name: NodeId): StateMachine<SentCommand, unknown, unknown, unknown> {
    const { clock } = this.#cluster.machine(name);
    const random = this.#simulation.random.stream(`chance of ${name} at ${this.#simulation.nowUs}`);
    let latestMs = 0;
    const environment: Environment = {
      now: () => {
        latestMs = Math.max(latestMs + CLOCK_READ_MS, EPOCH_MS + clock.localUs / 1000);
        return latestMs;
      },
      random: () => randomFraction(random),
      onUse: () => {},
    };
    const machine = this.#subject.make(environment);
    this.#machines.set(name, machine);
    const { snapshot, restore } = machine;
    return {
      apply: ({ command }, meta) =>
        this.#trackPending(
          () => `apply(${printBriefly(command)})`,
          this.#recordFatalError(command, () =>
            withEnvironment(environment, () => machine.apply(command, meta)),
          ),
        ),
      query: (query) =>
        this.#trackPending(
          () => `query(${printBriefly(query)})`,
          withEnvironment(environment, () => machine.query(copyQuery(query))),
        ),
      ...(snapshot === undefined
        ? {}
        : { snapshot: () => withEnvironment(environment, () => snapshot.call(machine)) }),
      ...(restore === undefined
        ? {}
        : {
            restore: async (chunks) =>
              void (await withEnvironment(environment, () => restore.call(machine, chunks))),
          }),
    };
  }

  /**
   * Calls `apply` and records a failure if it throws anything but `CommandRefused`, because such an error
   * stops the replica.
   */
  #recordFatalError(command: unknown, apply: () => unknown): unknown {
    const onError = (error: unknown): never => {
      if (!(error instanceof CommandRefused) && this.#fatal.length === 0) {
        this.#fatal = [command];
        this.#recordFault({
          kind: 'throws',
          message: `apply(${printBriefly(command)}) threw ${String(error)}`,
        });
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

  /**
   * Tracks a promise returned by the user's `apply` or `query` until it settles. The simulation runs all
   * promise callbacks of one event before it starts the next event, so a promise that is still pending by
   * then must be waiting for real I/O or timers, which is a bug.
   */
  #trackPending(name: () => string, outcome: unknown): unknown {
    if (!isPromiseLike(outcome)) return outcome;
    const call = name();
    this.#pendingCalls.add(call);
    return Promise.resolve(outcome).finally(() => this.#pendingCalls.delete(call));
  }

  #observe(world: WorldObservation): void {
    try {
      this.#check(world);
    } catch (error) {
      if (!(error instanceof FaultFound)) throw error;
      this.#recordFault(error.fault);
    }
  }

  #check(world: WorldObservation): void {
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
    const broken = machine === undefined ? null : this.#subject.checkInvariant(machine);
    if (broken !== null) fail('invariant', `${broken}, on ${replica}`);
  }

  /** Compares a replica's final state with the expected state. The replica must have applied all entries. */
  #checkState(replica: NodeId, expected: ReadonlyMap<string, string>): void {
    const machine = this.#machines.get(replica);
    if (machine === undefined) return;
    const field = firstChangedKey(expected, this.#subject.stateOf(machine));
    if (field === null) return;
    fail(
      'replicas-differ',
      `after the same commands, ${field} on ${replica} differs from that of a state machine that was never restarted`,
    );
  }

  /** Records a failure. Only the first one is kept. */
  #recordFault(fault: Fault): void {
    this.#found ??= fault;
  }

  async #runUntil(atMs: number, when: () => boolean): Promise<void> {
    const isOver = (): boolean => this.#found !== null || this.#pendingCalls.size > 0;
    while (this.#nowMs < atMs && !when()) {
      const sliceEndMs = Math.min(atMs, this.#nowMs + SLICE_MS);
      try {
        await this.#simulation.run({ atUs: Math.round(sliceEndMs * 1000), when: isOver });
      } catch (error) {
        if (!(error instanceof SimulationFailed)) throw error;
        this.#recordFault({ kind: 'stopped', message: error.message });
      }
      if (!this.#time.hasTimeLeft()) throw new OutOfTime();
      const [call] = this.#pendingCalls;
      if (this.#found !== null) throw new FaultFound(this.#found);
      if (call !== undefined) failWaiting(call);
    }
  }

  /** Returns whether every member is running and has applied its entire log, up to the same index. */
  #hasConverged(): boolean {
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

/**
 * The minimum amount by which the simulated time advances each time the user's state machine reads the clock.
 * Without it, code that busy-waits on the clock would loop forever.
 */
const CLOCK_READ_MS = 0.01;
const EPOCH_MS = 1_767_222_000_000;
