import type { Random } from '../../../../src/platform/random.ts';
import type { GroupId } from '../../../../src/raft/identity.ts';
import type { Scenario } from '../../../model/scenario/scenario.ts';
import type { Checker, Violation, WorldObservation } from '../../checkers/checker.ts';
import type { CheckerResult } from '../../checkers/checker-set.ts';
import { clusterAtRest, restWithinMs } from '../../checkers/liveness/cluster-at-rest.ts';
import { healAll } from '../../faults/active-fault.ts';
import { Bursts } from '../../workload/bursts.ts';
import type { KvClients } from '../../workload/kv-clients.ts';
import { eventsAtMost } from '../expectations.ts';
import type { Driver, Stage, StageHooks } from '../stage.ts';
import { CheckedGroup, type KvCluster } from './checked-group.ts';
import { SimulatedCluster } from './cluster.ts';
import { Simulation, SimulationFailed } from './engine/simulation.ts';
import type { AdditionalGroup, Extension, SimulatedFeature, SimulatedRun } from './extension.ts';
import { LateContact } from './late-contact.ts';
import { firstGroup } from './program.ts';
import { whyNotAtRest } from './rest-checks.ts';

export interface CheckedClusterOptions extends Pick<StageHooks, 'measure' | 'faultTimes'> {
  /** The scenario whose cluster and clients are set up. This class does not inject the scenario's faults. */
  readonly scenario: Scenario;
  readonly seed: number;
  /** The features that the scenario may use. Default: none. */
  readonly features?: readonly SimulatedFeature[];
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
  readonly examined = new Set<string>([eventsAtMost]);
  readonly simulation: Simulation;
  readonly cluster: KvCluster;
  readonly features: readonly SimulatedFeature[];
  readonly #extensions: readonly Extension[];
  readonly otherGroups: readonly AdditionalGroup[];
  readonly heal: (() => Promise<void>) | undefined;
  readonly #first: CheckedGroup;
  readonly #lateContact: LateContact;
  readonly #observer: ((observation: WorldObservation) => void) | null;
  readonly #measure: StageHooks['measure'];
  readonly #endsAtMs: number;
  readonly #eventsMax: number;
  #violation: Violation | null = null;
  #wasAtRest = false;
  #foundAtMs: number | null = null;
  #foundIn: GroupId = firstGroup;
  #traceAtViolation: readonly string[] = [];

