import type { Observation } from '../../../src/node/base/observation.ts';
import type { Random } from '../../../src/platform/random.ts';
import type { GroupId, NodeId } from '../../../src/raft/identity.ts';
import type { Checker, Violation, WorldObservation } from '../../checkers/checker.ts';
import type { CheckerResult } from '../../checkers/checker-set.ts';
import { clusterAtRest, restWithinMs } from '../../checkers/liveness/cluster-at-rest.ts';
import { hostsAtRest } from '../../checkers/liveness/hosts-at-rest.ts';
import { removeDelays } from '../../features/calls/prompt-service.ts';
import type { Participants } from '../../features/coordination/participants.ts';
import { Drills } from '../../features/drills/drills.ts';
import { findUnerased } from '../../features/drills/erased.ts';
import { findUnscrubbed } from '../../features/drills/scrubbed.ts';
import { groupName, scenarioOfGroup } from '../../features/hosts/group-scenario.ts';
import { HostChecks } from '../../features/hosts/host-checks.ts';
import { OtherGroup } from '../../features/hosts/other-group.ts';
import { StateDisks } from '../../features/persistence/state-disk.ts';
import { findExcessConnections } from '../../features/tcp/connection-bounds.ts';
import { startStalledClients } from '../../features/tcp/stalled-client.ts';
import { Telemetry } from '../../features/telemetry/telemetry.ts';
import { Upgrades } from '../../features/upgrades/upgrades.ts';
import { idsUpTo } from '../../scenario/checks/membership-checks.ts';
import { usesHooks } from '../../scenario/fault-traits.ts';
import type { Scenario } from '../../scenario/scenario.ts';
import type { KvClients } from '../../workload/kv-clients.ts';
import type { ServingCluster } from '../client-target.ts';
import { connectionsBounded, eventsAtMost, framesIntact, scrubRepairs } from '../expectations.ts';
import type { ExtraCalls, ObservedReplicas, Stage } from '../stage.ts';
import { CheckedGroup, type KvCluster } from './checked-group.ts';
import { SimulatedCluster } from './cluster.ts';
import { Simulation, SimulationFailed } from './engine/simulation.ts';
import { LateContact } from './late-contact.ts';
import { firstGroup } from './program.ts';
import { whyNotAtRest } from './rest-checks.ts';

export interface CheckedClusterOptions {
  /** The scenario whose cluster and clients are set up. This class does not inject the scenario's faults. */
  readonly scenario: Scenario;
  readonly seed: number;
  /** Checkers to run in addition to the standard ones. */
  readonly checkers?: readonly Checker[];
  /** The virtual time at which the run is cut short. Default: never. */
  readonly endsAtMs?: number;
  /** Called with every event that is observed in a replica or on its machine, before the checkers see it. */
  readonly observe?: (observation: WorldObservation) => void;
}

const SLICE_US = 50_000;

/** A simulated cluster with its clients and checkers, running in virtual time. */
export class CheckedCluster implements Stage {
  readonly repairedAtMs: number[] = [];
  readonly simulation: Simulation;
  readonly cluster: KvCluster;
  readonly otherGroups: readonly OtherGroup[];
  readonly finishUpgrades: (() => Promise<void>) | undefined;
  readonly #upgrades: Upgrades | undefined;
  readonly #first: CheckedGroup<KvCluster>;
  /** Null if each process runs a single group. */
  readonly #hosts: HostChecks | null;
  readonly #drills: Drills;
  readonly #stateDisks: StateDisks | null;
  readonly #lateContact: LateContact;
  readonly #telemetry: Telemetry | null;
  readonly #observer: ((observation: WorldObservation) => void) | null;
  readonly #endsAtMs: number;
  readonly #eventsMax: number;
  /** When every group first had a leader. Null until then, and if there is only one group. */
  #formedAtMs: number | null = null;
  #violation: Violation | null = null;
  #foundAtMs: number | null = null;
  #foundIn: GroupId = firstGroup;
  #traceAtViolation: readonly string[] = [];

