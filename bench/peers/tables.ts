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
  type SystemResults,
} from './results.ts';

export function formatTables({
  date,
  release,
  commit,
  machine,
  stealPercent,
  plan,
  systems,
}: Results): string {
  const steal = stealPercent === null ? '' : `, with ${stealPercent.toFixed(1)}% steal time`;
  const spread = ({ median, min, max }: Spread): string =>
    `${formatMs(median)} (${formatMs(min)} to ${formatMs(max)})`;
  return [
    `Measured on ${date} at commit \`${commit}\` of ${release}, on ${machine}${steal}.`,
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

/** Returns the cells of this benchmark's rows in the README's table. Their first cells name the loads. */
export function headlineRows({ release, systems }: Results): string[][] {
  const rowOf = (
    load: string,
    ids: readonly SystemId[],
    figureOf: (system: SystemResults) => string,
  ): string[] => {
    const [own, peer] = ids.map((id) => systems.find((system) => system.id === id));
    return [
      load,
      own === undefined ? 'Not measured' : figureOf(own),
      peer === undefined ? 'Not measured' : `${peer.name.replace(/,.*/, '')}, ${figureOf(peer)}`,
      `[${release}](bench/README.md#comparison-with-other-systems)`,
    ];
  };
  const writes = (callers: number) => (system: SystemResults) =>
    `${formatNumber(system.closed[callers]?.perSecond ?? Number.NaN)}/s`;
  return [
    rowOf('Writes to a counter, one caller', ['kontiki', 'c-raft'], writes(1)),
    rowOf('Writes to a counter, 256 callers', ['kontiki', 'c-raft'], writes(256)),
    rowOf(
      'Median time without writes after `kill -9` of the leader',
      ['kontiki-client', 'etcd'],
      ({ outages }) => formatMs(outages?.failoverMs.median ?? Number.NaN),
    ),
  ];
}

function table(heads: readonly string[], body: readonly (readonly string[])[]): string {
  const rows = [['', ...heads], ...body];
  const widths = ['', ...heads].map((_, at) => Math.max(...rows.map((cells) => cells[at]?.length ?? 0)));
  const lines = rows.map(
    (cells) => `| ${widths.map((width, at) => (cells[at] ?? '').padEnd(width)).join(' | ')} |`,
  );
  return lines.toSpliced(1, 0, `|${widths.map((width) => '-'.repeat(width + 2)).join('|')}|`).join('\n');
}
