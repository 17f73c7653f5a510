import type { NodeId } from '../../../../src/raft/identity.ts';
import { outages } from '../../workload/availability.ts';
import type { Operation } from '../../workload/history.ts';
import type { Violation } from '../checker.ts';
import type { Interval } from './service-obligations.ts';

/**
 * The data from a finished run that is needed to check that, soon after each fault started or ended, the
 * cluster settled on one stable leader.
 */
export interface SettlingEvidence {
  /** The times at which a fault was injected or healed, in any order. */
  readonly changedAtMs: readonly number[];
  /** Every election won during the run, with its time. */
  readonly leaderships: readonly { readonly atMs: number; readonly replica: NodeId; readonly term: number }[];
  readonly operations: readonly Operation[];
  /** The end of the checked period: when the last fault was healed or the clients stopped. */
  readonly untilMs: number;
}

export interface SettlingBounds {
  readonly withinMs: number;
  /**
   * The longest time for which clients may go without any acknowledgement once a stable leader should exist.
   * It is set to the maximum election timeout, because a longer outage means that the leader is being
   * replaced and so was not stable.
   */
  readonly unservedAtMostMs: number;
}

/**
 * Checks that leadership settles during faults. Whatever a fault does to the network, as long as one replica
 * can reach a quorum, one leader must emerge, remain leader and serve clients while the fault lasts. Each
 * period from `withinMs` after a change in the faults until the next change is checked; changes that are
 * closer together are skipped. Bridge, ring and one-way partitions test this property, because a replica that
 * cannot reach the leader may depose it through one that can.
 */
export function findUnsettled(evidence: SettlingEvidence, bounds: SettlingBounds): Violation | null {
  const { leaderships, operations, untilMs } = evidence;
  const { withinMs, unservedAtMostMs } = bounds;
  const gaps = outages(operations, untilMs);
  for (const { atMs, fromMs, toMs } of settledPeriods(evidence, withinMs)) {
    const late = leaderships.find((one) => one.atMs > fromMs && one.atMs < toMs);
    const since = `${ms(atMs)} ms, when a fault last started or ended`;
    if (late !== undefined) {
      const message =
        `${late.replica} became leader in term ${late.term} at ${ms(late.atMs)} ms, ` +
        `later than ${withinMs} ms after ${since}: leadership did not settle`;
      return { checker: settlingChecker, message, atMs: late.atMs, withinMs };
    }
    const unserved = gaps.find((gap) => overlapMs(gap, fromMs, toMs) > unservedAtMostMs);
    if (unserved !== undefined) {
      const message =
        `clients waited from ${ms(unserved.fromMs)} ms to ${ms(unserved.toMs)} ms with nothing acknowledged, ` +
        `later than ${withinMs} ms after ${since}; at most ${unservedAtMostMs} ms were allowed`;
      return { checker: settlingChecker, message, atMs: unserved.toMs, withinMs: unservedAtMostMs };
    }
  }
  return null;
}

/** Returns the periods in which leadership must have settled, each with the time of the change before it. */
export function settledPeriods(
  { changedAtMs, untilMs }: Pick<SettlingEvidence, 'changedAtMs' | 'untilMs'>,
  withinMs: number,
): (Interval & { readonly atMs: number })[] {
  const changes = [...changedAtMs, untilMs].sort((a, b) => a - b);
  return changes
    .map((atMs, position) => ({ atMs, fromMs: atMs + withinMs, toMs: changes[position + 1] ?? untilMs }))
    .filter(({ fromMs, toMs }) => fromMs < toMs);
}

export const settlingChecker = 'settles-within';

function overlapMs(gap: Interval, fromMs: number, toMs: number): number {
  return Math.min(gap.toMs, toMs) - Math.max(gap.fromMs, fromMs);
}

function ms(moment: number): number {
  return Math.round(moment * 1000) / 1000;
}
