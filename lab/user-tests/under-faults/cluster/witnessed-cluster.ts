import type { NodeId } from '../../../../src/raft/identity.ts';
import { emptyConfiguration, members } from '../../../../src/raft/membership/configuration.ts';
import type { Scenario } from '../../../model/scenario/scenario.ts';
import { SimulatedFailover } from '../../../scenarios/features/failover/simulated-failover.ts';
import { chooseSizes } from '../../../scenarios/features/sizes/feature.ts';
import { TcpNetwork } from '../../../scenarios/features/tcp/tcp-network.ts';
import type { Violation, WorldObservation } from '../../../worlds/checkers/checker.ts';
import type { ShownCall } from '../../../worlds/world/results/shown-call.ts';
import { SimulatedCluster } from '../../../worlds/world/simulated/cluster.ts';
import { SimulatedClock } from '../../../worlds/world/simulated/engine/clock.ts';
import { SimulatedProcess } from '../../../worlds/world/simulated/engine/process.ts';
import { Simulation, SimulationFailed } from '../../../worlds/world/simulated/engine/simulation.ts';
import { atSiteOf } from '../../sandbox/call-site.ts';
import { fromCurrentCaller, resolveCall, SKIPPED } from '../calls/drawn-call.ts';
import type { Committed } from '../committed.ts';
import { type Fault, FaultFound, fail } from '../fault.ts';
import type { Subject } from '../instance/subject.ts';
import { hasTimers, type UntypedStateMachine } from '../instance/untyped-machine.ts';
import { describeLateTimer } from '../timers/late-timer.ts';
import { brokenInvariant, NO_ROWS, type WrittenRows, watchRows } from '../written-rows.ts';
import { type Call, shownCall } from './calls.ts';
import { Clients, type Step } from './clients.ts';
import { checkFinalState } from './final-state.ts';
import { LogWitness } from './log-witness.ts';
import { type Caller, RealCalls } from './real-calls.ts';
import { ReplicaClocks } from './replica-clocks.ts';
import { ReplicaMachines } from './replica-machines.ts';
import { Rollout } from './rollout.ts';
import { type SentCommand, sentCommandCodec } from './sent-command.ts';

export interface WitnessedClusterOptions {
  readonly scenario: Scenario;
  readonly seed: number;
  /** The commands and queries of the lab's own clients. */
  readonly steps: readonly Step[];
  /** Set for a run that cannot be started again when the first query turns out to wait. */
  readonly mayQueriesWait?: boolean;
  readonly observe: (observation: WorldObservation) => void;
  readonly onViolation?: (violation: Violation) => void;
  readonly onSimulationFailed?: (error: SimulationFailed) => void;
  /** Called between two slices of the simulation. It may throw to abandon the run. */
  readonly afterSlice?: () => void;
}

/** The process of the lab's clients suffers no fault. */
const CLIENTS: Caller = { isAlive: () => true, isPaused: () => false };
/** Every timer is some milliseconds late, which can matter only to an invariant that reads the date. */
const NOTABLY_LATE_MS = 100;
const SLICE_MS = 50;
const EXACT_SLICE_MS = 10_000;
const FIRST_LEADER_WITHIN_MS = 30_000;
export const CONVERGES_WITHIN_MS = 30_000;

/**
 * A simulated cluster of the user's state machine, whose replicas and callers are compared with a replay of
 * its log.
 */
export class WitnessedCluster {
  readonly witness: LogWitness;
  readonly clocks: ReplicaClocks;
  readonly #subject: Subject;
  /** For each replica, the rows that have changed since its last entry or restore. */
  readonly #writtenRows = new Map<NodeId, WrittenRows>();
  readonly #scenario: Scenario;
  readonly simulation: Simulation;
  readonly world: SimulatedCluster<SentCommand, unknown, unknown, unknown>;
  readonly clients: Clients;
  readonly #machines: ReplicaMachines;
  readonly #realCalls: RealCalls;
  readonly rollout: Rollout;
  readonly #options: WitnessedClusterOptions;
  #found: Fault | null = null;
  #firstVersion = 0;

