// Measures the overhead of a proxy without toxics. The proxy runs in its own process, as it does for a
// cluster.
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { median, percentile } from './support/percentile.ts';
import { row } from './support/table.ts';

const ROUND_TRIPS = 5_000;
const MEGABYTES = 500;
const ROUNDS = 4;
const program = fileURLToPath(new URL('../cli/main.js', import.meta.url));

/** Runs the `toxiproxy` benchmark and prints its results. */
export async function benchToxiproxy(): Promise<void> {
  console.log('\nToxiproxy, embedded, without toxics; client and server share a process');
  const server = createServer((socket) => {
    socket.setNoDelay();
    // Echo single bytes, which are latency probes. Discard longer chunks, which are throughput load.
    socket.on('data', (data) => {
      if (data.length === 1) socket.write(data);
    });
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const child = spawn(process.execPath, [program, 'toxiproxy', '--port', '0'], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  try {
    const proxyPort = await openProxy(child, port);
    const direct: Measured[] = [];
    const proxied: Measured[] = [];
    for (let round = 0; round < ROUNDS; round += 1) {
      direct.push(await measure(port));
      proxied.push(await measure(proxyPort));
    }
    printRow('direct', direct);
    printRow('through a proxy', proxied);
  } finally {
    child.kill('SIGINT');
    server.close();
  }
}

interface Measured {
  readonly roundTripMs: number;
  readonly megabytesPerSecond: number;
}

async function openProxy(child: ChildProcess, port: number): Promise<number> {
  if (child.stdout === null) throw new Error('the proxy process has no stdout');
  const [line] = (await once(createInterface(child.stdout), 'line')) as [string];
  const url = /http:\S+\d/.exec(line)?.[0];
  const response = await fetch(`${url}/proxies`, {
    method: 'POST',
    body: JSON.stringify({ name: 'bench', listen: '127.0.0.1:0', upstream: `127.0.0.1:${port}` }),
  });
  const { listen } = (await response.json()) as { listen: string };
  return Number(listen.split(':').at(-1));
}

async function measure(port: number): Promise<Measured> {
  const socket = connect({ host: '127.0.0.1', port, noDelay: true });
  await once(socket, 'connect');
  const samples = new Float64Array(ROUND_TRIPS);
  for (let at = 0; at < ROUND_TRIPS; at += 1) {
    const startedAt = performance.now();
    socket.write('x');
    await once(socket, 'data');
    samples[at] = performance.now() - startedAt;
  }
  const megabytesPerSecond = await load(socket);
  socket.destroy();
  return { roundTripMs: percentile(samples, 0.5), megabytesPerSecond };
}

async function load(socket: Socket): Promise<number> {
  const megabyte = Buffer.alloc(1_000_000);
  const startedAt = performance.now();
  for (let sent = 0; sent < MEGABYTES; sent += 1) {
    if (!socket.write(megabyte)) await once(socket, 'drain');
  }
  return (MEGABYTES * 1000) / (performance.now() - startedAt);
}

function printRow(name: string, measured: readonly Measured[]): void {
  row(
    name,
    `p50 ${(median(measured.map(({ roundTripMs }) => roundTripMs)) * 1000).toFixed(0)} µs`,
    `${Math.round(median(measured.map(({ megabytesPerSecond }) => megabytesPerSecond)))} MB/s`,
  );
}
