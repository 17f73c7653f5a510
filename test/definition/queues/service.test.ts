import { setTimeout } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { expect, it } from 'vitest';
import { moduleWith, started } from '../../service/support.ts';

it('a service that closes waits for its tasks, and ends its leases', async () => {
  const module = moduleWith(`
    import { defineStateMachine, queue } from 'kontiki';
    export const machine = defineStateMachine({
      tables: { mail: queue() },
      commands: { add: (db, id) => db.mail.add(null, { id }), size: (db) => db.mail.size },
    });`);
  const service = await started({ temporary: true, thread: 'worker', module });
  const { machine } = await import(pathToFileURL(module).href);
  const api = machine.bind(service.machine());
  const lease = await machine.lease(service.machine());
  const [running, seen] = [Promise.withResolvers(), []];
  const done = api.mail.work(async (task) => {
    running.resolve();
    seen.push(await setTimeout(60_000, null, { signal: task.signal }).catch(({ name }) => name));
    await service.kv.put('still open', 1);
    seen.push(await machine.bind(task).size());
  });
  await api.add('a');
  await running.promise;
  await service.close();
  await done;
  expect(seen).toEqual(['AbortError', 1]);
  expect(lease.signal.reason).toMatchObject({ name: 'LeaseLost', reason: 'closed' });
});
