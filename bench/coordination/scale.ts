// Measures the same operations on a small and on a large store, in two clusters that take turns.
import type { ChildProcess } from 'node:child_process';
import { join } from 'node:path';
import { row } from '../support/table.ts';
import { ask, CoordinationProcesses, measure } from './cluster.ts';
import type { Load } from './loads.ts';

const VALUE_BYTES = 100;
const CALLERS = 64;

interface Dimension {
  readonly sizes: readonly [small: number, large: number];
  readonly loads: readonly {
    readonly label: string;
    readonly operation: Load['operation'];
    readonly rounds: number;
  }[];
}

const DIMENSIONS = {
  keys: {
    sizes: [100_000, 1_000_000],
    loads: [
      { label: 'gets', operation: 'get', rounds: 3 },
      // The puts run for longer, so that their cost includes the rare snapshots of the large store.
      { label: 'puts', operation: 'put', rounds: 12 },
    ],
  },
  leases: {
    sizes: [1000, 10_000],
    loads: [
      { label: 'renewals', operation: 'renew', rounds: 3 },
      { label: 'grant, put and revoke', operation: 'lease', rounds: 3 },
    ],
  },
} as const satisfies Record<string, Dimension>;

interface Side {
  readonly cluster: CoordinationProcesses;
  readonly user: ChildProcess;
}

/** Prints the throughput, and the replicas' CPU time per operation, at both sizes of one dimension. */
export async function benchScale(
  directory: string,
  name: keyof typeof DIMENSIONS,
  isShort: boolean,
): Promise<void> {
  const { loads, sizes: fullSizes }: Dimension = DIMENSIONS[name];
  const sizes = fullSizes.map((size) => (isShort && name === 'keys' ? size / 10 : size));
  console.log(
    `\nCoordination with more ${name}, ${CALLERS} callers; CPU time is per operation, of all three replicas`,
  );
  row('', ...sizes.flatMap((size) => [size.toLocaleString('en'), 'CPU', 'snapshots']), 'CPU ratio');
  await CoordinationProcesses.run(join(directory, `few-${name}`), (small) =>
    CoordinationProcesses.run(join(directory, `many-${name}`), async (large) => {
      const sides: Side[] = [];
      for (const cluster of [small, large]) {
        const user = await cluster.startUser();
        await ask(user, {
          kind: 'populate',
          keys: 0,
          leases: 0,
          valueBytes: VALUE_BYTES,
          [name]: sizes[sides.length],
        });
        sides.push({ cluster, user });
      }
      for (const { label, operation, rounds } of loads)
        await compare(label, sides, operation, isShort ? 1 : rounds);
    }),
  );
}

async function compare(
  label: string,
  sides: readonly Side[],
  operation: Load['operation'],
  rounds: number,
): Promise<void> {
  const load = { operation, callers: CALLERS, seconds: 1 };
  for (const { user } of sides) await measure(user, load);
  const totals = [];
  for (const side of sides) totals.push({ ...side, before: await usageOf(side), calls: 0, perSecond: 0 });
  for (let round = 0; round < rounds; round += 1) {
    for (const total of totals) {
      const { calls, perSecond } = await measure(total.user, load);
      total.calls += calls;
      total.perSecond += perSecond / rounds;
    }
  }
  const columns: string[] = [];
  const costs: number[] = [];
  for (const { before, calls, perSecond, ...side } of totals) {
    const after = await usageOf(side);
    const costUs = (after.cpuUs - before.cpuUs) / calls;
    costs.push(costUs);
    columns.push(
      `${Math.round(perSecond).toLocaleString('en')}/s`,
      `${costUs.toFixed(1)} µs`,
      String(after.snapshots - before.snapshots),
    );
  }
  const [small = Number.NaN, large = Number.NaN] = costs;
  row(label, ...columns, (large / small).toFixed(2));
}

/** Adds up the replicas' CPU time and snapshots. */
async function usageOf({ cluster }: Side): Promise<{ cpuUs: number; snapshots: number }> {
  const all = await cluster.usage();
  const sum = (field: 'cpuUs' | 'snapshots'): number => all.reduce((total, usage) => total + usage[field], 0);
  return { cpuUs: sum('cpuUs'), snapshots: sum('snapshots') };
}