  constructor({ scenario, seed, checkers = [], endsAtMs, observe }: CheckedClusterOptions) {
    this.#observer = observe ?? null;
    this.#endsAtMs = endsAtMs ?? Number.POSITIVE_INFINITY;
    this.#eventsMax = scenario.expect.eventsAtMost ?? Number.POSITIVE_INFINITY;
    const simulation = new Simulation({ seed });
    this.simulation = simulation;
    const { persistence } = scenario.cluster;
    this.#stateDisks = persistence === undefined ? null : new StateDisks(simulation, persistence);
    const others = Array.from({ length: (scenario.cluster.groups ?? 1) - 1 }, (_, at) => groupName(at + 1));
    this.#telemetry =
      scenario.expect.telemetry === true
        ? new Telemetry({
            group: firstGroup,
            machineIds: idsUpTo(scenario.cluster.replicas + scenario.cluster.spares),
            isHosted: (id) =>
              others.length > 0 && this.cluster.machine(id).hostUsage.groups.includes(firstGroup),
          })
        : null;
    this.cluster = new SimulatedCluster({
      logger: this.#telemetry?.logger,
      simulation,
      scenario,
      stateMachine: (machine, process) =>
        this.#first.newStateMachine(
          machine,
          process,
          this.#upgrades?.newStateMachine(machine) ?? this.#first.coordination?.newStateMachine(),
        ),
      groups: others.map((name, at) => ({
        name,
        stateMachine: (machine, process) => this.#otherGroup(at).current.newStateMachine(machine, process),
        isRecreated: () => this.#otherGroup(at).generation > 0,
        hasCommitted: () => this.#otherGroup(at).replicas.hasCommitted,
        disrupt: (action, on) => this.#otherGroup(at).disrupt(action, on),
        observe: (machine, observation) =>
          this.#observeOtherGroup(this.#otherGroup(at), machine, observation),
      })),
      stateDisks: this.#stateDisks,
      observe: (observation) => this.#observe(observation),
      operate: (step, targets) => this.#upgrades?.act(step, targets),
      isTooOld: (machine, error) => this.#upgrades?.explainsStop(machine, error) === true,
      beginDrill: (drill, on) => this.#drills.begin(drill, on),
      found: (violation) => this.found(violation),
    });
    const { cluster } = this;
    this.#drills = new Drills({
      scenario,
      cluster,
      random: simulation.random.stream('drills'),
      group: (name) => this.#group(name),
      runUntil: (atMs, when) => this.#runTraced(atMs, when, () => {}),
      isOver: () => this.#isOver,
    });
    this.#upgrades = usesHooks(scenario)
      ? new Upgrades({
          scenario,
          cluster,
          found: (violation) => this.found(violation),
          runUntil: (atMs, when) => this.runUntil(atMs, when),
          isOver: () => this.#isOver,
        })
      : undefined;
    this.finishUpgrades = this.#upgrades?.finish.bind(this.#upgrades);
    this.#lateContact = new LateContact({
      hasCommitted: () => cluster.hasCommitted,
      schedule: (...when) => this.schedule(...when),
      restart: (replica) => {
        cluster.crash(replica, { power: false });
        cluster.restart(replica);
      },
    });
    if (cluster.tcp !== undefined) startStalledClients(cluster.tcp, scenario, cluster.machineIds);
    const found = (violation: Violation, group: GroupId): void => this.#recordViolation(violation, group);
    const shared = { simulation, cluster, found, stateDisks: this.#stateDisks };
    const hosts =
      others.length === 0
        ? null
        : new HostChecks({
            scenario,
            cluster,
            formedAtMs: () => this.#formedAtMs,
            found: (violation, group = firstGroup) => this.#group(group).found(violation),
          });
    this.#hosts = hosts;
    this.#first = new CheckedGroup({
      ...shared,
      name: firstGroup,
      scenario,
      replicas: cluster,
      checkers: [
        ...checkers,
        ...(this.#upgrades?.checkers ?? []),
        ...(hosts?.checkersOf(firstGroup) ?? []),
        ...(this.#telemetry === null ? [] : [this.#telemetry]),
      ],
    });
    this.otherGroups = others.map(
      (name, at) =>
        new OtherGroup({
          ...shared,
          name,
          scenario: scenarioOfGroup(scenario, at + 1),
          checkers: hosts?.checkersOf(name) ?? [],
        }),
    );
  }

  get clients(): KvClients {
    return this.#first.clients;
  }

  get calls(): ExtraCalls | undefined {
    return this.#first.calls;
  }

  get participants(): Participants | undefined {
    return this.#first.coordination?.participants;
  }

  get timelineRandom(): Random {
    return this.simulation.random.stream('timeline');
  }

  get nowMs(): number {
    return this.simulation.nowUs / 1000;
  }

  /** The first violation that a checker found in this run, or null. Checking stops after the first one. */
  get violation(): Violation | null {
    return this.#violation;
  }

  /**
   * When the run's first violation was detected, which can be later than when it occurred. Null if there is
   * no violation.
   */
  get foundAtMs(): number | null {
    return this.#foundAtMs;
  }

  /**
   * The Raft group in which the run's first violation was found, or the default group if there is no
   * violation.
   */
  get foundIn(): GroupId {
    return this.#foundIn;
  }

  /**
   * Returns the lines that describe the events before the run's first violation or, if there is none, the
   * given Raft group's most recent events.
   */
  lastSteps(group = firstGroup): readonly string[] {
    return this.#violation === null ? this.#group(group).trace.lines() : this.#traceAtViolation;
  }

  get results(): readonly CheckerResult[] {
    const [first, ...others] = this.#groups.map(({ scenarioCheckers }) => scenarioCheckers.results());
    const hasPassed = (name: string): boolean =>
      others.every((results) => results.every((one) => one.name !== name || one.passed));
    const atRest = this.#hosts === null ? [clusterAtRest] : [clusterAtRest, hostsAtRest];
    const all = [...(first ?? []), ...atRest.map((one) => ({ ...one, passed: true }))];
    // Some checks report their violations directly, not through a group's checkers.
    const reported = this.#violation?.checker;
    return all.map((one) => ({ ...one, passed: one.passed && hasPassed(one.name) && one.name !== reported }));
  }

  schedule(delayMs: number, label: string, callback: () => void): void {
    this.simulation.schedule(delayMs * 1000, label, callback);
  }

  note(line: string): void {
    for (const { trace } of this.#groups) trace.note(this.nowMs, line);
  }

  notifyCheckers(notify: () => void): void {
    notify();
  }

  found(violation: Violation): void {
    this.#recordViolation(violation, firstGroup);
  }

  /**
   * Runs the simulation until virtual time reaches `atMs`, a violation is found, or `when` returns true.
   * `when` is evaluated, and `onSlice` called, only once per 50 ms of virtual time. An error inside the
   * simulation counts as a violation.
   */
  runUntil(atMs: number, when: () => boolean, onSlice: () => void = () => {}): Promise<void> {
    return this.#runTraced(atMs, when, () => {
      this.#sampleHosts();
      onSlice();
    });
  }

  #runTraced(atMs: number, when: () => boolean, onSlice: () => void): Promise<void> {
    const unsubscribe = this.#telemetry?.subscribe();
    return this.#run(atMs, when, onSlice).finally(unsubscribe);
  }

  get #isOver(): boolean {
    return this.#violation !== null || this.nowMs >= this.#endsAtMs;
  }

  async #run(atMs: number, when: () => boolean, onSlice: () => void): Promise<void> {
    // Round up when converting to microseconds, or virtual time could stop just short of `atMs` and never
    // reach it.
    const atUs = Math.ceil(atMs * 1000);
    const isOver = (): boolean => this.#isOver;
    while (!isOver() && this.simulation.nowUs < atUs && !when()) {
      const sliceEndUs = Math.min(atUs, this.simulation.nowUs + SLICE_US);
      try {
        const eventsMax = this.#eventsMax + 1 - this.simulation.events;
        if ((await this.simulation.run({ atUs: sliceEndUs, when: isOver, eventsMax })) === 'events') {
          const message = `livelock: the run did not end within ${this.#eventsMax} events`;
          this.found({ checker: eventsAtMost, message, atMs: this.nowMs });
        }
      } catch (error) {
        if (!(error instanceof SimulationFailed)) throw error;
        this.found({ checker: 'no-failure', message: error.message, atMs: error.atUs / 1000 });
      }
      onSlice();
    }
  }

  /**
   * Runs the end-of-run checks of every Raft group. Returns the violation that they find in the default
   * group, if any; violations in the other groups are recorded instead of returned.
   */
  finish(): Violation | null {
    for (const group of this.otherGroups) group.finish();
    return this.#first.checkers.finish(this.nowMs);
  }

  async checkAtRest(): Promise<void> {
    // The operator gives up on a change that takes too long, and reports it.
    await this.runUntil(Infinity, () => this.otherGroups.every(({ membership }) => !membership.isChanging));
    if (this.#violation === null) await this.#hosts?.checkAtRest((atMs, when) => this.runUntil(atMs, when));
    await this.#checkConnections();
    const { scenario } = this.#first;
    const withinMs = restWithinMs(scenario);
    const groups = this.#groups.map(({ name }) => name);
    const whyNot = (): string | null => whyNotAtRest(scenario, this.cluster, groups);
    await this.runUntil(this.nowMs + withinMs, () => whyNot() === null);
    const why = this.nowMs < this.#endsAtMs ? whyNot() : null;
    if (why === null) return;
    const message = `${withinMs} ms after the last request, ${why}`;
    this.found({ checker: clusterAtRest.name, message, atMs: this.nowMs });
  }

  async checkDirectories(): Promise<void> {
    const runUntil = (atMs: number): Promise<void> => this.runUntil(atMs, () => false);
    const random = this.simulation.random.stream('scrub');
    const message = this.#isOver
      ? null
      : await findUnscrubbed(this.#first.scenario, this.cluster, random, runUntil);
    if (message !== null && !this.#isOver) this.found({ checker: scrubRepairs, message, atMs: this.nowMs });
    const unerased = this.#isOver ? null : await findUnerased(this.#first.scenario, this.cluster, random);
    if (unerased !== null) this.found({ checker: hostsAtRest.name, message: unerased, atMs: this.nowMs });
    if (!this.#isOver) await this.#drills.finish();
  }

  async checkPromptService(): Promise<void> {
    const { calls } = this.#first;
    if (calls === undefined || this.#violation !== null) return;
    const restoreDelays = removeDelays(this.cluster);
    calls.startPromptCalls();
    await this.runUntil(Number.POSITIVE_INFINITY, () => calls.whyNotIdle === null);
    restoreDelays();
  }

  #sampleHosts(): void {
    if (this.#hosts === null) return;
    if (this.#formedAtMs === null && this.#groups.every(({ replicas }) => replicas.leader() !== null))
      this.#formedAtMs = this.nowMs;
    this.#hosts.sample();
  }

  async #checkConnections(): Promise<void> {
    const { tcp } = this.cluster;
    if (tcp === undefined) return;
    const bad = tcp.findBadFrames();
    if (bad !== null) this.found({ checker: framesIntact, message: bad, atMs: this.nowMs });
    const message = await findExcessConnections(tcp, (forMs, when) =>
      this.runUntil(this.nowMs + forMs, when),
    );
    if (message !== null) this.found({ checker: connectionsBounded, message, atMs: this.nowMs });
  }

  get #groups(): readonly CheckedGroup<ObservedReplicas & ServingCluster>[] {
    return [this.#first, ...this.otherGroups.map(({ current }) => current)];
  }

  #group(name: GroupId): CheckedGroup<ObservedReplicas & ServingCluster> {
    return this.otherGroups.find((group) => group.name === name)?.current ?? this.#first;
  }

  #recordViolation(violation: Violation, group: GroupId): void {
    if (this.#violation !== null) return;
    this.#violation = violation;
    this.#foundAtMs = this.nowMs;
    this.#foundIn = group;
    this.#traceAtViolation = this.#group(group).trace.lines();
  }

  #observe(observation: WorldObservation): void {
    this.#first.trace.observe(observation);
    if (this.#violation !== null) return;
    this.#observer?.(observation);
    if (observation.kind === 'replica' && observation.observation.kind === 'state-discarded')
      this.repairedAtMs.push(observation.atMs);
    this.#lateContact.observe(observation);
    this.#upgrades?.observe(observation);
    this.#first.calls?.observe(observation);
    const violation = this.#first.checkers.observe(observation);
    if (violation !== null) this.found(violation);
    if (observation.kind === 'replica') this.#checkForStop(observation.replica, observation.observation);
    // A machine event, such as a crash, affects every group's replica on that machine.
    else for (const group of this.otherGroups) group.observe(observation);
  }

  #otherGroup(at: number): OtherGroup {
    const group = this.otherGroups[at];
    if (group === undefined) throw new RangeError(`there is no additional group ${at}`);
    return group;
  }

  #observeOtherGroup(group: OtherGroup, machine: NodeId, observation: Observation): void {
    group.observe({ atMs: this.nowMs, replica: machine, kind: 'replica', observation });
    if (observation.kind !== 'stopped' || group.membership.explainsStop(machine, observation.error)) return;
    if (observation.error !== null || !this.cluster.machine(machine).hasClosed(group.name))
      this.#checkForStop(machine, observation);
  }

  #checkForStop(machine: NodeId, observation: Observation): void {
    const stop = this.cluster.unexpectedStop(machine, observation);
    if (stop !== null) this.found(stop);
  }
}
