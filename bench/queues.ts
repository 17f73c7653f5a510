// Compares the rate at which one worker empties a queue of Kontiki, of pg-boss and of BullMQ.
import { type ChildProcess, fork } from 'node:child_process';
import { join } from 'node:path';
import { freePorts } from '../lab/worlds/world/processes/free-ports.ts';
import { newSecret } from '../src/transport/tcp/tls/secret.ts';
import type { Opening, WorkerRequest } from './queues/worker-process.ts';
import { callChild, killChild } from './support/ipc.ts';
import { median } from './support/percentile.ts';
import { findPostgres } from './support/postgres-servers.ts';
import { beginStep } from './support/progress.ts';
import { inScratchDirectory } from './support/scratch-directory.ts';
import { row } from './support/table.ts';
import { hasRedis, postgres, redis, type System } from './tables/systems.ts';

const LOADS = [
  { concurrency: 1, tasks: 200 },
  { concurrency: 32, tasks: 6400 },
] as const;
const WARM_UP_ROUNDS = 2;

type Workers = Map<string, ChildProcess>;

/** Runs the `queues` benchmark. It skips a peer that is not installed. */
export function benchQueues(scratch: string, rounds: number): Promise<void> {
  return inScratchDirectory({ scratch, name: 'queues', bytesFree: 2e9 }, async (directory) => {
    await using stack = new AsyncDisposableStack();
    const workers = await openWorkers(directory, stack);
    for (const load of LOADS) printRates(load.concurrency, await measure(workers, load, rounds));
  });
}

async function openWorkers(directory: string, stack: AsyncDisposableStack): Promise<Workers> {
  const open = async (opening: Opening): Promise<ChildProcess> => {
    const env = { ...process.env, KONTIKI_LOG_LEVEL: 'error' };
    const child = stack.adopt(fork(new URL('queues/worker-process.js', import.meta.url), { env }), killChild);
    await callChild(child, opening);
    return child;
  };
  const openPeer = async (kind: 'pg-boss' | 'bullmq', system: System): Promise<ChildProcess> => {
    const ports = await freePorts(3);
    stack.defer(async () => void (await system.close()));
    await system.start(ports.map((port) => ({ near: port, far: port })));
    return open({ kind, port: ports[0] as number });
  };
  beginStep('starting the clusters');
  const secret = newSecret();
  const endpoints = (await freePorts(3)).map((port, at) => `n${at}=127.0.0.1:${port}`);
  const member = (id: string): Promise<ChildProcess> =>
    open({ kind: 'member', options: { id, directory: join(directory, id), endpoints, secret } });
  await Promise.all(['n0', 'n1', 'n2'].map(member));
  const workers: Workers = new Map([['Kontiki', await open({ kind: 'client', members: endpoints, secret })]]);
  const programs = findPostgres();
  if (programs !== undefined)
    workers.set('pg-boss', await openPeer('pg-boss', postgres(programs, join(directory, 'postgres'))));
  if (hasRedis()) workers.set('BullMQ', await openPeer('bullmq', redis(join(directory, 'redis'))));
  return workers;
}

/** The systems take turns, so a drift in the machine's speed affects them alike. */
async function measure(
  workers: Workers,
  load: (typeof LOADS)[number],
  rounds: number,
): Promise<Map<string, number[]>> {
  const rates = new Map<string, number[]>();
  for (let round = -WARM_UP_ROUNDS; round < rounds; round += 1)
    for (const [name, child] of workers) {
      beginStep(`${name} with ${load.concurrency} at a time`);
      const { perSecond } = await callChild<WorkerRequest, { perSecond: number }>(child, {
        kind: 'drain',
        ...load,
      });
      if (round >= 0) rates.getOrInsert(name, []).push(perSecond);
    }
  return rates;
}

function printRates(concurrency: number, rates: ReadonlyMap<string, readonly number[]>): void {
  const own = rates.get('Kontiki') ?? [];
  console.log(`\nTasks/s with ${concurrency} at a time, and Kontiki's ratio to each within a round`);
  row('', 'tasks/s', 'ratio', 'lowest', 'highest');
  for (const [name, rounds] of rates) {
    const ratios = rounds.map((rate, round) => (own[round] as number) / rate);
    const shown = [median(ratios), Math.min(...ratios), Math.max(...ratios)].map((ratio) => ratio.toFixed(2));
    row(name, Math.round(median(rounds)).toLocaleString('en'), ...shown);
  }
}
