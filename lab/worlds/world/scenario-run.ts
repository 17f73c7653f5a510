import { failsWrites, fillsDisk } from '../../model/scenario/fault-traits.ts';
import { notesOnLoss, notesOnMildFaults, notesOnSettings } from '../../model/scenario/network-notes.ts';
import type { Scenario } from '../../model/scenario/scenario.ts';
import type { Violation, WorldObservation } from '../checkers/checker.ts';
import type { CheckerResult } from '../checkers/checker-set.ts';
import { DamageRepaired } from '../checkers/durability/damage-repaired.ts';
import { LowDiskSpace } from '../checkers/liveness/low-disk-space.ts';
import { SnapshotResumed } from '../checkers/liveness/snapshot-resumed.ts';
import { StorageReopened } from '../checkers/liveness/storage-reopened.ts';
import { findVacuousRun, type MissedFault } from '../checkers/liveness/vacuous-run.ts';
import { longestOutage } from '../workload/availability.ts';
import type { Operation, OperationCounts } from '../workload/history.ts';
import { latenciesOf } from '../workload/latencies.ts';
import { achievedRate } from '../workload/plain-clients.ts';
import { AvailabilityMonitor } from './availability/availability-monitor.ts';
import { eventsAtMost, expectationsOf, staleRead } from './expectations.ts';
import { blameDrift } from './results/blame-drift.ts';
import { CommitStalls } from './results/commit-stalls.ts';
import { type Injection, originOf, type RunResult, verdictOf } from './results/run-result.ts';
import { notesOnDisks } from './results/saturated-disks.ts';
import type { GroupUnderTest, Stage, StageHooks } from './stage.ts';
import { Timeline } from './timeline.ts';

/** Options for observing and stopping a scenario while it runs. */
export interface PlayOptions {
  /**
   * Called periodically with the elapsed time (virtual in the simulator, otherwise real) and the number of
   * client operations so far.
   */
  readonly onProgress?:
    | ((progress: { readonly virtualMs: number; readonly operations: number }) => void)
    | undefined;
  /** Aborts the run, which then rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
  /**
   * When this signal is aborted, the faults and the client load end early. The run up to that point is still
   * checked.
   */
  readonly endEarly?: AbortSignal | undefined;
  /** Called with each event that is observed in a replica or on its machine. */
  readonly observe?: ((observation: WorldObservation) => void) | undefined;
  /** Called once at the start with the array of client operations. The array grows while the run lasts. */
  readonly onOperations?: ((operations: readonly Operation[]) => void) | undefined;
  /** Called when a fault has been injected, and again when it ends. */
  readonly onInjection?: ((injection: Injection) => void) | undefined;
  /**
   * Called for each fault that found no trigger or no target. If it is set, such faults make the run inconclusive only
   * if all faults missed.
   */
  readonly onMissedFault?: ((message: string) => void) | undefined;
}

export type Outcome = Omit<RunResult, 'seed' | 'digest' | 'events' | 'virtualMs' | 'wallMs' | 'trace'>;

const FIRST_LEADER_TIMEOUT_MS = 30_000;
const SAMPLE_INTERVAL_MS = 50;
/**
 * At the end of a run, the time to wait for the last client operations to finish, in addition to their
 * timeout.
 */
const DRAIN_GRACE_MS = 50;

/**
 * In a run with several Raft groups, the interval between the writes that test whether each group after the
 * first has recovered from the faults.
 */
const PROBE_INTERVAL_MS = 1_000;