  constructor(subject: Subject, options: WitnessedClusterOptions) {
    const { scenario, seed, steps, mayQueriesWait = false } = options;
    this.#options = options;
    this.#subject = subject;
    this.#scenario = scenario;
    this.witness = new LogWitness(subject, (operation) => this.clients.calls[operation]?.value);
    this.simulation = new Simulation({ seed });
    const simulation = this.simulation;
    this.#realCalls = new RealCalls(simulation);
    this.clocks = new ReplicaClocks();
    this.#machines = new ReplicaMachines(
      subject,
      simulation,
      this.#realCalls,
      this.witness,
      this.clocks,
      (fault) => this.#recordFault(fault),
    );
    this.#machines.mayQueriesWait = mayQueriesWait;
    this.rollout = new Rollout(
      subject,
      () => this.world,
      (delayMs, callback) => simulation.schedule(delayMs * 1000, 'the operator asks again', callback),
    );
    this.world = new SimulatedCluster({
      simulation,
      scenario,
      stateMachine: (name) => this.#machines.create(this.world.machine(name), this.rollout.codeOf(name)),
      codec: sentCommandCodec(subject.codec),
      observe: (observation) => this.#observe(observation),
      found: (violation) => {
        options.onViolation?.(violation);
        this.#recordFault({ kind: 'stopped', message: violation.message });
      },
    });
    this.#extendCluster();
    const process = new SimulatedProcess(simulation, 'clients');
    this.clients = new Clients({
      clock: new SimulatedClock({ simulation, name: 'clients', originUs: 0 }).forProcess(process),
      random: simulation.random.stream('clients'),
      machines: this.world.machineIds,
      steps,
      durationMs: scenario.durationMs,
      queriesWait: subject.queriesWait === true || mayQueriesWait,
      resolve: (drawn) => (subject.isDefined ? this.#resolve(drawn) : drawn),
      send: (machine, call) => this.#send(machine, call),
    });
  }

