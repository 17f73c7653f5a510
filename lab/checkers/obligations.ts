import type { NodeId } from '../../src/raft/identity.ts';
import type { Scenario } from '../scenario/scenario.ts';
import { outages } from '../workload/availability.ts';
import type { Operation } from '../workload/history.ts';
import type { Violation } from './checker.ts';

/** The timeouts that determine how long clients may have to wait while a quorum is able to serve them. */
export interface ServiceBounds {
  /** The maximum election timeout. */
  readonly electionTimeoutMs: number;
  /** The time after which a client gives up on a replica and tries another one. */
  readonly clientTimeoutMs: number;
  /** The time that all clients may need to detect that a machine has lost power. Default: 0. */
  readonly noticesWithinMs?: number;
}

interface Stretch {
  readonly fromMs: number;
  readonly toMs: number;
}

export const serves = 'serves-while-it-can';

/**
 * Returns the longest acceptable wait. In random runs without violations, clients almost never waited longer
 * than one client timeout (after which they leave an unresponsive replica) plus one maximum election timeout,
 * or twice that when the quorum needed every remaining replica. The limit is three times that sum, plus the
 * time to detect power loss.
 */
function longestWaitMs({ clientTimeoutMs, electionTimeoutMs, noticesWithinMs = 0 }: ServiceBounds): number {
  return 3 * (clientTimeoutMs + electionTimeoutMs) + noticesWithinMs;
}

/**
 * Returns whether a scenario can be expected to serve clients whenever it has a quorum. Apart from faults,
 * its disks and state machines must be fast enough for the workload. No responses may be dropped, because a
 * client whose response is lost appears unserved. The entry cache must be enabled, because without it a
 * leader whose disk hangs cannot bring its successor up to date (docs/decisions/0009).
 */
export function owesService({ cluster, disk, workload }: Scenario): boolean {
  const applyMs = cluster.applyLatency?.toMs ?? 0;
  return (
    workload.lostAnswersPerMille === 0 &&
    cluster.limits.cacheBytes > 0 &&
    disk.latency.toMs * 10 <= cluster.electionTimeout.fromMs &&
    applyMs * workload.operationsPerSecond <= 500
  );
}

/**
 * Tracks the periods in which a cluster is required to serve clients: whenever a quorum is healthy and
 * connected, even during faults (paper 5.6). After each change in the active faults, the cluster gets a grace
 * period. This class does not measure the quality of service, and ignores periods in which a quorum is slow.
 */
export class Obligations {
  readonly #stretches: Stretch[] = [];
  #picture: string | null = null;
  #sinceMs = 0;

  /**
   * Records which quorum is able to serve from `atMs` on.
   *
   * @param quorum - A description of that quorum, which changes when the active faults do. Null if no quorum
   *   is able to serve.
   */
  note(atMs: number, quorum: string | null): void {
    if (quorum === this.#picture) return;
    this.#end(atMs);
    this.#picture = quorum;
    this.#sinceMs = atMs;
  }

  /**
   * Returns the longest time that clients waited within a period in which service was required and no fault
   * started or ended. Returns null if they never waited in such a period.
   */
  longestWait(
    operations: readonly Operation[],
    changedAtMs: readonly number[],
    untilMs: number,
  ): Stretch | null {
    let longest: Stretch | null = null;
    const owed = this.#owed(changedAtMs, untilMs);
    for (const outage of outages(operations, untilMs)) {
      for (const { fromMs, toMs } of owed) {
        const wait = { fromMs: Math.max(outage.fromMs, fromMs), toMs: Math.min(outage.toMs, toMs) };
        if (lengthOf(wait) > lengthOf(longest)) longest = wait;
      }
    }
    return longest;
  }

  /**
   * Finds two successive elections that both happened more than `afterMs` after the last change in the
   * faults. Returns null if leadership always settled. A single late election is allowed, because the
   * previous leader may have been unable to continue.
   */
  restless<Leadership extends { readonly atMs: number }>(
    leaderships: readonly Leadership[],
    changedAtMs: readonly number[],
    { afterMs, untilMs }: { readonly afterMs: number; readonly untilMs: number },
  ): readonly [Leadership, Leadership] | null {
    for (const { fromMs, toMs } of this.#owed(changedAtMs, untilMs)) {
      const [first, second] = leaderships.filter(({ atMs }) => atMs > fromMs + afterMs && atMs < toMs);
      if (first !== undefined && second !== undefined) return [first, second];
    }
    return null;
  }

  /** Returns the intervals in which a quorum was able to serve and no fault started or ended. */
  #owed(changedAtMs: readonly number[], untilMs: number): Stretch[] {
    this.#end(untilMs);
    this.#picture = null;
    const changes = changedAtMs.toSorted((a, b) => a - b);
    return this.#stretches.flatMap(({ fromMs, toMs }) => {
      const moments = [fromMs, ...changes.filter((atMs) => atMs > fromMs && atMs < toMs), toMs];
      return moments.slice(1).map((to, at) => ({ fromMs: moments[at] ?? to, toMs: to }));
    });
  }

  #end(atMs: number): void {
    if (this.#picture !== null && atMs > this.#sinceMs) {
      this.#stretches.push({ fromMs: this.#sinceMs, toMs: atMs });
    }
  }
}

const lengthOf = (stretch: Stretch | null): number => (stretch === null ? 0 : stretch.toMs - stretch.fromMs);

export function findRestless(
  obligations: Obligations,
  leaderships: readonly { readonly atMs: number; readonly replica: NodeId; readonly term: number }[],
  changedAtMs: readonly number[],
  { untilMs, ...bounds }: ServiceBounds & { readonly untilMs: number },
): Violation | null {
  const afterMs = longestWaitMs(bounds);
  const found = obligations.restless(leaderships, changedAtMs, { afterMs, untilMs });
  if (found === null) return null;
  const [first, { replica, term, atMs }] = found;
  const sentence =
    `${first.replica} became leader in term ${first.term}, and then ${replica} in term ${term}, although a quorum was healthy and connected and ` +
    `the faults had not changed for ${afterMs} ms: leadership does not settle`;
  return { checker: serves, sentence, atMs, withinMs: afterMs };
}

export function findUnserved(
  wait: { readonly fromMs: number; readonly toMs: number } | null,
  bounds: ServiceBounds,
): Violation | null {
  const boundMs = longestWaitMs(bounds);
  if (wait === null || wait.toMs - wait.fromMs <= boundMs) return null;
  const sentence =
    `clients waited from ${Math.round(wait.fromMs)} ms to ${Math.round(wait.toMs)} ms with nothing acknowledged, although a quorum ` +
    `was healthy and connected and the faults did not change; at most ${boundMs} ms were allowed`;
  return { checker: serves, sentence, atMs: wait.toMs, withinMs: boundMs };
}