/** Runs one scenario once, in the simulator or on real processes, and checks the result. */
export class ScenarioRun<AnyStage extends Stage> {
  readonly stage: AnyStage;
  readonly #scenario: Scenario;
  readonly #options: PlayOptions;
  readonly #timeline: Timeline;
  readonly #groups: readonly GroupUnderTest[];
  /** One availability monitor for each group. */
  readonly #monitors: readonly AvailabilityMonitor[];
  /**
   * If the scenario is meant to demonstrate a stale read, the description of that read once it has been
   * found. Null otherwise.
   */
  #shown: string | null = null;
  /** The scenario's faults that were never injected, or that had no effect because their target was down. */
  readonly #missed: MissedFault[] = [];
  /** When the clients started. */
  #loadBeganAt = 0;
  /** The end of the scenario's fault timeline, when all faults that were still active were healed. */
  #loadEndedAt = 0;
  readonly #stalls = new CommitStalls();
  /** Whether the run has reached the end of its final checks. */
  #isComplete = false;

  constructor(scenario: Scenario, options: PlayOptions, makeStage: (hooks: StageHooks) => AnyStage) {
    this.#scenario = scenario;
    this.#options = options;
    const storageReopened = new StorageReopened();
    const lowDiskSpace = new LowDiskSpace(scenario.cluster.reserveBytes);
    const stage = makeStage({
      observe: (observation) => {
        this.#timeline.observe(observation);
        options.observe?.(observation);
      },
      faultTimes: () => this.#faultChangeTimes(),
      measure: (observation) => this.#stalls.observe(observation),
      checkers: [
        ...(scenario.expect.storageReopened ? [storageReopened] : []),
        ...(scenario.expect.stepsAside ? [lowDiskSpace] : []),
        ...(scenario.expect.snapshotResumed ? [new SnapshotResumed()] : []),
        ...(scenario.expect.damageRepaired ? [new DamageRepaired()] : []),
      ],
    });
    this.stage = stage;
    options.onOperations?.(stage.clients.history.operations);
    const { cluster } = stage;
    const schedule: Stage['schedule'] = (...when) => stage.schedule(...when);
    const first: GroupUnderTest = {
      scenario,
      replicas: cluster,
      clients: stage.clients,
      drivers: stage.drivers,
      found: (violation) => stage.found(violation),
    };
    this.#groups = [first, ...stage.otherGroups];
    this.#monitors = this.#groups.map(
      (group) => new AvailabilityMonitor(group, schedule, () => this.#timeline.begun),
    );
    this.#timeline = new Timeline({
      world: cluster,
      random: stage.timelineRandom,
      recoveryWithinMs: scenario.expect.recoveryWithinMs,
      nowMs: () => stage.nowMs,
      schedule,
      burst: (writes) => {
        const leader = cluster.leader();
        if (leader !== null) stage.clients.burst(writes, leader);
      },
      onInject: (fired) => {
        stage.note(`the fault on line ${fired.step.line} is injected into ${fired.on.join(', ')}`);
        for (const monitor of this.#monitors) monitor.onInject(fired);
        const { fault } = fired.step;
        stage.notifyCheckers(() => {
          if (failsWrites(fault)) storageReopened.onInject(fired.on);
          if (fillsDisk(fault)) lowDiskSpace.onInject(fired.on);
        });
      },
      onInjection: (injection) => {
        const [hasQuorum, atMs] = [cluster.leaderHasQuorum, stage.nowMs];
        stage.notifyCheckers(() => this.#stalls.onFaultsChanged(hasQuorum, atMs));
        options.onInjection?.(injection);
      },
      onMissed: (step, why, withinMs) => {
        const message = `the fault on line ${step.line} ${why}`;
        this.#missed.push({ message, atMs: stage.nowMs, withinMs });
        options.onMissedFault?.(message);
      },
    });
  }

