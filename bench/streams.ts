// Measures what event streams of one query cost their server over minutes, beside a server that has none.
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import { loadavg } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { callChild } from './support/ipc.ts';
import { median } from './support/percentile.ts';
import { row } from './support/table.ts';
import type { StreamForm, StreamReply, StreamRequest } from './watches/stream-server.ts';

const STREAMS = 1000;
const CHANGES_PER_MINUTE = 120;
const MINUTE_MS = 60_000;
const program = fileURLToPath(new URL('./watches/stream-server.js', import.meta.url));

/** A server's process, and the streams that this process reads from it. */
class Server {
  /** How many values its streams have received. */
  values = 0;
  readonly #child = fork(program, { execArgv: ['--expose-gc'] });
  readonly #form: StreamForm | null;
  #responses: IncomingMessage[] = [];
  #port = 0;

  /** @param form - Null for a server without streams. */
  constructor(form: StreamForm | null) {
    this.#form = form;
  }

  ask(kind: StreamRequest['kind']): Promise<Required<StreamReply>> {
    return callChild<StreamRequest, Required<StreamReply>>(this.#child, { kind });
  }

  async open(): Promise<void> {
    this.#port = (await this.ask('open')).port;
  }

  async openStreams(): Promise<void> {
    while (this.#form !== null && this.#responses.length < STREAMS) {
      const request = get(`http://127.0.0.1:${this.#port}/${this.#form}`, { agent: false });
      const [response] = (await once(request, 'response')) as [IncomingMessage];
      // Only a value ends with a bracket and a line break.
      response.setEncoding('latin1').on('data', (text: string) => {
        this.values += text.split(']\n').length - 1;
      });
      this.#responses.push(response);
    }
  }

  /** @throws If a stream has ended before, because the figures would then be those of fewer streams. */
  closeStreams(): void {
    const ended = this.#responses.filter((response) => response.destroyed).length;
    if (ended > 0) throw new Error(`${ended} streams of ${this.#form} ended during the measurement`);
    for (const response of this.#responses) response.destroy();
    this.#responses = [];
  }
}

/** The costs of one server in one minute. */
interface Minute {
  readonly processorMs: number;
  readonly values: number;
}

/** Runs the `streams` benchmark. Minutes with changes alternate with idle ones. */
export async function benchStreams(minutes: number): Promise<void> {
  console.log(`\n${STREAMS.toLocaleString('en')} event streams of one query: heap in MB, after a major GC`);
  row('', 'no streams', 'Response', 'node:http');
  const servers = [new Server(null), new Server('eventStream'), new Server('sendEventStream')];
  const printHeaps = async (name: string): Promise<number[]> => {
    const heaps = await Promise.all(servers.map(async (server) => (await server.ask('heap')).heapBytes));
    row(name, ...heaps.map((bytes) => (bytes / 1e6).toFixed(2)));
    return heaps;
  };
  await Promise.all(servers.map((server) => server.open()));
  await printHeaps('before');
  await Promise.all(servers.map((server) => server.openStreams()));
  const [busy, idle]: [Minute[][], Minute[][]] = [[], []];
  let open = await printHeaps('opened');
  for (let minute = 1; minute <= minutes; minute += 1) {
    const isBusy = minute % 2 === 1;
    (isBusy ? busy : idle).push(await Promise.all(servers.map((server) => measureMinute(server, isBusy))));
    open = await printHeaps(`minute ${minute}, ${isBusy ? 'changes' : 'idle'}`);
  }
  for (const server of servers) server.closeStreams();
  await sleep(2000);
  const closed = await printHeaps('closed');
  await Promise.all(servers.map((server) => server.ask('close')));

  const print = (name: string, figureOf: (at: number) => number): void =>
    row(name, '', ...[1, 2].map((at) => figureOf(at).toLocaleString('en', { maximumSignificantDigits: 3 })));
  print('heap per stream, kB', (at) => ((open[at] as number) - (closed[at] as number)) / STREAMS / 1000);
  print('values per stream, minute', (at) => median(busy.map((all) => (all[at] as Minute).values / STREAMS)));
  print('µs per value and stream', (at) =>
    median(busy.map((all) => extraUs(all, at) / (all[at] as Minute).values)),
  );
  if (idle.length > 0)
    print('µs per idle stream, second', (at) => median(idle.map((all) => extraUs(all, at) / STREAMS / 60)));
  console.log(`  Load average of the last 5 minutes: ${loadavg()[1]?.toFixed(1)}`);
}

/** Returns the processor time by which a server exceeded the one without streams. */
function extraUs(all: readonly Minute[], at: number): number {
  return 1000 * ((all[at] as Minute).processorMs - (all[0] as Minute).processorMs);
}

async function measureMinute(server: Server, isBusy: boolean): Promise<Minute> {
  const [before, valuesBefore, startedAt] = [await server.ask('usage'), server.values, performance.now()];
  for (let step = 1; step <= CHANGES_PER_MINUTE; step += 1) {
    if (isBusy) await server.ask('change');
    await sleep(Math.max(0, startedAt + (step * MINUTE_MS) / CHANGES_PER_MINUTE - performance.now()));
  }
  const after = await server.ask('usage');
  return { processorMs: after.processorMs - before.processorMs, values: server.values - valuesBefore };
}
