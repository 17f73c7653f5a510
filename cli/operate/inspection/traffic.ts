// Turns the counters of the members into rates. Each request counts only on the member that its caller has used, so the rates add up.
import type { MemberMetrics } from '../../../src/common/admin/member-metrics.ts';
import type { Metrics } from '../../../src/metrics/catalogue.ts';
import { type HistogramValue, histogramDelta, sumOf } from '../../../src/metrics/histogram.ts';
import type { MemberView } from '../cluster/cluster-view.ts';
import { type Failure, failureOf } from '../cluster/failures.ts';
import type { Inspector } from './inspector.ts';

export interface Sample extends MemberMetrics<Metrics> {
  readonly member: string;
  /** Names the process, whose counters begin at zero. */
  readonly boot: string;
}

export interface Samples {
  readonly samples: readonly Sample[];
  /** The members that have a status, but gave no metrics. One of 0.13.0 has the reason `needs-upgrade`. */
  readonly failures: readonly (Failure & { readonly member: string })[];
}

/** The upper bounds of the buckets, in milliseconds. They are null without a request, and at most the last bound, which is 10,000. */
export interface Latency {
  readonly p50Ms: number | null;
  readonly p99Ms: number | null;
}

export interface CallRate {
  readonly kind: 'command' | 'query';
  readonly name: string;
  /** For each outcome, the calls per second, and the calls since the members started. */
  readonly outcomes: Readonly<Record<string, { perSecond: number; total: number }>>;
}

export interface Traffic {
  readonly writesPerSecond: number;
  readonly readsPerSecond: number;
  readonly failuresPerSecond: number;
  readonly writeLatency: Latency;
  readonly readLatency: Latency;
  readonly calls: readonly CallRate[];
}

interface Interval {
  readonly now: Metrics;
  readonly before: Metrics;
  readonly seconds: number;
}

/** Asks each member that has reported its status. */
export async function sampleMetrics(inspector: Inspector, members: readonly MemberView[]): Promise<Samples> {
  const [samples, failures] = [[] as Sample[], [] as Samples['failures'][number][]];
  const ask = async ({ id: member, status }: MemberView): Promise<void> => {
    if (status === null) return;
    try {
      samples.push({
        ...(await inspector.metrics(member)),
        member,
        boot: `${status.incarnation} ${status.boot}`,
      });
    } catch (error) {
      const failure = failureOf(error, 'status');
      if (failure === null) throw error;
      failures.push({ ...failure, member });
    }
  };
  await Promise.all(members.map(ask));
  return { samples, failures };
}

/** A member adds to the rates only if both lists have the same boot of it. The lists may have several groups, with `member` made distinct. */
export function trafficBetween(earlier: readonly Sample[], later: readonly Sample[]): Traffic {
  const intervals = later.map(({ member, boot, timeMs, metrics: now }): Interval => {
    const before = earlier.find((one) => one.member === member && one.boot === boot && one.timeMs < timeMs);
    return { now, before: before?.metrics ?? now, seconds: (timeMs - (before?.timeMs ?? -Infinity)) / 1000 };
  });
  const rateOf = (count: (metrics: Metrics) => number): number =>
    intervals.reduce((sum, { now, before, seconds }) => sum + (count(now) - count(before)) / seconds, 0);
  const latencyOf = (name: 'raft_proposal_latency_seconds' | 'raft_read_latency_seconds'): Latency => {
    const deltas = intervals.map(({ now, before }) => histogramDelta(now[name], before[name]));
    const all = deltas.length === 0 ? undefined : deltas.reduce(sumOf);
    return { p50Ms: quantileMs(all, 0.5), p99Ms: quantileMs(all, 0.99) };
  };
  return {
    writesPerSecond: rateOf((metrics) => metrics.raft_proposals_total),
    readsPerSecond: rateOf((metrics) => metrics.raft_reads_total),
    failuresPerSecond: rateOf((metrics) =>
      [...metrics.raft_proposals_failed_total, ...metrics.raft_reads_failed_total].reduce(
        (sum, { value }) => sum + value,
        0,
      ),
    ),
    writeLatency: latencyOf('raft_proposal_latency_seconds'),
    readLatency: latencyOf('raft_read_latency_seconds'),
    calls: callRates(intervals),
  };
}

function quantileMs(histogram: HistogramValue | undefined, share: number): number | null {
  if (histogram === undefined || histogram.count === 0) return null;
  const { buckets, count } = histogram;
  return 1000 * ((buckets.find((bucket) => bucket.count >= share * count) ?? buckets.at(-1))?.le ?? 0);
}

function callRates(intervals: readonly Interval[]): CallRate[] {
  const calls = new Map<
    string,
    Omit<CallRate, 'outcomes'> & { outcomes: Record<string, CallRate['outcomes'][string]> }
  >();
  for (const { now, before, seconds } of intervals) {
    const earlier = new Map(countsOf(before).map(({ id, outcome, value }) => [`${id} ${outcome}`, value]));
    for (const { id, kind, name, outcome, value } of countsOf(now)) {
      const { outcomes } = calls.getOrInsert(id, { kind, name, outcomes: {} });
      const { perSecond, total } = outcomes[outcome] ?? { perSecond: 0, total: 0 };
      const added = value - (earlier.get(`${id} ${outcome}`) ?? 0);
      outcomes[outcome] = { perSecond: perSecond + added / seconds, total: total + value };
    }
  }
  return [...calls.values()];
}

function countsOf({
  raft_definition_commands_total: commands,
  raft_definition_queries_total: queries,
}: Metrics) {
  const count = (kind: CallRate['kind'], name: string, outcome: string, value: number) => ({
    id: `${kind} ${name}`,
    kind,
    name,
    outcome,
    value,
  });
  return [
    ...commands.map(({ labels, value }) => count('command', labels.command, labels.outcome, value)),
    ...queries.map(({ labels, value }) => count('query', labels.query, labels.outcome, value)),
  ];
}