  /** Resolves a call against the leader's tables, or else any replica's. The simulation stops for an asynchronous schema. */
  #resolve(drawn: unknown): unknown {
    const { running } = this.#machines;
    const { hasPrevious, versions, logsWrites, onSimulatedDate } = this.#subject;
    const name = this.world.leader() ?? [...running.keys()][0] ?? '';
    const replica = running.get(name);
    const endRun = (error: unknown): unknown => {
      this.#realCalls.work.add(() => Promise.reject(error));
      return SKIPPED;
    };
    if (replica === undefined) return SKIPPED;
    try {
      const call = resolveCall(drawn, {
        machine: replica.machine,
        dateMs: this.world.machine(name).clock.wallMs,
        onDateRead: logsWrites ? () => {} : onSimulatedDate,
        mayHaveOldRows: hasPrevious || this.#firstVersion < versions.after,
        hasOldCallers: replica.code === 'previous' || !this.#subject.outlivesOldCallers,
      });
      return call instanceof Promise
        ? this.#realCalls.deliver(CLIENTS, 'a schema', call.catch(endRun))
        : call;
    } catch (error) {
      return endRun(error);
    }
  }

  #send(machine: NodeId, call: Call): Promise<unknown> | null {
    const code = this.rollout.codeOf(machine);
    // Only a call through the previous code is sure to precede the activation.
    const value =
      code === 'new' && this.#subject.outlivesOldCallers ? fromCurrentCaller(call.value) : call.value;
    if (value === SKIPPED) return Promise.reject(new Error('the caller has been upgraded'));
    call.value = value;
    return this.world.machine(machine).call((node) => {
      if (call.kind === 'command') return node.propose({ operation: call.operation, command: value });
      if (code === 'previous') call.isUnchecked = true;
      return node.read(value);
    });
  }

  /**
   * Most features of the lab need its key-value workload. These change only the network and the sizes, so they apply
   * here too.
   */
  #extendCluster(): void {
    const { network, extensions } = this.world;
    const { tcp } = this.#scenario.network;
    const report = (_checker: string, message: string | null): void => {
      if (message !== null) this.#recordFault({ kind: 'stopped', message });
    };
    chooseSizes(this.simulation, this.#scenario);
    if (tcp) extensions.push({ wiring: new TcpNetwork(network, tcp, report), servesClients: true });
    extensions.push(new SimulatedFailover(network, this.#scenario));
    extensions.push({
      inject: (step, { on }) => {
        if (step.kind === 'group') throw new RangeError(`there is no group ${step.group}`);
        this.rollout.act(step, on);
        return step.kind === 'upgrade' && step.action !== 'dry-run'
          ? { heal: () => {}, whyNoEffect: () => null }
          : undefined;
      },
    });
  }

  /** The applied commands in log order, followed by the command that stopped a replica, if any. */
  get commands(): readonly unknown[] {
    const { failed } = this.#machines;
    const last =
      failed !== null && 'operation' in failed ? [this.clients.calls[failed.operation]?.value] : [];
    return [...this.witness.commands, ...last];
  }

  /** The circumstances of `commands`. */
  get committed(): Committed {
    const { failed } = this.#machines;
    const calls = this.witness.committedCalls;
    if (failed !== null && 'operation' in failed)
      calls.push(this.witness.circumstancesOf(failed.operation, Number.POSITIVE_INFINITY, this.nowMs));
    return { calls, endMs: this.nowMs };
  }

  /** Adds a sentence to a broken invariant if a timer was late, because the invariant may then demand too much. */
  async explainLateTimers(fault: Fault): Promise<Fault> {
    const { isDefined, hasInvariantReadDate } = this.#subject;
    const machines = [...this.#machines.running.values()];
    if (fault.kind !== 'invariant' || !machines.some(({ machine }) => hasTimers(machine))) return fault;
    // The replay can meet another bug of the state machine, which must not hide this one.
    const late = await this.witness.findLateTimer().catch(() => null);
    if (late === null || (late.lateMs < NOTABLY_LATE_MS && !hasInvariantReadDate)) return fault;
    const note = `In this run, ${describeLateTimer(late, isDefined)}. A timer can be late in production too, above all while there is no leader.`;
    return { ...fault, message: `${fault.message.trimEnd()}\n  ${note}` };
  }

  /** Like `commands`, as the lines of a failure, and with the timers and activations. */
  get steps(): string[] {
    const steps = this.witness.stepsUpTo(Number.POSITIVE_INFINITY);
    const { failed } = this.#machines;
    if (failed === null) return steps.lines;
    if ('timer' in failed) steps.addTimer(failed.timer);
    else if ('activation' in failed) steps.addActivation(failed.activation);
    else steps.addCommand(this.clients.calls[failed.operation]?.value);
    steps.noteDate(failed.dateMs);
    return steps.lines;
  }

  get shownCalls(): ShownCall[] {
    return this.clients.calls.map((call) =>
      shownCall(call, this.#subject.isDefined, this.witness.dates.seenBy({ operation: call.operation })),
    );
  }

  get nowMs(): number {
    return this.simulation.nowUs / 1000;
  }

  /** Returns the state machine that a replica has created last. */
  stateMachineOf(replica: NodeId): UntypedStateMachine | undefined {
    return this.#machines.running.get(replica)?.machine;
  }

  /** Starts the replicas, and waits until they have a leader and have activated `version`. */
  async start(version: number): Promise<void> {
    this.#firstVersion = version;
    this.world.start();
    await this.runUntil(FIRST_LEADER_WITHIN_MS, () => this.world.leader() !== null);
    this.rollout.activate(version);
    await this.runUntil(FIRST_LEADER_WITHIN_MS, () => this.rollout.active >= version);
  }

  /** Stops the clients, and waits until all members have applied the same entries. Heal the faults first. */
  async converge(): Promise<void> {
    this.clients.stop();
    const deadlineMs = this.nowMs + CONVERGES_WITHIN_MS;
    await this.runUntil(deadlineMs, () => this.clients.idle && this.hasConverged());
    if (!this.hasConverged()) {
      fail(
        'stopped',
        `the replicas did not converge within ${CONVERGES_WITHIN_MS / 1000} s after the last fault`,
      );
    }
  }

  /** Checks the calls and the final states of a cluster that has converged. */
  async check(): Promise<void> {
    const expected = await this.witness.check(this.clients.calls);
    const queries = this.clients.calls.filter(({ kind }) => kind === 'query').map(({ value }) => value);
    for (const { id } of members(this.world.settled() ?? emptyConfiguration)) {
      const replica = this.#machines.running.get(id);
      if (replica?.code === 'new')
        await checkFinalState(this.#subject, id, replica.machine, expected, queries);
    }
  }

  /** Closes the state machines, after the calls in progress have ended. */
  async release(): Promise<void> {
    this.#machines.endAll();
    while (this.#realCalls.work.isBusy) await this.#realCalls.work.drain().catch(() => {});
    await this.#subject.releaseAll();
  }

  #observe(world: WorldObservation): void {
    this.#options.observe(world);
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
    if (observation.kind === 'write') this.witness.onWritten(observation.write.entries);
    else if (observation.kind === 'applied') {
      this.witness.onApplied(
        replica,
        observation.entry,
        observation.result,
        atMs,
        this.rollout.codeOf(replica),
      );
      this.#checkInvariant(replica, observation.entry.index, this.#writtenRows.get(replica));
    } else if (observation.kind === 'restored') this.#checkInvariant(replica, observation.meta.index);
    else if (observation.kind === 'alarm') {
      // Different snapshot bytes raise an alarm too, but they are allowed.
      if (this.world.machine(replica).node?.status().consistency.verdict === 'diverged')
        fail('replicas-differ', observation.reason);
    } else if (observation.kind === 'stopped' && !this.world.mayStop(replica, observation.error)) {
      fail(
        'stopped',
        `${replica} stopped: ${String((observation.error as Error | null)?.message)}${atSiteOf(Object(observation.error).cause)}`,
      );
    }
  }

  /** @param writtenRows - Describes the entry at `index`, if the replica has just applied it. */
  #checkInvariant(replica: NodeId, index: number, writtenRows = NO_ROWS): void {
    const { machine, code } = this.#machines.running.get(replica) ?? {};
    if (machine !== undefined) this.#writtenRows.set(replica, watchRows(machine));
    // The invariant describes the new code at its latest version.
    if (machine === undefined || code === 'previous' || this.#subject.isPersistent) return;
    if (this.witness.versionAt(index) < this.#subject.versions.after) return;
    const broken = this.#subject.checkInvariant(this.witness.dated(machine, index));
    if (broken === null) return;
    const step = this.witness.stepsUpTo(index).last;
    throw brokenInvariant(`${broken}, on ${replica}, after ${step}`, step, writtenRows());
  }

  /** Records a failure. Only the first one is kept. */
  #recordFault(fault: Fault): void {
    this.#found ??= fault;
  }

  /**
   * @param isExact - Whether `when` is evaluated after every event, and not only between slices.
   * @throws FaultFound
   */
  async runUntil(atMs: number, when: () => boolean, { isExact = false } = {}): Promise<void> {
    const isOver = (): boolean =>
      this.#found !== null ||
      this.#machines.pendingCalls.size > 0 ||
      this.#realCalls.work.isBusy ||
      (isExact && when());
    // The simulation counts whole microseconds, and would never reach a sum of milliseconds that has a rounding error.
    const endUs = Math.round(atMs * 1000);
    while (this.simulation.nowUs < endUs && !when()) {
      const atUs = Math.min(endUs, this.simulation.nowUs + (isExact ? EXACT_SLICE_MS : SLICE_MS) * 1000);
      try {
        await this.simulation.run({ atUs, when: isOver });
      } catch (error) {
        if (!(error instanceof SimulationFailed)) throw error;
        this.#options.onSimulationFailed?.(error);
        this.#recordFault({ kind: 'stopped', message: error.message });
      }
      await this.#realCalls.work.drain();
      this.#options.afterSlice?.();
      if (this.#found !== null) throw new FaultFound(this.#found);
      this.#machines.checkNothingWaits();
    }
  }

  /** Returns whether every member is running and has applied its entire log, up to the same index. */
  hasConverged(): boolean {
    const configuration = this.world.settled();
    if (configuration === null) return false;
    const applied = members(configuration).map(({ id, incarnation }) => {
      const status = this.world.machine(id).node?.status();
      return status?.incarnation === incarnation && status.lastIndex === status.appliedIndex
        ? status.appliedIndex
        : null;
    });
    return applied[0] !== null && new Set(applied).size === 1;
  }
}
