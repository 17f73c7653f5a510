import type { NodeId } from '../../../../src/raft/identity.ts';
import { formatDuration } from '../../../../src/tooling/durations.ts';
import { idsUpTo } from '../../../model/scenario/checks/membership-checks.ts';
import { baselineOf, baselinesOf } from '../../../model/scenario/link-settings.ts';
import type { BegunStep, Scenario, TimelineStep } from '../../../model/scenario/scenario.ts';
import type { Violation } from '../../checkers/checker.ts';
import { ServiceObligations } from '../../checkers/liveness/service-obligations.ts';
import {
  type ClusterHealth,
  describeQuorum,
  findHealthyMembers,
  LATENCIES_PER_TIMEOUT,
} from './healthy-quorum.ts';

interface SlowLink {
  readonly one: NodeId;
  readonly other: NodeId;
  readonly latencyMs: number;
}

/** An advised election timeout is a multiple of this. */
const ADVICE_STEP_MS = 50;
/** The frames that a heartbeat and one operation cause on a link, in bytes. */
const HEARTBEAT_BYTES = 100;
const OPERATION_BYTES = 160;

/**
 * Tracks when a cluster would owe service if its permanently slow links counted as connected.
 *
 * A link that is too slow for the election timeout counts as cut, which rightly excuses an outage during a fault. If the
 * link is always that slow, it is the network on which the cluster is meant to run, and an outage shows that the timeout
 * does not fit. That is no bug of the replicas, but it is not a pass either.
 */
export class SlowLinks {
  readonly obligations = new ServiceObligations();
  readonly #scenario: Scenario;
  readonly #begun: () => readonly BegunStep[];
  /** The permanent latencies that are too high for the election timeout, lowest first. */
  readonly #latenciesMs: readonly number[];
  /** The slowest link that the quorum needed, at each change. */
  readonly #needed: (SlowLink & { readonly atMs: number })[] = [];

