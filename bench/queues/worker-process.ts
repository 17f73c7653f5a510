// A child process of the benchmark `queues`. It is a member of Kontiki, or the worker of one system.
import { Queue, Worker } from 'bullmq';
import { Redis } from 'ioredis';
import { PgBoss } from 'pg-boss';
import { connect } from '../../src/client/index.ts';
import type { CallTarget } from '../../src/definition/call-target.ts';
import { type ServiceOptions, start } from '../../src/service/index.ts';
import { serveParent } from '../support/ipc.ts';
import { MAIL, machine } from './machine.ts';

export type Opening =
  | { readonly kind: 'member'; readonly options: ServiceOptions }
  | { readonly kind: 'client'; readonly members: readonly string[]; readonly secret: string }
  | { readonly kind: 'pg-boss' | 'bullmq'; readonly port: number };

export type WorkerRequest =
  Opening | { readonly kind: 'drain'; readonly tasks: number; readonly concurrency: number };

interface System {
  add(count: number): Promise<unknown>;
  /** Starts a worker, and resolves with the function that closes it. */
  work(concurrency: number, onTask: () => void): Promise<() => Promise<unknown>>;
}

const ADDED_PER_CALL = 500;

let system: System;

serveParent(async (request: WorkerRequest) => {
  if (request.kind === 'drain') return { perSecond: await drain(request.tasks, request.concurrency) };
  system = await open(request);
  return {};
});

/** The time runs from the first task to the last, so it leaves out the start of the worker. */
async function drain(tasks: number, concurrency: number): Promise<number> {
  for (let left = tasks; left > 0; left -= ADDED_PER_CALL) await system.add(Math.min(left, ADDED_PER_CALL));
  const drained = Promise.withResolvers<number>();
  let [done, beganAt] = [0, 0];
  const close = await system.work(concurrency, () => {
    done += 1;
    if (done === concurrency) beganAt = performance.now();
    if (done === tasks) drained.resolve(performance.now() - beganAt);
  });
  const tookMs = await drained.promise;
  await close();
  return (1000 * (tasks - concurrency)) / tookMs;
}

async function open(opening: Opening): Promise<System> {
  switch (opening.kind) {
    case 'member':
      return kontiki(
        (await start({ ...opening.options, module: new URL('machine.js', import.meta.url) })).machine(),
      );
    case 'client':
      return kontiki(connect({ members: opening.members, secret: opening.secret, group: 'machine' }));
    case 'pg-boss':
      return pgBoss(opening.port);
    case 'bullmq':
      return bullMq(opening.port);
  }
}

function kontiki(target: CallTarget): System {
  const office = machine.bind(target);
  return {
    add: (count) => office.add({ count }),
    async work(concurrency, onTask) {
      const closing = new AbortController();
      const done = office.mail.work(onTask, { concurrency, signal: closing.signal });
      return () => {
        closing.abort();
        return done;
      };
    },
  };
}

/** The worker takes its jobs in batches, and fetches the next batch at once. Each round has a new table, without dead rows. */
async function pgBoss(port: number): Promise<System> {
  const boss = await new PgBoss({ host: '127.0.0.1', port, user: 'postgres', database: 'postgres' }).start();
  const create = (): Promise<void> => boss.createQueue('mail', { partition: true });
  await create();
  return {
    add: (count) =>
      boss.insert(
        'mail',
        Array.from({ length: count }, () => ({ data: MAIL })),
      ),
    async work(batchSize, onTask) {
      await boss.getDb().executeSql('ANALYZE');
      await boss.getQueueStats('mail', { force: true });
      const options = {
        batchSize,
        burstWhenReadyExceeds: 1,
        burstWhenBatchFull: true,
        pollingIntervalSeconds: 0.5,
      };
      await boss.work('mail', options, async (jobs) => jobs.forEach(onTask));
      return async () => {
        await boss.offWork('mail', { wait: true });
        await boss.deleteQueue('mail');
        await create();
      };
    },
  };
}

function bullMq(port: number): System {
  const connection = new Redis({ host: '127.0.0.1', port, maxRetriesPerRequest: null });
  const queue = new Queue('mail', { connection });
  const job = { name: 'mail', data: MAIL, opts: { removeOnComplete: true } };
  return {
    add: (count) => queue.addBulk(Array.from({ length: count }, () => job)),
    async work(concurrency, onTask) {
      const worker = new Worker('mail', async () => onTask(), { connection, concurrency });
      return () => worker.close();
    },
  };
}
