import type { NodeId } from '../../../../src/raft/identity.ts';
import { slowestApplyMs } from '../../../model/scenario/member-settings.ts';
import type { Scenario } from '../../../model/scenario/scenario.ts';
import { outages } from '../../workload/availability.ts';
import type { Operation } from '../../workload/history.ts';
import type { Violation } from '../checker.ts';

/** The timeouts that determine how long clients may have to wait while a quorum is able to serve them. */
export interface ServiceBounds {
  /** The maximum election timeout. */
  readonly electionTimeoutMs: number;
  /** The time after which a client gives up on a replica and tries another one. */
  readonly clientTimeoutMs: number;
  /**
   * The longest time that a process may need to detect that a machine has lost power or is back. It is added to the time
   * that clients are allowed to wait for a response. Default: 0.
   */
  readonly noticesWithinMs?: number;
}

export interface Interval {
  readonly fromMs: number;
  readonly toMs: number;
}

export const serviceChecker = 'serves-while-it-can';

/**
 * Returns the longest time that clients may wait for a response while a healthy quorum exists. In random runs
 * without violations, clients almost never waited longer than one client timeout (after which they leave an
 * unresponsive replica) plus one maximum election timeout, or twice that when the quorum needed every
 * remaining replica. The limit is three times that sum, plus the time that clients need to detect that a
 * machine has lost power.
 */
export function longestWaitMs({
  clientTimeoutMs,
  electionTimeoutMs,
  noticesWithinMs = 0,
}: ServiceBounds): number {
  return 3 * (clientTimeoutMs + electionTimeoutMs) + noticesWithinMs;
}

/**
 * Returns null if a scenario can be expected to serve clients whenever it has a quorum, and otherwise the reason why it
 * cannot. Apart from faults, its disks and state machines must be fast enough for the workload. No responses may be
 * dropped, because a client whose response is lost appears unserved. The entry cache must be enabled, because without it
 * a leader whose disk hangs cannot bring its successor up to date (docs/internals/decisions/0009).
 */
export function whyServiceIsNotOwed({ cluster, disk, workload }: Scenario): string | null {
  if (workload.service?.alone === true)
    return "a service's clients also wait for its deploys and its write lock";
  if (workload.lostAnswersPerMille > 0) return '`workload.lost-answers` makes served clients wait';
  if (cluster.limits.cacheBytes === 0) return '`cluster.limits.cache` is 0';
  if (disk.latency.toMs * 10 > cluster.electionTimeout.fromMs)
    return '`disk.latency` exceeds a tenth of the shortest election timeout';
  if (slowestApplyMs(cluster) * workload.operationsPerSecond > 500)
    return 'applying the workload takes more than half of the time';
  return null;
}

/**
 * Returns whether a quorum is enough to serve clients. A new cluster whose state machine starts above version 1,
 * or has timers, needs all of its members until it has activated that and accepted a command (docs/reference/state-machines.md#versions).
 */
export function isQuorumEnough({ cluster }: Scenario, operations: readonly Operation[]): boolean {
  return (
    ((cluster.hooks?.firstVersion ?? 1) === 1 && cluster.hooks?.refusedTimersPerMille === undefined) ||
    operations.some(({ call, outcome }) => call.kind !== 'read' && outcome?.kind === 'ok')
  );
}

/**
 * Tracks the periods in which a cluster is required to serve clients: whenever a quorum is healthy and
 * connected, even during faults (paper 5.6). After each change in the active faults, the cluster gets a grace
 * period. This class does not measure the quality of service, and ignores periods in which a quorum is slow.
 */
export class ServiceObligations {
  readonly #intervals: Interval[] = [];
  #quorum: string | null = null;
  #sinceMs = 0;

