// A child process of the benchmark `queues`. It is a member of Kontiki, or the worker of one system.
import { Queue, Worker } from 'bullmq';
import { Redis } from 'ioredis';
import { connect } from 'kontiki/client';
import { type ServiceOptions, start } from 'kontiki/service';
import { serveParent } from '../support/ipc.ts';
import { MAIL, MODULE } from './machine.ts';
import { kontiki, pgBoss, type System } from './systems.ts';

export type Opening =
  | { readonly kind: 'member'; readonly options: ServiceOptions }
  | { readonly kind: 'client'; readonly members: readonly string[]; readonly secret: string }
  | { readonly kind: 'pg-boss' | 'bullmq'; readonly port: number };

export type WorkerRequest =
  Opening | { readonly kind: 'drain'; readonly tasks: number; readonly concurrency: number };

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
  await system.prepare?.();
  const drained = Promise.withResolvers<number>();
  let [done, beganAt] = [0, 0];
  const close = await system.work(concurrency, () => {
    done += 1;
    if (done === concurrency) beganAt = performance.now();
    if (done === tasks) drained.resolve(performance.now() - beganAt);
  });
  const tookMs = await drained.promise;
  await close();
  await system.clear();
  return (1000 * (tasks - concurrency)) / tookMs;
}

async function open(opening: Opening): Promise<System> {
  switch (opening.kind) {
    case 'member':
      return kontiki((await start({ ...opening.options, module: MODULE })).machine());
    case 'client':
      return kontiki(connect({ members: opening.members, secret: opening.secret, group: 'machine' }));
    case 'pg-boss':
      return pgBoss(opening.port);
    case 'bullmq':
      return bullMq(opening.port);
  }
}

function bullMq(port: number): System {
  const connection = new Redis({ host: '127.0.0.1', port, maxRetriesPerRequest: null });
  const queue = new Queue('mail', { connection });
  const job = { name: 'mail', data: MAIL, opts: { removeOnComplete: true } };
  return {
    add: (count) => queue.addBulk(Array.from({ length: count }, () => job)),
    clear: () => queue.drain(),
    async work(concurrency, onTask) {
      const worker = new Worker('mail', async () => onTask(), { connection, concurrency });
      return () => worker.close();
    },
  };
}
