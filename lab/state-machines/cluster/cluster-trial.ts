import type { NodeId } from '../../../src/raft/identity.ts';
import { emptyConfiguration, members } from '../../../src/raft/membership/configuration.ts';
import type { WorldObservation } from '../../checkers/checker.ts';
import { SimulatedFailover } from '../../features/failover/simulated-failover.ts';
import { TcpNetwork } from '../../features/tcp/tcp-network.ts';
import type { Scenario } from '../../scenario/scenario.ts';
import type { Injection, RunResult } from '../../world/results/run-result.ts';
import { SimulatedCluster } from '../../world/simulated/cluster.ts';
import { SimulatedClock } from '../../world/simulated/engine/clock.ts';
import { SimulatedProcess } from '../../world/simulated/engine/process.ts';
import { Simulation, SimulationFailed } from '../../world/simulated/engine/simulation.ts';
import { Timeline } from '../../world/timeline.ts';
import { type Fault, FaultFound, fail } from '../fault.ts';
import type { Subject } from '../instance/subject.ts';
import { Clients, type Step } from './clients.ts';
import { checkFinalState } from './final-state.ts';
import { LogWitness } from './log-witness.ts';
import { RealCalls } from './real-calls.ts';
import { ReplicaMachines } from './replica-machines.ts';
import { Rollout } from './rollout.ts';
import { ScenarioPlay, type ScenarioPlayOptions } from './scenario-play.ts';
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
/** The number of commands that a cluster applies under the new version before its clients stop. */
const COMMANDS_AFTER_ACTIVATION = 4;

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
  } finally {
    await run.release();
  }
  const { commands, injections, endsAfterMs } = run;
  return { fault, commands, injections, trial: { ...trial, endsAfterMs }, isAborted };
}

/** Like `runClusterTrial`, but runs the whole scenario however long that takes, and checks its `expect` too. */
export async function playClusterTrial(
  subject: Subject,
  trial: ClusterTrial,
  options: ScenarioPlayOptions,
): Promise<RunResult> {
  const run = new ClusterRun(subject, trial, UNLIMITED_TIME, options);
  const play = run.play as ScenarioPlay;
  try {
    await run.run();
    return play.resultOf(null);
  } catch (error) {
    if (!(error instanceof FaultFound)) throw error;
    return play.resultOf(error.fault);
  } finally {
    await run.release();
  }
}

class ClusterRun {
  /** Null unless the scenario's `expect` is checked. */
  readonly play: ScenarioPlay | null;
  readonly #witness: LogWitness;
  readonly #subject: Subject;
  readonly #scenario: Scenario;
  readonly #simulation: Simulation;
  readonly #cluster: SimulatedCluster<SentCommand, unknown, unknown, unknown>;
  readonly #clients: Clients;
  readonly #timeline: Timeline;
  readonly #machines: ReplicaMachines;
  readonly #realCalls: RealCalls;
  readonly #rollout: Rollout;
  /** The queries that were sent to the previous code, which need not answer as the new code does. */
  readonly #uncheckedQueries = new Set<number>();
  readonly #time: TimeBudget;
  endsAfterMs: number | null;
  #found: Fault | null = null;

