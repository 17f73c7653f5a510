// Formats the results of `peers` as Markdown, for the terminal and for the documentation.
import {
  CALLERS,
  formatCallers,
  formatMs,
  formatNumber,
  RATES,
  type Results,
  type Spread,
  type SystemId,
} from './results.ts';

export function formatTables({ date, commit, machine, stealPercent, plan, systems }: Results): string {
  const steal = stealPercent === null ? '' : `, with ${stealPercent.toFixed(1)}% steal time`;
  const spread = ({ median, min, max }: Spread): string =>
    `${formatMs(median)} (${formatMs(min)} to ${formatMs(max)})`;
  return [
    `Measured on ${date} at commit \`${commit}\`, on ${machine}${steal}.`,
    `**Throughput** in writes/s: the median of ${plan.rounds} rounds of ${plan.closedSeconds} s, and their range.`,
    table(
      CALLERS.map(formatCallers),
      systems.map(({ name, closed }) => [
        name,
        ...Object.values(closed).map(
          ({ perSecond, perSecondMin, perSecondMax }) =>
            `${formatNumber(perSecond)} (${formatNumber(perSecondMin)} to ${formatNumber(perSecondMax)})`,
        ),
      ]),
    ),
    `**Latency at a fixed offered rate**, p50 / p99: the medians of ${plan.rounds} rounds of ${plan.openSeconds} s.`,
    table(
      RATES.map((rate) => `${formatNumber(rate)} writes/s`),
      systems.map(({ name, open }) => [
        name,
        ...RATES.map((rate) => open[rate]).map((medians) =>
          medians === undefined ? 'rate too high' : `${formatMs(medians.p50Ms)} / ${formatMs(medians.p99Ms)}`,
        ),
      ]),
    ),
    `**Time without writes**: the median and the range of ${plan.rounds * plan.kills} kills, and of ${plan.rounds} new clusters.`,
    table(
      ['after `kill -9` of the leader', 'until the first write of a new cluster'],
      systems.flatMap(({ name, outages }) =>
        outages === undefined ? [] : [[name, spread(outages.failoverMs), spread(outages.firstWriteMs)]],
      ),
    ),
  ].join('\n\n');
}

/** Returns the headline figures, as a Markdown list. Its wording does not depend on which system is ahead. */
export function formatHeadline({ machine, systems }: Results): string {
  const find = (id: SystemId) => systems.find((system) => system.id === id);
  const writes = (id: SystemId, callers: number): string =>
    formatNumber(find(id)?.closed[callers]?.perSecond ?? Number.NaN);
  const failover = (id: SystemId): string => formatMs(find(id)?.outages?.failoverMs.median ?? Number.NaN);
  const nameOf = (id: SystemId): string => find(id)?.name.replace(/,.*/, '') ?? '';
  const beside = (id: SystemId, sentence: string): string =>
    find(id) === undefined ? '' : `\n  ${sentence}`;
  return [
    `- With a hand-written counter and no snapshots, three replicas on one machine with ${machine.replace(/ \(.*/, '')}\n  commit ${writes('kontiki', 1)} durable writes/s for one caller, and ${writes('kontiki', 256)} for 256 callers.` +
      beside('c-raft', `${nameOf('c-raft')} commits ${writes('c-raft', 1)} and ${writes('c-raft', 256)}.`),
    `- A client's writes resume ${failover('kontiki-client')} after \`kill -9\` of the leader (median).` +
      beside('etcd', `With ${nameOf('etcd')} they resume after ${failover('etcd')}.`),
  ].join('\n');
}

function table(heads: readonly string[], body: readonly (readonly string[])[]): string {
  const rows = [['', ...heads], ...body];
  const widths = ['', ...heads].map((_, at) => Math.max(...rows.map((cells) => cells[at]?.length ?? 0)));
  const lines = rows.map(
    (cells) => `| ${widths.map((width, at) => (cells[at] ?? '').padEnd(width)).join(' | ')} |`,
  );
  return lines.toSpliced(1, 0, `|${widths.map((width) => '-'.repeat(width + 2)).join('|')}|`).join('\n');
}
