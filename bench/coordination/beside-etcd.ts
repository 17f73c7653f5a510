// Measures Kontiki and etcd alternately, because the speed of a shared machine can drift by a third within a minute.
import type { ChildProcess } from 'node:child_process';
import { join } from 'node:path';
import { bestConnections, type Etcd, startEtcd } from '../etcd.ts';
import { type Figures, formatFigures, medianOf } from '../support/figures.ts';
import { median } from '../support/percentile.ts';
import { row } from '../support/table.ts';
import { ask, CoordinationProcesses, measure } from './cluster.ts';
import { CLIENTS, type Load } from './loads.ts';

interface Comparison extends Omit<Load, 'seconds'> {
  readonly label: string;
  /** The name of the same load in etcd.go. */
  readonly inEtcd: string;
  /** The numbers of connections to try for etcd, which then uses the best. */
  readonly connections: readonly number[];
}

const COMPARISONS: readonly Comparison[] = [
  { label: 'puts, 64 callers', operation: 'put', inEtcd: 'propose', callers: 64, connections: [1, 4, 16] },
  {
    label: 'gets, 64 callers',
    operation: 'get',
    inEtcd: 'linearizable',
    callers: 64,
    connections: [1, 4, 16],
  },
  { label: 'lock, 8 contenders', operation: 'lock', inEtcd: 'lock', callers: 8, connections: [1, 8] },
  {
    label: '1,000 watchers',
    operation: 'watch',
    inEtcd: 'watch',
    callers: 1000,
    connections: [1, 4, CLIENTS],
  },
];

export const COMPARED_PARTS: readonly string[] = COMPARISONS.map(({ operation }) => operation);

/** Runs those of `parts` that compare Kontiki with etcd. */
export async function benchBesideEtcd(
  directory: string,
  parts: readonly string[],
  isShort: boolean,
): Promise<void> {
  const rounds = isShort ? 1 : 5;
  console.log(
    `\nCoordination from a client process, 10,000 keys of 256 bytes, ${isShort ? 'one round' : `medians of ${rounds} rounds`}`,
  );
  const etcd = await startEtcd(join(directory, 'etcd'));
  try {
    await CoordinationProcesses.run(join(directory, 'kontiki'), async (cluster) => {
      const user = await cluster.startUser();
      await ask(user, { kind: 'populate', keys: 10_000, valueBytes: 256, leases: 0 });
      row(
        '',
        'Kontiki',
        'p99',
        ...(etcd === null ? [] : ['etcd', 'p99', 'connections', 'ratio', 'p99 ratio']),
      );
      for (const comparison of COMPARISONS) {
        if (parts.includes(comparison.operation)) await compare(comparison, user, etcd, rounds);
      }
    });
  } finally {
    await etcd?.close();
  }
}

async function compare(
  comparison: Comparison,
  user: ChildProcess,
  etcd: Etcd | null,
  count: number,
): Promise<void> {
  const { label, operation, inEtcd, callers } = comparison;
  // The puts come first, and warm up the code that all parts share.
  await measure(user, { operation, callers, seconds: operation === 'put' ? 2 * count : Math.min(count, 2) });
  const trial = { operation: inEtcd, callers, seconds: Math.min(count / 2, 1) };
  const connections = etcd === null ? 0 : await bestConnections(etcd, trial, comparison.connections);
  const rounds: [Figures, ...Figures[]][] = [];
  while (rounds.length < count) {
    const ours = await measure(user, { operation, callers, seconds: 1 });
    rounds.push(etcd === null ? [ours] : [ours, await etcd.run(inEtcd, callers, 1, connections)]);
  }
  const ratio = (figure: keyof Figures): string =>
    median(rounds.map(([ours, theirs]) => ours[figure] / (theirs?.[figure] ?? Number.NaN))).toFixed(2);
  const ofEtcd = [
    ...formatFigures(medianOf(rounds, 1)),
    String(connections),
    ratio('perSecond'),
    ratio('p99Ms'),
  ];
  row(label, ...formatFigures(medianOf(rounds, 0)), ...(etcd === null ? [] : ofEtcd));
}