  constructor(
    subject: Subject,
    { scenario, seed, steps, endsAfterMs }: ClusterTrial,
    time: TimeBudget,
    playOptions?: ScenarioPlayOptions,
  ) {
    this.#time = time;
    this.endsAfterMs = endsAfterMs;
    this.#subject = subject;
    this.#scenario = scenario;
    this.#witness = new LogWitness(subject);
    this.#simulation = new Simulation({ seed });
    const simulation = this.#simulation;
    this.#realCalls = new RealCalls(simulation);
    this.#machines = new ReplicaMachines(subject, simulation, this.#realCalls, (fault) =>
      this.#recordFault(fault),
    );
    this.#rollout = new Rollout(
      subject,
      () => this.#cluster,
      (delayMs, callback) => simulation.schedule(delayMs * 1000, 'the operator asks again', callback),
    );
    this.#cluster = new SimulatedCluster({
      simulation,
      scenario,
      stateMachine: (name) => this.#machines.create(this.#cluster.machine(name), this.#rollout.codeOf(name)),
      codec: sentCommandCodec(subject.codec),
      observe: (observation) => this.#observe(observation),
      found: (violation) => {
        this.play?.run.found(violation);
        this.#recordFault({ kind: 'stopped', message: violation.message });
      },
    });
    this.#extendCluster();
    const process = new SimulatedProcess(simulation, 'clients');
    this.#clients = new Clients({
      clock: new SimulatedClock({ simulation, name: 'clients', originUs: 0 }).forProcess(process),
      random: simulation.random.stream('clients'),
      machines: this.#cluster.machineIds,
      steps,
      durationMs: scenario.durationMs,
      queriesWait: subject.queriesWait === true,
      send: (machine, { kind, value, operation }) =>
        this.#cluster.machine(machine).call((node) => {
          if (kind === 'command') return node.propose({ operation, command: value });
          if (this.#rollout.codeOf(machine) === 'previous') this.#uncheckedQueries.add(operation);
          return node.read(value);
        }),
    });
    this.play = playOptions ? new ScenarioPlay(scenario, simulation, this.#cluster, playOptions) : null;
    this.#timeline =
      this.play?.run.timeline ??
      new Timeline({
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

  /** Most features of the lab need its key-value workload. These two change only the network, so they apply here too. */
  #extendCluster(): void {
    const { network, extensions } = this.#cluster;
    const { tcp } = this.#scenario.network;
    const { failover } = this.#scenario.cluster;
    const report = (_checker: string, message: string | null): void => {
      if (message !== null) this.#recordFault({ kind: 'stopped', message });
    };
    if (tcp) extensions.push({ wiring: new TcpNetwork(network, tcp, report), servesClients: true });
    if (failover) extensions.push(new SimulatedFailover(network, failover, this.#scenario.network));
    extensions.push({
      inject: (step, { on }) => {
        if (step.kind === 'group') throw new RangeError(`there is no group ${step.group}`);
        this.#rollout.act(step, on);
        return step.kind === 'upgrade' && step.action !== 'dry-run'
          ? { heal: () => {}, whyNoEffect: () => null }
          : undefined;
      },
    });
  }

  /** The applied commands in log order, followed by the command that stopped a replica, if any. */
  get commands(): readonly unknown[] {
    return [...this.#witness.commands, ...this.#machines.fatal];
  }

  get injections(): readonly Injection[] {
    return this.#timeline.injections;
  }

  get #nowMs(): number {
    return this.#simulation.nowUs / 1000;
  }

  /** @throws FaultFound */
  async run(): Promise<void> {
    this.#cluster.start();
    await this.#runUntil(FIRST_LEADER_WITHIN_MS, () => this.#cluster.leader() !== null);
    const { before } = this.#subject.versions;
    this.#rollout.activate(before);
    await this.#runUntil(FIRST_LEADER_WITHIN_MS, () => this.#rollout.active >= before);
    this.#clients.start();
    if (this.play === null) await this.#runFaultPhase();
    else await this.#runUntil(Number.POSITIVE_INFINITY, this.play.start());
    if (this.play?.run.isViolated) return;
    this.#timeline.healAll();
    await this.#finishRollout();
    this.#clients.stop();
    const deadlineMs = this.#nowMs + CONVERGES_WITHIN_MS;
    await this.#runUntil(deadlineMs, () => this.#clients.idle && this.#hasConverged());
    if (!this.#hasConverged()) {
      fail(
        'stopped',
        `the replicas did not converge within ${CONVERGES_WITHIN_MS / 1000} s after the last fault`,
      );
    }
    const expected = await this.#witness.check(
      this.#clients.calls.map((call) =>
        this.#uncheckedQueries.has(call.operation) ? { ...call, response: null } : call,
      ),
    );
    const queries = this.#clients.calls.filter(({ kind }) => kind === 'query').map(({ value }) => value);
    for (const { id } of members(this.#cluster.settled() ?? emptyConfiguration)) {
      const replica = this.#machines.running.get(id);
      if (replica?.code === 'new')
        await checkFinalState(this.#subject, id, replica.machine, expected, queries);
    }
  }

  /** Closes the state machines, after the calls in progress have ended. */
  async release(): Promise<void> {
    this.#machines.endAll();
    await this.#realCalls.drain().catch(() => {});
    await this.#subject.releaseAll();
  }

  /**
   * Runs the clients and faults until the scenario's duration has passed and no fault is pending, or until
   * the real-time budget is used up.
   */
  async #runFaultPhase(): Promise<void> {
    const beganAt = this.#nowMs;
    this.#timeline.start(this.#scenario.timeline);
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

  /** Completes the upgrade while the clients still run, because the faults or the time budget can delay it. */
  async #finishRollout(): Promise<void> {
    const version = this.#rollout.finish(this.#scenario.timeline);
    if (version === this.#subject.versions.before) return;
    const isUsed = (): boolean =>
      this.#clients.idle || this.#witness.countUnder(version) >= COMMANDS_AFTER_ACTIVATION;
    await this.#runUntil(
      this.#nowMs + CONVERGES_WITHIN_MS,
      () => this.#rollout.active >= version && isUsed(),
    );
    if (this.#rollout.active >= version) return;
    fail('stopped', `version ${version} was not active ${CONVERGES_WITHIN_MS / 1000} s after the last fault`);
  }

  #observe(world: WorldObservation): void {
    if (this.play === null) this.#timeline.observe(world);
    else this.play.observe(world);
    try {
      this.#check(world);
    } catch (error) {
      if (!(error instanceof FaultFound)) throw error;
      this.#recordFault(error.fault);
    }
  }

  #check(world: WorldObservation): void {
    this.#machines.observe(world);
    if (world.kind !== 'replica') return;
    const { replica, observation, atMs } = world;
    if (observation.kind === 'applied') {
      this.#witness.onApplied(
        replica,
        observation.entry,
        observation.result,
        atMs,
        this.#rollout.codeOf(replica),
      );
      this.#checkInvariant(replica, observation.entry.index);
    } else if (observation.kind === 'restored') this.#checkInvariant(replica, observation.meta.index);
    else if (observation.kind === 'alarm') {
      // Different snapshot bytes raise an alarm too, but they are allowed.
      if (this.#cluster.machine(replica).node?.status().consistency.verdict === 'diverged')
        fail('replicas-differ', observation.reason);
    } else if (observation.kind === 'stopped' && !this.#cluster.mayStop(replica, observation.error)) {
      fail('stopped', `${replica} stopped: ${String((observation.error as Error | null)?.message)}`);
    }
  }

  #checkInvariant(replica: NodeId, index: number): void {
    const { machine, code } = this.#machines.running.get(replica) ?? {};
    // The invariant describes the new code at its latest version.
    if (machine === undefined || code === 'previous' || this.#subject.isPersistent) return;
    if (this.#witness.versionAt(index) < this.#subject.versions.after) return;
    const broken = this.#subject.checkInvariant(machine);
    if (broken !== null) fail('invariant', `${broken}, on ${replica}`);
  }

  /** Records a failure. Only the first one is kept. */
  #recordFault(fault: Fault): void {
    this.#found ??= fault;
  }

  async #runUntil(atMs: number, when: () => boolean): Promise<void> {
    const isOver = (): boolean =>
      this.#found !== null || this.#machines.pendingCalls.size > 0 || this.#realCalls.isBusy;
    while (this.#nowMs < atMs && !when()) {
      const sliceEndMs = Math.min(atMs, this.#nowMs + SLICE_MS);
      try {
        await this.#simulation.run({ atUs: Math.round(sliceEndMs * 1000), when: isOver });
      } catch (error) {
        if (!(error instanceof SimulationFailed)) throw error;
        this.#recordFault({ kind: 'stopped', message: error.message });
      }
      await this.#realCalls.drain();
      if (!this.#time.hasTimeLeft()) throw new OutOfTime();
      if (this.#found !== null) throw new FaultFound(this.#found);
      this.#machines.checkNothingWaits();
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