  /**
   * Records which quorum is healthy and connected from `atMs` on, and is therefore required to serve clients.
   *
   * @param quorum - A description of that quorum, which changes when the active faults do. Null if there is
   *   no such quorum.
   */
  recordQuorum(atMs: number, quorum: string | null): void {
    if (quorum === this.#quorum) return;
    this.#endInterval(atMs);
    this.#quorum = quorum;
    this.#sinceMs = atMs;
  }

  /** Whether a quorum has been required to serve at any time. */
  get hasApplied(): boolean {
    return this.#intervals.length > 0 || this.#quorum !== null;
  }

  /** Returns for how much of an interval a quorum was required to serve. Call it after `longestWait`. */
  owedMs({ fromMs, toMs }: Interval): number {
    const overlaps = this.#intervals.map((one) => Math.min(one.toMs, toMs) - Math.max(one.fromMs, fromMs));
    return overlaps.reduce((sum, overlapMs) => sum + Math.max(0, overlapMs), 0);
  }

  /**
   * Returns the longest interval in which clients waited with nothing acknowledged, although a healthy quorum
   * existed and no fault started or ended. Returns null if there is no such interval.
   */
  longestWait(
    operations: readonly Operation[],
    changedAtMs: readonly number[],
    untilMs: number,
  ): Interval | null {
    let longest: Interval | null = null;
    const stable = this.#stableIntervals(changedAtMs, untilMs);
    for (const outage of outages(operations, untilMs)) {
      for (const { fromMs, toMs } of stable) {
        const wait = { fromMs: Math.max(outage.fromMs, fromMs), toMs: Math.min(outage.toMs, toMs) };
        if (lengthOf(wait) > lengthOf(longest)) longest = wait;
      }
    }
    return longest;
  }

  /**
   * Finds two successive elections that both happened while a healthy quorum existed, more than `afterMs`
   * after a fault last started or ended. Returns null if there are none. A single late election is allowed,
   * because the previous leader may have been unable to continue.
   */
  findRepeatedElections<Leadership extends { readonly atMs: number }>(
    leaderships: readonly Leadership[],
    changedAtMs: readonly number[],
    { afterMs, untilMs }: { readonly afterMs: number; readonly untilMs: number },
  ): readonly [Leadership, Leadership] | null {
    for (const { fromMs, toMs } of this.#stableIntervals(changedAtMs, untilMs)) {
      const [first, second] = leaderships.filter(({ atMs }) => atMs > fromMs + afterMs && atMs < toMs);
      if (first !== undefined && second !== undefined) return [first, second];
    }
    return null;
  }

  /** Returns the intervals in which a quorum was able to serve and no fault started or ended. */
  #stableIntervals(changedAtMs: readonly number[], untilMs: number): Interval[] {
    this.#endInterval(untilMs);
    this.#quorum = null;
    const changes = changedAtMs.toSorted((a, b) => a - b);
    return this.#intervals.flatMap(({ fromMs, toMs }) => {
      const moments = [fromMs, ...changes.filter((atMs) => atMs > fromMs && atMs < toMs), toMs];
      return moments.slice(1).map((to, at) => ({ fromMs: moments[at] ?? to, toMs: to }));
    });
  }

  #endInterval(atMs: number): void {
    if (this.#quorum !== null && atMs > this.#sinceMs) {
      this.#intervals.push({ fromMs: this.#sinceMs, toMs: atMs });
    }
  }
}

const lengthOf = (interval: Interval | null): number =>
  interval === null ? 0 : interval.toMs - interval.fromMs;

export function findUnstableLeadership(
  obligations: ServiceObligations,
  leaderships: readonly { readonly atMs: number; readonly replica: NodeId; readonly term: number }[],
  changedAtMs: readonly number[],
  { untilMs, ...bounds }: ServiceBounds & { readonly untilMs: number },
): Violation | null {
  const afterMs = longestWaitMs(bounds);
  const found = obligations.findRepeatedElections(leaderships, changedAtMs, { afterMs, untilMs });
  if (found === null) return null;
  const [first, { replica, term, atMs }] = found;
  const message =
    `${first.replica} became leader in term ${first.term}, and then ${replica} in term ${term}, although a quorum was healthy and connected and ` +
    `the faults had not changed for ${afterMs} ms: leadership does not settle`;
  return { checker: serviceChecker, message, atMs, withinMs: afterMs };
}

export function findUnserved(wait: Interval | null, bounds: ServiceBounds): Violation | null {
  const boundMs = longestWaitMs(bounds);
  if (wait === null || wait.toMs - wait.fromMs <= boundMs) return null;
  const message =
    `clients waited from ${Math.round(wait.fromMs)} ms to ${Math.round(wait.toMs)} ms with nothing acknowledged, although a quorum ` +
    `was healthy and connected and the faults did not change; at most ${boundMs} ms were allowed`;
  return { checker: serviceChecker, message, atMs: wait.toMs, withinMs: boundMs };
}
