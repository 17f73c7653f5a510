// Measures what watched queries cost their caller, their replica and the writers beside them.
import { resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { measureCalls } from './support/load.ts';
import { median } from './support/percentile.ts';
import { row } from './support/table.ts';
import { Audience } from './watches/audience.ts';
import { Cluster, type Desk } from './watches/cluster.ts';
import { SLOW_QUERY_MS } from './watches/theatre.ts';

const CROWD = 10_000;
const CALLERS = 64;
const SECONDS = 2;
const CHANGES = 100;
/** These rounds are not counted, because V8 is still compiling the hot code. */
const WARM_ROUNDS = 3;
const thisBuild = fileURLToPath(new URL('../..', import.meta.url));

type Measure = () => Promise<number>;

/**
 * Runs the `watches` benchmark.
 *
 * @param other - A built checkout, whose writes are measured too.
 */
export async function benchWatches(other: string | undefined, rounds: number): Promise<void> {
  console.log(`\nWatches of one client on three processes: medians of ${rounds} rounds`);
  row('', 'first', 'second', 'times');
  await withCluster(thisBuild, async (cluster) => {
    const compare = (name: string, first: Measure, second: Measure): Promise<void> =>
      printInTurn(name, rounds, first, second);
    const { desk } = cluster;
    await sell(desk, 1000, () => 'Ada');
    await compare(
      'ms for 1 and 200 viewers',
      () => changeMs(cluster, 1),
      () => changeMs(cluster, 200),
    );
    await compare(
      'leader µs, 10,000 idle',
      () => writeUs(cluster),
      () => beside(openCrowd(desk.ticketsOf, true), () => writeUs(cluster)),
    );
    await compare(
      `writes/s, watch of ${SLOW_QUERY_MS} ms`,
      () => writesPerSecond(desk),
      () =>
        beside(
          Audience.open(1, (_, options) => desk.slow.watch(undefined, options)),
          () => writesPerSecond(desk),
        ),
    );
  });
  if (other !== undefined)
    await withCluster(resolve(other), (theirs) =>
      withCluster(thisBuild, (ours) =>
        printInTurn(
          'leader µs, other and this',
          rounds,
          () => writeUs(theirs),
          () => writeUs(ours),
        ),
      ),
    );
  console.log('\nThe longest turn with 10,000 viewers, without garbage collection');
  row('', 'client', 'replica');
  for (const areDistinct of [false, true])
    await withCluster(thisBuild, (cluster) => printTurns(cluster, areDistinct));
}

async function withCluster(build: string, work: (cluster: Cluster) => Promise<void>): Promise<void> {
  const cluster = await Cluster.open(build);
  try {
    await sell(cluster.desk, CROWD, (number) => `guest ${number}`);
    await work(cluster);
  } finally {
    await cluster.close();
  }
}

async function sell(desk: Desk, count: number, guestOf: (number: number) => string): Promise<void> {
  const tickets = Array.from({ length: count }, (_, at) => {
    const guest = guestOf(at + 1);
    return { seat: `${guest} ${at}`, guest, price: 0 };
  });
  while (tickets.length > 0) await desk.sell(tickets.splice(0, 200), { timeoutMs: 30_000 });
}

async function printInTurn(name: string, rounds: number, ...measures: [Measure, Measure]): Promise<void> {
  const pairs: [number, number][] = [];
  for (let round = -WARM_ROUNDS; round < rounds; round += 1) {
    const pair: [number, number] = [await measures[0](), await measures[1]()];
    if (round >= 0) pairs.push(pair);
  }
  const figures = [0, 1].map((at) => median(pairs.map((pair) => pair[at] as number)));
  const ratio = median(pairs.map(([first, second]) => second / first));
  row(
    name,
    ...figures.map((one) => one.toLocaleString('en', { maximumSignificantDigits: 3 })),
    ratio.toFixed(2),
  );
}

async function beside(opening: Promise<Audience>, measure: Measure): Promise<number> {
  const audience = await opening;
  const figure = await measure();
  await audience.leave();
  // The replica releases the watches in slices.
  await sleep(500);
  return figure;
}

function openCrowd(query: Desk['ticketsOf' | 'page'], areDistinct: boolean): Promise<Audience> {
  return Audience.open(CROWD, (number, options) => query.watch(`guest ${areDistinct ? number : 1}`, options));
}

let price = 0;

/** Returns the processor time of the leader and the client for one change in a result of 1,000 rows. */
async function changeMs(cluster: Cluster, viewers: number): Promise<number> {
  const { desk } = cluster;
  const audience = await Audience.open(viewers, (_, options) => desk.ticketsOf.watch('Ada', options));
  const { leaderMs, clientMs } = await cluster.costOf(async () => {
    for (let count = 0; count < CHANGES; count += 1)
      await audience.sees(() => desk.sell([{ seat: 'Ada 0', guest: 'Ada', price: ++price }]));
  });
  await audience.leave();
  return (leaderMs + clientMs) / CHANGES;
}

/** Each write replaces one of 5,000 rows, whose index keys lie between the ranges that the crowd has read. */
function write(desk: Desk): Promise<unknown> {
  price += 1;
  return desk.sell([{ seat: `other ${price % 5000}`, guest: `guest ${price % CROWD}x`, price }]);
}

async function writesPerSecond(desk: Desk): Promise<number> {
  return (await measureCalls(() => write(desk), CALLERS, SECONDS)).perSecond;
}

async function writeUs(cluster: Cluster): Promise<number> {
  const before = price;
  const { leaderMs } = await cluster.costOf(() => writesPerSecond(cluster.desk));
  return (1000 * leaderMs) / (price - before);
}

async function printTurns(cluster: Cluster, areDistinct: boolean): Promise<void> {
  const { desk } = cluster;
  const print = async (name: string, work: () => Promise<unknown>): Promise<void> => {
    const turns = await cluster.turnsOf(work);
    row(`${areDistinct ? 'distinct' : 'equal'}, ${name}`, ...turns.map((ms) => `${Math.round(ms)} ms`));
  };
  const announce = (): Promise<unknown> => desk.announce(undefined, { timeoutMs: 30_000 });
  let audience!: Audience;
  await print('opening', async () => {
    audience = await openCrowd(desk.page, areDistinct);
  });
  await print('one change', () => audience.sees(announce));
  await print('failover', () => audience.sees(() => cluster.killLeader().then(announce)));
  await print('leaving', () => audience.leave().then(() => sleep(500)));
}