  get #nowMs(): number {
    return this.stage.nowMs;
  }

  /**
   * Runs the scenario. A failure inside the simulation is recorded as a violation, and does not reject the
   * promise.
   */
  async play(): Promise<void> {
    const { cluster } = this.stage;
    const { durationMs, timeline, expect, workload } = this.#scenario;
    const within = expect.recoveryWithinMs;
    cluster.start();
    if (!(await this.#waitForAllGroups((one) => one.whyNoLeader(), FIRST_LEADER_TIMEOUT_MS, 0))) return;
    const base = this.#nowMs;
    this.#loadBeganAt = base;
    for (const { clients } of this.#groups) clients.start();
    for (const { drivers } of this.#groups) for (const driver of drivers) driver.start?.();
    this.#timeline.start(timeline);
    const endsEarly = (): boolean => this.#options.endEarly?.aborted === true;
    await this.#runUntil(base + durationMs, endsEarly);
    // Wait for the remaining faults to end. A fault that had to wait for a leader starts late, so it can
    // outlast the scenario's duration.
    await this.#runUntil(this.#nowMs + durationMs, () => endsEarly() || this.#timeline.done);
    await this.#whileFaultsStay();
    this.#loadEndedAt = this.#nowMs;
    this.#timeline.healAll();
    const { heal } = this.stage;
    if (heal !== undefined) await this.#whileSampling(heal);
    const healedAt = heal === undefined ? (this.#timeline.lastHealedAtMs ?? base) : this.#nowMs;
    const askedAt = this.#nowMs;
    for (const { drivers } of this.#groups) for (const driver of drivers) driver.onHealed?.();
    this.#probeOtherGroups(within);
    if (!(await this.#waitForAllGroups((one) => one.whyNotRecovered(healedAt), within, healedAt))) return;
    // The members must serve their own callers while the clients still load the leader. They are first asked once
    // the features have completed their work, which can be long after the last fault and the planned load.
    if (!(await this.#waitForAllGroups((one) => one.whyNotServed(), within, askedAt))) return;
    let drained = false;
    void Promise.all(this.#groups.map(({ clients }) => clients.stop())).then(() => {
      drained = true;
    });
    await this.#runUntil(this.#nowMs + workload.timeoutMs + DRAIN_GRACE_MS, () => drained);
    for (const monitor of this.#monitors) monitor.onClientsStopped(this.#nowMs);
    if (await this.#waitForAllGroups((one) => one.whyNotConverged(), within, this.#nowMs))
      await this.#runFinalChecks();
  }

  /** The regular clients pause meanwhile, so the gaps between their operations are no outage. */
  async #whileFaultsStay(): Promise<void> {
    if (this.#scenario.expect.majorityServesWithinMs === undefined) return;
    for (const monitor of this.#monitors) monitor.onClientsPaused(this.#nowMs);
    await this.stage.whileFaultsStay?.();
  }

  /** Keeps track of the healthy quorum while `task` runs the cluster by itself, and may restart or block replicas. */
  async #whileSampling(task: () => Promise<void>): Promise<void> {
    let isRunning = true;
    const sample = (): void => {
      if (!isRunning) return;
      for (const monitor of this.#monitors) monitor.sampleQuorum(this.#nowMs);
      this.stage.schedule(SAMPLE_INTERVAL_MS, 'the quorum is sampled', sample);
    };
    sample();
    await task();
    isRunning = false;
  }

  /**
   * Sends periodic writes to every Raft group after the first, once the faults have healed. Some groups have
   * so little load that they would otherwise not show their recovery within the time limit.
   */
  #probeOtherGroups(forMs: number): void {
    for (const group of this.stage.otherGroups) {
      // A group that is recreated gets new clients and replicas, so they are looked up for each write.
      const probe = (): void =>
        group.clients.burst(1, group.replicas.leader() ?? group.replicas.machineIds[0] ?? '');
      for (let atMs = 0; atMs < forMs; atMs += PROBE_INTERVAL_MS) {
        this.stage.schedule(atMs, 'a group is asked', probe);
      }
    }
  }

  /**
   * Runs the scenario until `whyNot` returns null for every Raft group, meaning that the awaited condition
   * holds, and returns true. If the time limit passes first, reports the first message from `whyNot` as a
   * violation, and returns false.
   */
  async #waitForAllGroups(
    whyNot: (monitor: AvailabilityMonitor) => string | null,
    withinMs: number,
    sinceMs: number,
  ): Promise<boolean> {
    await this.#runUntil(sinceMs + withinMs, () => this.#monitors.every((one) => whyNot(one) === null));
    for (const monitor of this.#monitors) {
      const why = whyNot(monitor);
      if (why === null) continue;
      monitor.reportTimeout(why, withinMs, this.#nowMs);
      return false;
    }
    return true;
  }

  /** Runs the end-of-run checks, which need the complete history of the run. */
  async #runFinalChecks(): Promise<void> {
    const stage = this.stage;
    if (stage.violation !== null) return;
    const endedAtMs = this.#nowMs;
    stage.notifyCheckers(() => this.#stalls.stop(endedAtMs));
    await stage.finishFeatures?.();
    if (stage.violation !== null) return;
    const found = this.#checkStaleRead(await stage.finish());
    if (found !== null) stage.found(found);
    const evidence = {
      changedAtMs: this.#faultChangeTimes(),
      untilMs: this.#loadEndedAt,
      nowMs: this.#nowMs,
    };
    const stallMs = this.#stalls.longestMs(endedAtMs);
    const doubts = this.#monitors.map((one, at) =>
      one.runFinalChecks(at === 0 ? { ...evidence, stallMs } : evidence),
    );
    const doubt = doubts.find((one) => one !== null) ?? this.#findVacuousRun();
    await stage.checkIdleCluster?.();
    this.#isComplete = stage.violation === null;
    if (doubt !== null) stage.found(doubt);
  }

  /**
   * Post-processes the run's violation. A stale lease read is attributed to injected clock drift if that
   * exceeded the configured bound. If the scenario expects a stale read, finding one is not a violation, and
   * finding none is.
   */
  #checkStaleRead(found: Violation | null): Violation | null {
    const { expect, workload } = this.#scenario;
    const isStale =
      found?.checker === 'linearizability' && found.undecided !== true && workload.reads === 'lease';
    const stale =
      found === null || !isStale ? found : blameDrift(found, this.#scenario, this.#timeline.injections);
    if (!expect.staleRead) return stale;
    if (stale !== null && isStale) {
      this.#shown = stale.message;
      return null;
    }
    return stale ?? { checker: staleRead, message: 'no read was stale', atMs: this.#nowMs };
  }

  #findVacuousRun(): Violation | null {
    // A run that the caller ended early is not expected to have injected every fault.
    if (this.#options.endEarly?.aborted === true) return null;
    const isExcused =
      this.#options.onMissedFault !== undefined && this.#missed.length < this.#scenario.timeline.length;
    return findVacuousRun({
      operations: this.stage.clients.history.operations,
      fromMs: this.#loadBeganAt,
      toMs: this.#loadEndedAt,
      missed: isExcused ? [] : this.#missed,
    });
  }

  /** Returns the times at which a fault started or ended. */
  #faultChangeTimes(): number[] {
    const { injections, withoutEffect } = this.#timeline;
    const started = [...injections, ...withoutEffect].sort((a, b) => a.atMs - b.atMs);
    const injected = started.flatMap(({ atMs, healedAtMs }) =>
      healedAtMs === null ? [atMs] : [atMs, healedAtMs],
    );
    return [...injected, ...(this.stage.repairedAtMs ?? [])];
  }

  async #runUntil(atMs: number, when: () => boolean): Promise<void> {
    const { history } = this.stage.clients;
    await this.stage.runUntil(atMs, when, () => {
      for (const monitor of this.#monitors) monitor.sampleQuorum(this.#nowMs);
      this.#options.signal?.throwIfAborted();
      this.#options.onProgress?.({ virtualMs: this.#nowMs, operations: history.operations.length });
    });
  }

  /** Returns the verdicts on the properties that have no `Checker`. */
  #judgeExpectations(): CheckerResult[] {
    const { features, examined, violation } = this.stage;
    // A property that depends on a fault was tested only if that fault took effect.
    const tested = expectationsOf({ ...this.#scenario, timeline: this.#timeline.effectiveSteps }, []);
    const isChecked = (name: string): boolean =>
      this.#isComplete &&
      (examined?.has(name) === true ||
        (name !== eventsAtMost &&
          tested.some((one) => one.name === name) &&
          this.#monitors.some((monitor) => !monitor.hasSkipped(name))));
    return expectationsOf(this.#scenario, features).map((one) => ({
      ...one,
      passed: violation?.checker === one.name ? false : isChecked(one.name) || null,
    }));
  }

  /** The figures of the first group's outages and rate. */
  get #availability(): Pick<Outcome, Extract<keyof Outcome, `longest${string}`> | 'excusedOutages' | 'rate'> {
    const { clients, violation } = this.stage;
    const { operations } = clients.history;
    const { workload, durationMs } = this.#scenario;
    const monitor = this.#monitors[0] as AvailabilityMonitor;
    const nowMs = this.#nowMs;
    const stallMs = this.#stalls.longestMs(nowMs);
    const excused = violation === null ? monitor.excusedOutages(nowMs, this.#timeline.injections) : [];
    const load = {
      fromMs: this.#loadBeganAt,
      toMs: Math.min(this.#loadBeganAt + durationMs, this.#loadEndedAt),
    };
    return {
      longestCommitStallMs: stallMs,
      longestUnavailableMs: longestOutage(operations, nowMs)?.durationMs ?? 0,
      ...(monitor.isOutageTimeout({ nowMs, stallMs }) && { longestUnavailableIsTimeout: true }),
      ...(excused.length > 0 && { excusedOutages: excused }),
      ...(load.toMs > load.fromMs && {
        rate: { planned: workload.operationsPerSecond, achieved: achievedRate(operations, workload, load) },
      }),
    };
  }

  /** The part of the run's result that is common to simulated and real-process runs. */
  get outcome(): Outcome {
    const { cluster, violation } = this.stage;
    const results = [...this.stage.results, ...this.#judgeExpectations()];
    const histories = this.#groups.map((group) => group.clients.history);
    const counts = histories.map((history) => history.counts());
    const sum = (ended: keyof OperationCounts): number =>
      counts.reduce((total, group) => total + group[ended], 0);
    // The violation of an inconclusive run names only the first fault that missed.
    const missed = this.#missed.length > 1 ? this.#missed.map(({ message }) => message) : [];
    const { begun } = this.#timeline;
    const operations = histories.flatMap((history) => history.operations);
    const simulatorNotes = (): string[] => [
      ...notesOnLoss(this.#scenario, begun),
      ...notesOnDisks(this.#scenario, begun, operations),
    ];
    const notes = [
      ...notesOnSettings(this.#scenario),
      ...notesOnMildFaults(this.#scenario, begun),
      ...(cluster.hasRealTcp ? [] : simulatorNotes()),
      ...new Set(missed),
    ];
    return {
      ...originOf(this.#scenario),
      verdict: verdictOf(violation),
      injections: this.#timeline.injections,
      withoutEffect: this.#timeline.withoutEffect,
      leaders: cluster.leaderships,
      operations: {
        attempted: sum('attempted'),
        acknowledged: sum('acknowledged'),
        failed: sum('failed'),
        unknown: sum('unknown') + sum('running'),
      },
      latencies: latenciesOf(operations),
      ...this.#availability,
      checkers: results.flatMap(({ passed, ...one }) => (passed === null ? [] : [{ ...one, passed }])),
      notChecked: results.filter(({ passed }) => passed === null).map(({ name }) => name),
      violation,
      shown: this.#shown,
      ...(notes.length > 0 && { notes }),
    };
  }
}
