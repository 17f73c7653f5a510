// Measures a state machine from `defineStateMachine` beside a hand-written one on a Map.
import { type ChildProcess, fork } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freePorts } from '../lab/world/processes/free-ports.ts';
import { benchLimits } from './limits.ts';
import type { BookingsReply, BookingsRequest } from './processes/bookings-process.ts';
import type { Form, Mode } from './support/bookings.ts';
import { callChild, killChild } from './support/ipc.ts';
import { WARM_SECONDS } from './support/load.ts';
import { median } from './support/percentile.ts';
import { inScratchDirectory } from './support/scratch-directory.ts';
import { row } from './support/table.ts';

const SMALL = 100_000;
const LARGE = 1_000_000;
const SECONDS = 3;

interface Figures {
  readonly perSecond: number;
  /** The processor time of all processes for one command. */
  readonly commandUs: number;
}

/** Runs the `definitions` benchmark. The clusters take turns, and each figure is the median of the rounds. */
export async function benchDefinitions(scratch: string, rounds: number): Promise<void> {
  await withClusters(
    scratch,
    3,
    [
      ['map', SMALL],
      ['table', SMALL],
    ],
    async (clusters) => {
      console.log('\nDurable writes on three processes, with 100,000 rows');
      row('', 'Map', 'definition', 'times Map');
      for (const callers of [1, 64])
        printFigures(`writes/s, ${callers} at once`, await measureInTurn(clusters, callers, rounds));
    },
  );
  for (const form of ['map', 'table'] as const)
    await withClusters(
      scratch,
      1,
      [
        [form, SMALL],
        [form, LARGE],
      ],
      async (clusters) => {
        console.log(`\nOne replica with a ${form === 'map' ? 'Map' : 'definition'}`);
        row('', '100,000 rows', '1,000,000', 'times');
        printBesideFirst(
          'heap bytes per row',
          clusters.map(({ heapBytesPerRow }) => heapBytesPerRow),
        );
        const figures = await measureInTurn(clusters, 64, rounds);
        printBesideFirst(
          'processor µs per command',
          figures.map(({ commandUs }) => commandUs),
        );
      },
    );
  await compareSlowHandlers(scratch, rounds);
  await benchLimits(scratch, ['tables']);
}

function compareSlowHandlers(scratch: string, rounds: number): Promise<void> {
  const kinds = (['commands', 'writes'] as const).map((mode) => ['slow', 1000, mode] as const);
  return withClusters(scratch, 3, kinds, async (clusters) => {
    console.log('\nHandlers of 5 ms, called on a follower with round trips of 20 ms');
    row('', 'commands', 'writes', 'times');
    printFigures('writes/s, 64 at once', await measureInTurn(clusters, 64, rounds));
  });
}

function printFigures(name: string, figures: readonly Figures[]): void {
  printBesideFirst(
    name,
    figures.map(({ perSecond }) => perSecond),
  );
  printBesideFirst(
    '  processor µs of each',
    figures.map(({ commandUs }) => commandUs),
  );
}

async function measureInTurn(
  clusters: readonly Cluster[],
  callers: number,
  rounds: number,
): Promise<Figures[]> {
  const all = clusters.map((): Figures[] => []);
  for (const cluster of clusters) await cluster.measure(callers, callers === 1 ? WARM_SECONDS : SECONDS);
  for (let round = 0; round < rounds; round += 1)
    for (const [at, cluster] of clusters.entries()) all[at]?.push(await cluster.measure(callers, SECONDS));
  return all.map((figures) => ({
    perSecond: median(figures.map(({ perSecond }) => perSecond)),
    commandUs: median(figures.map(({ commandUs }) => commandUs)),
  }));
}

function printBesideFirst(name: string, [first = 0, ...others]: readonly number[]): void {
  const format = (value: number): string => value.toLocaleString('en', { maximumSignificantDigits: 3 });
  row(name, format(first), ...others.flatMap((other) => [format(other), (other / first).toFixed(2)]));
}

async function withClusters(
  scratch: string,
  replicas: number,
  kinds: readonly (readonly [form: Form, rows: number, mode?: Mode])[],
  work: (clusters: readonly Cluster[]) => Promise<void>,
): Promise<void> {
  await inScratchDirectory({ scratch, name: 'definitions', bytesFree: 4e9 }, async (directory) => {
    const clusters: Cluster[] = [];
    try {
      for (const [form, rows, mode = 'commands'] of kinds) {
        const cluster = new Cluster(replicas);
        await cluster.open(form, mode, rows, join(directory, String(clusters.push(cluster))));
      }
      await work(clusters);
    } finally {
      await Promise.all(clusters.flatMap(({ children }) => children.map(killChild)));
    }
  });
}

const ask = callChild<BookingsRequest, Required<BookingsReply>>;

class Cluster {
  readonly children: readonly ChildProcess[];
  heapBytesPerRow = 0;
  #caller!: ChildProcess;

  constructor(replicas: number) {
    const program = fileURLToPath(new URL('./processes/bookings-process.js', import.meta.url));
    const execArgv = [...process.execArgv, '--expose-gc'];
    this.children = Array.from({ length: replicas }, () => fork(program, { execArgv }));
  }

  async open(form: Form, mode: Mode, rows: number, directory: string): Promise<void> {
    const ports = await freePorts(this.children.length);
    const members = ports.map((port, at) => ({ id: `n${at}`, address: `127.0.0.1:${port}` }));
    const roles = await Promise.all(
      this.children.map((child, at) =>
        ask(child, { kind: 'open', id: `n${at}`, members, directory: join(directory, `n${at}`), form, mode }),
      ),
    );
    this.#caller = this.children[
      roles.findIndex(({ isLeader }) => isLeader !== (form === 'slow'))
    ] as ChildProcess;
    this.heapBytesPerRow = (await ask(this.#caller, { kind: 'fill', rows })).heapBytes / rows;
  }

  async measure(callers: number, seconds: number): Promise<Figures> {
    const before = await this.#usage();
    const { perSecond } = await ask(this.#caller, { kind: 'load', callers, seconds });
    const after = await this.#usage();
    return {
      perSecond,
      commandUs: (after.processorUs - before.processorUs) / (after.commands - before.commands),
    };
  }

  async #usage(): Promise<{ commands: number; processorUs: number }> {
    const usages = await Promise.all(this.children.map((child) => ask(child, { kind: 'usage' })));
    const sum = (field: 'commands' | 'processorUs'): number =>
      usages.reduce((total, usage) => total + usage[field], 0);
    return { commands: sum('commands'), processorUs: sum('processorUs') };
  }
}
