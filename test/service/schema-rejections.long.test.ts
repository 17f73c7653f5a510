import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { defineStateMachine } from 'kontiki';
import { expect, it, vi } from 'vitest';
import { moduleWith, started } from './support.ts';

/** Like zod before 4.7.4, the schema starts its check twice, and drops the first promise. */
const SOURCE = `
import { setTimeout as sleep } from 'node:timers/promises';
import { defineStateMachine } from 'kontiki';
async function check(value) {
  await sleep(1);
  if (value === 'offline') throw new TypeError('fetch failed');
  return { value };
}
const schema = { '~standard': { validate: (value) => (check(value), check(value)) } };
const echo = (_db, value) => value;
export const machine = defineStateMachine({
  tables: {},
  inputs: { save: schema, find: schema },
  commands: { save: echo, leak: () => void Promise.reject(new Error('not of a schema')) },
  queries: { find: echo },
});`;
const withoutSchemas = defineStateMachine({
  tables: {},
  commands: { save() {}, leak() {} },
  queries: { find() {} },
});

it("a schema's unhandled rejection fails only its call, and any other one still ends the worker", async () => {
  const service = await started({ temporary: true, module: moduleWith(SOURCE) });
  const calls = withoutSchemas.bind(service.machine());
  await expect(calls.save('offline')).rejects.toMatchObject({ reason: 'handler-failed' });
  await expect(calls.find('offline')).rejects.toMatchObject({ reason: 'query-failed' });
  expect([await calls.save('a'), await calls.find('b')]).toEqual(['a', 'b']);
  for (const name of ['save', 'find'])
    await vi.waitFor(() => expect(service.log.join()).toContain(`the schema of ${name} left a rejection`));

  const failed = once(service, 'error');
  await Promise.allSettled([calls.leak(undefined, { timeoutMs: 1000 })]);
  expect(await failed).toMatchObject([{ reason: 'worker-crashed', cause: { message: 'not of a schema' } }]);
});

it("a member on the application's own worker leaves that thread's rejections to the application", async () => {
  const application = moduleWith(`${SOURCE}
import { parentPort } from 'node:worker_threads';
import { start } from 'kontiki/service';
process.on('unhandledRejection', ({ message }) => parentPort.postMessage(message));
const service = await start({ temporary: true, module: { machine }, logger: { info() {}, warn() {}, error() {} } });
await service.machine().propose([3, 'save', 'offline']).catch(() => {});
await service.close();`);
  const worker = new Worker(application);
  const exited = once(worker, 'exit');
  expect([await once(worker, 'message'), await exited]).toEqual([['fetch failed'], [0]]);
});