  constructor(scenario: Scenario, begun: () => readonly BegunStep[]) {
    const { timeline, cluster } = scenario;
    this.#scenario = scenario;
    this.#begun = begun;
    this.#latenciesMs = [
      ...new Set([
        ...baselinesOf(scenario).map(({ latency }) => latency.toMs),
        ...timeline.flatMap((step) => permanentLatencyMs(step) ?? []),
      ]),
    ]
      .filter((latencyMs) => latencyMs * LATENCIES_PER_TIMEOUT > cluster.electionTimeout.fromMs)
      .sort((a, b) => a - b);
  }

  /** Records the quorum that needs no slow link, or else the one whose slowest link is the fastest. */
  sample(
    atMs: number,
    quorum: string | null,
    cluster: ClusterHealth,
    clientMachines: readonly NodeId[],
  ): void {
    this.obligations.recordQuorum(atMs, quorum ?? this.#findQuorum(atMs, cluster, clientMachines));
  }

  /** Turns a violation of `obligations` into the reason why the run is undecided. */
  explain(violation: Violation): Violation | null {
    const link = this.#needed.findLast(({ atMs }) => atMs <= violation.atMs);
    if (link === undefined) return null;
    const { one, other, latencyMs } = link;
    const message =
      `the run is inconclusive: the link between ${one} and ${other} always takes up to ${latencyMs} ms each way, which is too slow for ` +
      `an election timeout from ${this.#scenario.cluster.electionTimeout.fromMs} ms. If that link counts as connected, ${violation.message}. ` +
      `Set \`cluster.election-timeout\` to ${advisedTimeout(latencyMs)} or more`;
    return { ...violation, message, undecided: true };
  }

  #findQuorum(atMs: number, cluster: ClusterHealth, clientMachines: readonly NodeId[]): string | null {
    if (this.#latenciesMs.length === 0 || cluster.leaderAppliesSlowly) return null;
    const steps = this.#begun().filter(({ step }) => permanentLatencyMs(step) !== null);
    const linkOf = (one: NodeId, other: NodeId): SlowLink => ({
      one,
      other,
      latencyMs: Math.max(this.#latencyMs(steps, one, other), this.#latencyMs(steps, other, one)),
    });
    for (const limitMs of this.#latenciesMs) {
      const areConnected = (one: NodeId, other: NodeId): boolean =>
        cluster.areConnected(one, other, Math.min(limitMs, linkOf(one, other).latencyMs));
      const found = findHealthyMembers(cluster, { clientMachines, areConnected });
      if (found === null) continue;
      const ids = found.quorum.map(({ id }) => id);
      const [slowest] = [...ids, ...clientMachines]
        .flatMap((one) => ids.filter((other) => other !== one).map((other) => linkOf(one, other)))
        .filter(({ one, other }) => areConnected(one, other) && !cluster.areConnected(one, other))
        .sort((a, b) => b.latencyMs - a.latencyMs);
      const last = this.#needed.at(-1);
      if (slowest && (last?.one !== slowest.one || last.other !== slowest.other))
        this.#needed.push({ ...slowest, atMs });
      return describeQuorum(found);
    }
    return null;
  }

  /** If steps overlap on a link, the latest wins. */
  #latencyMs(permanent: readonly BegunStep[], from: NodeId, to: NodeId): number {
    const last = permanent.findLast(({ links }) =>
      links.some((link) => link.from === from && link.to === to),
    );
    return (
      (last && permanentLatencyMs(last.step)) ?? baselineOf(this.#scenario.network, { from, to }).latency.toMs
    );
  }
}

/**
 * Makes a missed start or recovery undecided if a link is too narrow for the workload, is slow, or loses every message.
 * Both deadlines need all members, and assume a healed network, but a baseline never heals. Without `links`,
 * the parser refuses a baseline that is too slow.
 */
export function blameLinks(violation: Violation, scenario: Scenario): Violation {
  if (violation.checker !== 'recovery-within') return violation;
  const { network, cluster } = scenario;
  const ids = idsUpTo(cluster.replicas + cluster.spares);
  const links = ids.flatMap((from) =>
    ids.filter((to) => to !== from).map((to) => ({ from, to, ...baselineOf(network, { from, to }) })),
  );
  const undecided = (why: string): Violation => ({
    ...violation,
    message: `the run is inconclusive: ${why}. With that link, ${violation.message}`,
    undecided: true,
  });
  const neededBytes = neededBytesPerSecond(scenario);
  const narrow = links.find(({ bytesPerSecond }) => (bytesPerSecond ?? neededBytes) < neededBytes);
  if (narrow !== undefined)
    return undecided(
      `the link from ${narrow.from} to ${narrow.to} carries only ${narrow.bytesPerSecond} bytes a second, and the heartbeats and the workload need about ${neededBytes}`,
    );
  if (network.links === undefined) return violation;
  const cut = links.find(({ lossPerMille }) => lossPerMille === 1000);
  if (cut !== undefined)
    return undecided(
      `the link from ${cut.from} to ${cut.to} loses every message, even while the cluster is created, so move that loss into the \`timeline\``,
    );
  const [slowest] = links.sort((a, b) => b.latency.toMs - a.latency.toMs);
  if (slowest === undefined || slowest.latency.toMs * LATENCIES_PER_TIMEOUT <= cluster.electionTimeout.fromMs)
    return violation;
  const { from, to, latency } = slowest;
  return undecided(
    `the link from ${from} to ${to} always takes up to ${latency.toMs} ms, which needs an election timeout of ${advisedTimeout(latency.toMs)} or more`,
  );
}

/** Estimates the traffic from a leader to one follower. A wider link does not excuse a follower that stays behind. */
function neededBytesPerSecond({ cluster, workload }: Scenario): number {
  const heartbeats = (HEARTBEAT_BYTES * 1000) / cluster.heartbeatMs;
  const operations = workload.operationsPerSecond * (OPERATION_BYTES + (workload.valueBytes ?? 0));
  return Math.ceil((cluster.groups ?? 1) * (heartbeats + operations));
}

/** Returns the shortest round election timeout with which a link of this latency counts as connected. */
function advisedTimeout(latencyMs: number): string {
  const fromMs = Math.ceil((latencyMs * LATENCIES_PER_TIMEOUT) / ADVICE_STEP_MS) * ADVICE_STEP_MS;
  return `${formatDuration(fromMs)}..${formatDuration(2 * fromMs)}`;
}

/** Returns the longest latency that the step sets for the whole run, or null if it sets none. */
function permanentLatencyMs({ atMs, forMs, when, fault }: TimelineStep): number | null {
  const isPermanent = atMs === 0 && forMs === null && when === undefined;
  return isPermanent && fault.kind === 'network' ? (fault.latency?.toMs ?? null) : null;
}
