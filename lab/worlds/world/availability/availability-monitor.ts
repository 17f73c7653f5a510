import type { BegunStep, FiredStep } from '../../../model/scenario/scenario.ts';
import type { Violation } from '../../checkers/checker.ts';
import { LeadershipBounds } from '../../checkers/liveness/leadership-bounds.ts';
import { findOverloadNotRefused } from '../../checkers/liveness/overload-refused.ts';
import { recoveryAfter, unansweredSince } from '../../checkers/liveness/recovery.ts';
import {
  findUnserved,
  findUnstableLeadership,
  type Interval,
  isQuorumEnough,
  longestWaitMs,
  type ServiceBounds,
  ServiceObligations,
  serviceChecker,
  whyServiceIsNotOwed,
} from '../../checkers/liveness/service-obligations.ts';
import { findUnsettled, settledPeriods, settlingChecker } from '../../checkers/liveness/settling.ts';
import { longestOutage, outages } from '../../workload/availability.ts';
import {
  hasExternalClients,
  isExternal,
  machinesOfClients,
  noticesWithinMs,
} from '../../workload/external-clients.ts';
import type { Operation } from '../../workload/history.ts';
import { endedWithTimeout, TIMEOUT_ADVICE } from '../../workload/plain-clients.ts';
import { excuseOutage, LONG_OUTAGE_MS } from '../results/excused-outages.ts';
import type { ExcusedOutage, Injection } from '../results/run-result.ts';
import type { Driver, GroupUnderTest } from '../stage.ts';
import { allAgree, describeMembers } from './agreement.ts';
import { findHealthyQuorum } from './healthy-quorum.ts';
import { blameLinks, SlowLinks } from './slow-links.ts';

/** When the faults of a run started and ended. These times are the same for all Raft groups in the run. */
export interface FaultTimes {
  /** The times at which a fault started or ended. */
  readonly changedAtMs: readonly number[];
  /** The end of the scenario's fault timeline, when all faults that were still active were healed. */
  readonly untilMs: number;
  readonly nowMs: number;
  /** The longest time in which the group could not commit, if that was measured. */
  readonly stallMs?: number;
}

/** Checks that one Raft group serves its clients, both during faults and after them. */
export class AvailabilityMonitor {
  readonly #group: GroupUnderTest;
  readonly #obligations = new ServiceObligations();
  readonly #slowLinks: SlowLinks;
  readonly #owesService: boolean;
  readonly #bounds: LeadershipBounds;
  readonly #clientMachines: readonly string[];
  #hasClients = true;
  #pausedAtMs = Number.POSITIVE_INFINITY;
  #hasSettledPeriod = false;