  constructor({
    scenario,
    seed,
    features = [],
    checkers = [],
    endsAtMs,
    observe,
    measure,
    faultTimes = () => [],
  }: CheckedClusterOptions) {
    this.#observer = observe ?? null;
    this.#measure = measure;
    this.#endsAtMs = endsAtMs ?? Number.POSITIVE_INFINITY;
    this.#eventsMax = scenario.expect.eventsAtMost ?? Number.POSITIVE_INFINITY;
    const simulation = new Simulation({ seed });
    this.simulation = simulation;
    const cluster: KvCluster = new SimulatedCluster({
      simulation,
      scenario,
      stateMachine: (machine, process) => this.#first.newStateMachine(machine, process),
      observe: (observation) => this.#observe(observation),
      found: (violation) => this.found(violation),
    });
    this.cluster = cluster;
    this.#lateContact = new LateContact({
      hasCommitted: () => cluster.hasCommitted,
      schedule: (...when) => this.schedule(...when),
      restart: (replica) => {
        cluster.crash(replica, { power: false });
        cluster.restart(replica);
      },
    });
    const bursts = (workload: string): Bursts =>
      new Bursts(
        scenario.workload.bursts,
        simulation.random.stream(`bursts of ${workload}`),
        () => this.nowMs,
      );
    const newGroup: SimulatedRun['newGroup'] = (name, ofGroup, replicas) =>
      new CheckedGroup({
        simulation,
        cluster,
        name,
        scenario: ofGroup,
        replicas,
        bursts: bursts(`the clients of ${name}`),
        checkers: name === firstGroup ? checkers : [],
        createDrivers: (group) => this.#extensions.flatMap((one) => one.drive?.(group) ?? []),
        found: (violation) => this.#recordViolation(violation, name),
      });
    const run: SimulatedRun = {
      scenario,
      simulation,
      cluster,
      group: (name) => this.#group(name),
      newGroup,
      faultTimes,
      bursts,
      examined: this.examined,
      report: (checker, message) => this.#report(checker, message),
      runUntil: (atMs, when) => this.runUntil(atMs, when),
      runUnsampled: (atMs, when) => this.#runWithExtensions(atMs, when, () => {}),
      isOver: () => this.#isOver,
    };
    this.features = features;
    this.#extensions = features.flatMap((feature) => feature.simulate?.(run) ?? []);
    cluster.extensions.push(...this.#extensions);
    this.heal = this.#extensions.some(({ heal }) => heal) ? () => this.#runHooks('heal') : undefined;
    this.#first = newGroup(firstGroup, scenario, cluster);
    this.otherGroups = this.#extensions.flatMap((one) => one.createGroups?.() ?? []);
  }

  get clients(): KvClients {
    return this.#first.clients;
  }

  get drivers(): readonly Driver[] {
    return this.#first.drivers;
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
    const [first = [], ...others] = this.#groups.map(({ scenarioCheckers }) => scenarioCheckers.results());
    const all = [...first, { ...clusterAtRest, passed: this.#wasAtRest || null }];
    return all.map((one) => {
      const verdicts = [one, ...others.flat().filter(({ name }) => name === one.name)].map(
        ({ passed }) => passed,
      );
      // Some checks report their violations directly, not through a group's checkers.
      const hasFailed = verdicts.includes(false) || one.name === this.#violation?.checker;
      return { ...one, passed: hasFailed ? false : verdicts.includes(true) || null };
    });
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
    return this.#runWithExtensions(atMs, when, () => {
      for (const one of this.#extensions) one.sample?.();
      onSlice();
    });
  }

  #runWithExtensions(atMs: number, when: () => boolean, onSlice: () => void): Promise<void> {
    const stop = healAll(this.#extensions.flatMap((one) => one.whileRunning?.() ?? []));
    return this.#run(atMs, when, onSlice).finally(stop);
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
          this.#report(eventsAtMost, `livelock: the run did not end within ${this.#eventsMax} events`);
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

  whileFaultsStay(): Promise<void> {
    return this.#runHooks('whileFaultsStay');
  }

  finishFeatures(): Promise<void> {
    return this.#runHooks('finish');
  }

  async checkIdleCluster(): Promise<void> {
    await this.#runHooks('checkAtRest');
    if (this.cluster.subject === undefined) await this.#checkAtRest();
    await this.#runHooks('checkService');
    await this.#runHooks('checkDirectories');
  }

  dispose(): void {
    for (const extension of this.#extensions) extension.dispose?.();
  }

  async #runHooks(
    hook: 'whileFaultsStay' | 'heal' | 'finish' | 'checkAtRest' | 'checkService' | 'checkDirectories',
  ): Promise<void> {
    for (const extension of this.#extensions) if (!this.#isOver) await extension[hook]?.();
  }

  async #checkAtRest(): Promise<void> {
    const { scenario } = this.#first;
    const withinMs = restWithinMs(scenario);
    const whyNot = (): string | null => whyNotAtRest(scenario, this.cluster, this.#groups);
    const wait = (): Promise<void> => this.runUntil(this.nowMs + withinMs, () => whyNot() === null);
    const configurationBefore = this.cluster.configuration?.id;
    await wait();
    // Queued membership changes can outlast the load, and a leader keeps dialling a removed member for a while.
    if (this.cluster.configuration?.id !== configurationBefore) await wait();
    const why = this.nowMs < this.#endsAtMs ? whyNot() : null;
    this.#wasAtRest = !this.#isOver;
    this.#report(clusterAtRest.name, why && `${withinMs} ms after the last request, ${why}`);
  }

  get #groups(): readonly CheckedGroup[] {
    return [this.#first, ...this.otherGroups.map(({ current }) => current)];
  }

  #group(name: GroupId): CheckedGroup {
    return this.#groups.find((group) => group.name === name) ?? this.#first;
  }

  #report(checker: string, message: string | null): void {
    if (message !== null) this.found({ checker, message, atMs: this.nowMs });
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
    this.#measure?.(observation);
    if (observation.kind === 'replica' && observation.observation.kind === 'state-discarded')
      this.repairedAtMs.push(observation.atMs);
    this.#lateContact.observe(observation);
    for (const one of this.#extensions) one.observe?.(observation);
    this.#first.check(observation);
    if (observation.kind === 'replica') this.cluster.checkStop(observation.replica, observation.observation);
    // A machine event, such as a crash, affects every group's replica on that machine.
    else for (const group of this.otherGroups) group.observe(observation);
  }
}
