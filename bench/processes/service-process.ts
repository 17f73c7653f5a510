// A child process that runs one instance of a service for the `service` benchmark. The parent controls it over IPC.

import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import type { Service, ServiceOptions, start } from 'kontiki/service';
import { serveParent } from '../support/ipc.ts';
import { measureCalls } from '../support/load.ts';
import { anyName, SELECT_USER, UPDATE_USER } from '../support/users-table.ts';

export type ServiceOperation = keyof typeof operations;

export type ServiceRequest =
  /** Replies with the processor time that loading Kontiki and starting have taken. */
  | { readonly kind: 'open'; readonly build: string; readonly options: ServiceOptions }
  | {
      readonly kind: 'measure';
      readonly operation: ServiceOperation;
      readonly callers: number;
      readonly seconds: number;
    }
  | { readonly kind: 'schedule' }
  | { readonly kind: 'jobs'; readonly count: number; readonly dueAt: number; readonly untilMs: number };

export interface JobBurst {
  runs: number;
  lastRunMs: number;
  longestPutMs: number;
}

const value = 'x'.repeat(256);
let service: Service;

const operations = {
  put: () => service.kv.put(anyName(), value),
  select: () => service.sql.execute(SELECT_USER, [anyName()]),
  local: () => service.sql.execute({ sql: SELECT_USER, args: [anyName()], consistency: 'local' }),
  async increment() {
    const tx = await service.sql.transaction();
    const [user] = (await tx.execute(SELECT_USER, [anyName()])).rows;
    await tx.execute(UPDATE_USER, [Number(user?.visits) + 1, Number(user?.id)]);
    await tx.commit();
  },
} satisfies Record<string, () => Promise<unknown>>;

/** Schedules jobs for one second of the day, and writes a key now and then while they run. */
async function measureJobs({ count, dueAt, untilMs }: ServiceRequest & { kind: 'jobs' }): Promise<JobBurst> {
  const burst = { runs: 0, lastRunMs: 0, longestPutMs: 0 };
  const due = new Date(dueAt);
  const schedule = `${due.getUTCSeconds()} ${due.getUTCMinutes()} ${due.getUTCHours()} * * *`;
  for (let job = 0; job < count; job += 1)
    service.jobs.schedule(`job-${job}`, schedule, () => {
      burst.runs += 1;
      burst.lastRunMs = Date.now() - dueAt;
    });
  for (await sleep(dueAt - 1000 - Date.now()); Date.now() < dueAt + untilMs; await sleep(20)) {
    const startedAt = performance.now();
    await operations.put();
    burst.longestPutMs = Math.max(burst.longestPutMs, performance.now() - startedAt);
  }
  return burst;
}

serveParent(async (request: ServiceRequest) => {
  if (request.kind === 'measure')
    return measureCalls(operations[request.operation], request.callers, request.seconds);
  if (request.kind === 'jobs') return measureJobs(request);
  if (request.kind === 'schedule') {
    service.jobs.schedule('yearly', '0 3 1 6 *', () => {});
    return {};
  }
  const before = process.cpuUsage();
  const library: { start: typeof start } = await import(
    pathToFileURL(join(request.build, 'dist/src/service/index.js')).href
  );
  service = await library.start(request.options);
  const { user, system } = process.cpuUsage(before);
  return { processorMs: (user + system) / 1000 };
});