  constructor(
    group: GroupUnderTest,
    schedule: (delayMs: number, label: string, callback: () => void) => void,
    begun: () => readonly BegunStep[],
  ) {
    const { scenario, replicas } = group;
    this.#group = group;
    this.#slowLinks = new SlowLinks(scenario, begun);
    this.#owesService = whyServiceIsNotOwed(scenario) === null;
    this.#clientMachines = machinesOfClients(scenario.workload, replicas.machineIds);
    const onViolation = (violation: Violation): void => group.found(violation);
    this.#bounds = new LeadershipBounds({
      leaders: replicas,
      expect: scenario.expect,
      schedule,
      begun,
      onViolation,
    });
  }

  onInject(fired: FiredStep): void {
    this.#bounds.onInject(fired);
  }

  /** Whether the run gave this monitor no occasion to check the named property. */
  hasSkipped(property: string): boolean {
    if (property === serviceChecker) return !this.#slowLinks.obligations.hasApplied;
    return property === settlingChecker ? !this.#hasSettledPeriod : this.#bounds.unchecked.has(property);
  }

  /**
   * Records whether a quorum of healthy, connected members exists at `nowMs`, so that a later check can
   * require that clients were served while one existed. Does nothing if the scenario does not require service
   * during faults.
   */
  sampleQuorum(nowMs: number): void {
    const { replicas, scenario } = this.#group;
    if (!this.#owesService || !this.#hasClients || !isQuorumEnough(scenario, this.#operations)) return;
    const quorum = findHealthyQuorum(replicas, this.#clientMachines);
    this.#obligations.recordQuorum(nowMs, quorum);
    this.#slowLinks.sample(nowMs, quorum, replicas, this.#clientMachines);
  }

  /** Suspends the obligation to serve until the next sample. */
  onClientsPaused(nowMs: number): void {
    this.#pausedAtMs = nowMs;
    this.#endObligations(nowMs);
  }

  /** Ends the obligation to serve. The remaining calls go to chosen replicas, which may be down. */
  onClientsStopped(nowMs: number): void {
    this.#hasClients = false;
    this.#endObligations(nowMs);
  }

  /** Returns null if the group has a leader, and otherwise a message that says it has none. */
  whyNoLeader(): string | null {
    const { replicas, scenario } = this.#group;
    if (replicas.leader() !== null) return this.#askDrivers('whyNotReady');
    // An election takes four disk operations in sequence: the candidate writes and syncs its vote, then each
    // voter does.
    const votesMs = 4 * scenario.disk.latency.fromMs;
    const { fromMs, toMs } = scenario.cluster.electionTimeout;
    return votesMs < fromMs
      ? 'no leader was elected'
      : `no leader was elected (the disks take ${votesMs} ms to persist the votes of an election, but the election timeout is ${fromMs} to ${toMs} ms)`;
  }

  /**
   * Returns null if clients were served again within the scenario's recovery limit (`recoveryWithinMs`).
   * Otherwise returns a message that says which clients were not served. Acknowledgements after the limit do
   * not count, even if the clients are still running.
   *
   * @param sinceMs - When the last fault ended, which is when the limit starts.
   */
  whyNotRecovered(sinceMs: number): string | null {
    const recovery = recoveryAfter(this.#operations, sinceMs);
    const [lost] = this.#unservedClientsSince(sinceMs);
    const { recoveryWithinMs } = this.#group.scenario.expect;
    if (recovery !== null && recovery.durationMs <= recoveryWithinMs && lost === undefined) return null;
    const who = lost === undefined ? 'no operation' : `no operation of external client ${lost}`;
    return `${who} called after the last fault (${sinceMs} ms) was acknowledged`;
  }

  /** Describes a member that has not served its own callers since the load ended, or returns null. */
  whyNotServed(): string | null {
    return this.#askDrivers('whyNotServed');
  }

  /**
   * Returns null if all members have the same log and applied index, and otherwise a description of each
   * member.
   */
  whyNotConverged(): string | null {
    const { replicas } = this.#group;
    const whyBusy = this.#askDrivers('whyStillWriting');
    if (whyBusy !== null) return whyBusy;
    return allAgree(replicas)
      ? this.#askDrivers('whyNotIdle')
      : `the members did not converge: ${describeMembers(replicas)}`;
  }

  /**
   * Reports a `recovery-within` violation, with the message "`what` within `withinMs` ms". `what` says what
   * failed to happen, for example "no leader was elected".
   */
  reportTimeout(what: string, withinMs: number, atMs: number): void {
    const message = `${what} within ${withinMs} ms`;
    this.#group.found(
      blameLinks({ checker: 'recovery-within', message, atMs, withinMs }, this.#group.scenario),
    );
  }

  /**
   * Runs the availability checks that need the complete history of client operations, at the end of the run.
   *
   * @returns The reason why the run is undecided, or null. The caller reports it last, because any violation takes precedence.
   */
  runFinalChecks(injected: FaultTimes): Violation | null {
    const disruptions = this.#group.drivers.flatMap(({ disruptedAtMs = [] }) => disruptedAtMs);
    const changedAtMs = [...injected.changedAtMs, ...disruptions];
    const faultTimes = { ...injected, changedAtMs };
    const violation =
      this.#findUnavailable(faultTimes) ??
      this.#findUnserved(this.#obligations, faultTimes) ??
      this.#findUnsettled(faultTimes) ??
      this.#findOverloadNotRefused(faultTimes);
    if (violation !== null) this.#group.found(violation);
    const overSlowLinks = this.#findUnserved(this.#slowLinks.obligations, faultTimes);
    return overSlowLinks && this.#slowLinks.explain(overSlowLinks);
  }

  /** Whether the clients' timeout decided the longest outage, and not the `stallMs` in which the group could not commit. */
  isOutageTimeout({ nowMs, stallMs }: Pick<FaultTimes, 'nowMs' | 'stallMs'>): boolean {
    const { workload, cluster } = this.#group.scenario;
    const outage = longestOutage(this.#operations, nowMs);
    return (
      outage !== null &&
      stallMs !== undefined &&
      outage.durationMs > stallMs + cluster.heartbeatMs &&
      endedWithTimeout(outage, this.#operations, workload)
    );
  }

  /** Returns the long outages with their excuses. Call it after the final checks have passed. */
  excusedOutages(nowMs: number, injections: readonly Injection[]): ExcusedOutage[] {
    const longMs = Math.min(LONG_OUTAGE_MS, longestWaitMs(this.#serviceBounds));
    return outages(this.#operations, nowMs)
      .map(({ fromMs, toMs }) => ({
        fromMs,
        toMs: fromMs < this.#pausedAtMs ? Math.min(toMs, this.#pausedAtMs) : toMs,
      }))
      .filter(({ fromMs, toMs }) => toMs - fromMs > longMs)
      .map((outage) => excuseOutage(outage, this.#whyExcused(outage), injections));
  }

  #whyExcused(outage: Interval): string {
    const { scenario } = this.#group;
    const always = whyServiceIsNotOwed(scenario);
    if (always !== null) return `no outage is judged, because ${always}`;
    if (this.#slowLinks.obligations.owedMs(outage) > (outage.toMs - outage.fromMs) / 2)
      return `clients may wait ${longestWaitMs(this.#serviceBounds)} ms after each change of the faults`;
    return 'no majority was healthy, and connected by links that were fast, unlimited and lost at most 10%';
  }

  #endObligations(nowMs: number): void {
    this.#obligations.recordQuorum(nowMs, null);
    this.#slowLinks.obligations.recordQuorum(nowMs, null);
  }

  #askDrivers(question: keyof Driver & `why${string}`): string | null {
    return this.#group.drivers.reduce<string | null>((why, driver) => why ?? driver[question] ?? null, null);
  }

  get #operations(): readonly Operation[] {
    return this.#group.clients.history.operations;
  }

  /**
   * Returns the external clients that have not been served since the faults healed. Each reconnects on its
   * own, so one client's recovery does not imply another's.
   */
  #unservedClientsSince(healedAtMs: number): number[] {
    const { workload } = this.#group.scenario;
    if (!hasExternalClients(workload)) return [];
    return unansweredSince(this.#operations, healedAtMs).filter((client) => isExternal(client, workload));
  }

  #findUnavailable(times: FaultTimes): Violation | null {
    const bound = this.#group.scenario.expect.unavailableAtMostMs;
    const outage = longestOutage(this.#operations, times.nowMs);
    if (bound === null || outage === null || outage.durationMs <= bound) return null;
    const message =
      `clients waited ${outage.durationMs} ms with nothing acknowledged, from ${outage.fromMs} ms ` +
      `to ${outage.toMs} ms; at most ${bound} ms were allowed${this.isOutageTimeout(times) ? `, but ${TIMEOUT_ADVICE}` : ''}`;
    return { checker: 'unavailable-at-most', message, atMs: outage.toMs, withinMs: bound };
  }

  get #serviceBounds(): ServiceBounds {
    const { cluster, workload, network } = this.#group.scenario;
    // A lookup that began while a peer was down cannot be cancelled, and delays the connection after the peer is back.
    const lookupMs = network.tcp?.dnsTimeoutMs ?? 0;
    return {
      electionTimeoutMs: cluster.electionTimeout.toMs,
      clientTimeoutMs: workload.timeoutMs,
      noticesWithinMs: (this.#clientMachines.length > 0 ? noticesWithinMs : 0) + lookupMs,
    };
  }

  #findUnserved(obligations: ServiceObligations, { changedAtMs, untilMs }: FaultTimes): Violation | null {
    const { scenario, replicas } = this.#group;
    const bounds = this.#serviceBounds;
    // If the workload makes fewer than one operation per second, do not check how long clients waited for
    // service. They are then idle for longer than they wait, so their waits do not measure an outage.
    const wait =
      scenario.workload.operationsPerSecond < 1
        ? null
        : obligations.longestWait(this.#operations, changedAtMs, untilMs);
    return (
      findUnserved(wait, bounds) ??
      findUnstableLeadership(obligations, replicas.leaderships, changedAtMs, {
        ...bounds,
        noticesWithinMs: 0,
        untilMs,
      })
    );
  }

  #findUnsettled({ changedAtMs, untilMs }: FaultTimes): Violation | null {
    const { scenario, replicas } = this.#group;
    const { expect, cluster } = scenario;
    if (expect.settlesWithinMs === null) return null;
    const faultTimes = {
      changedAtMs,
      leaderships: replicas.leaderships,
      operations: this.#operations,
      untilMs,
    };
    const bounds = { withinMs: expect.settlesWithinMs, unservedAtMostMs: cluster.electionTimeout.toMs };
    this.#hasSettledPeriod = settledPeriods(faultTimes, bounds.withinMs).length > 0;
    return findUnsettled(faultTimes, bounds);
  }

  #findOverloadNotRefused({ nowMs }: FaultTimes): Violation | null {
    const { scenario, clients } = this.#group;
    return scenario.expect.overloadRefused ? findOverloadNotRefused(clients.overloadOperations, nowMs) : null;
  }
}
