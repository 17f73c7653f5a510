import { pathToFileURL } from 'node:url';
import { expect, it } from 'vitest';
import { testMachine } from '../../lab/cli/test-machine.ts';
import { endpointsOf, moduleWith, started } from '../../service/support.ts';
import { runCli } from '../../support/cli.ts';
import { Viewer } from './board.ts';

const PATIENTLY = { timeout: 60_000 };

it("a service's removed member ends its watches of queries, and keeps its jobs and mirrors open", async () => {
  const module = moduleWith(`
    import { cell, defineStateMachine } from 'kontiki';
    export const machine = defineStateMachine({
      replicate: 'writes',
      tables: { text: cell('') },
      commands: { post: (db, text) => void db.text.set(text) },
      queries: { text: (db) => db.text.get() },
    });`);
  const { machine } = await import(pathToFileURL(module).href);
  const endpoints = await endpointsOf('a', 'b');
  const [a, b] = await Promise.all(['a', 'b'].map((id) => started({ id, module, endpoints })));
  const [staying, leaving] = [a, b].map(
    (service) => new Viewer(machine.bind(service.machine()).text.watch()),
  );
  await b.kv.put('key', 1);
  const mirror = await b.kv.mirror('k');
  let runs = 0;
  b.jobs.schedule('tick', 1000, () => {
    runs += 1;
  });
  await expect.poll(() => runs > 0 && leaving.values, PATIENTLY).toEqual(['']);
  const keys = new Viewer(b.kv.watch({ prefix: 'k', timeoutMs: 3000 }));

  const variables = { KONTIKI_ENDPOINTS: endpoints.join() };
  expect(await runCli(['member', 'remove', 'b'], testMachine({ variables }))).toMatchObject({ code: 0 });
  const closed = { name: 'Closed', reason: 'stopped', cause: { name: 'Removed' } };
  await expect.poll(() => leaving.error, PATIENTLY).toMatchObject(closed);
  await expect(machine.bind(b.machine()).text.watch().next()).rejects.toMatchObject(closed);

  await machine.bind(a.machine()).post('later');
  await expect.poll(() => staying.values, PATIENTLY).toEqual(['', 'later']);
  await expect.poll(() => keys.error, PATIENTLY).toMatchObject({ reason: 'timed-out' });
  expect(mirror.staleMs).toBeGreaterThan(2500);
  expect([mirror.get('key'), mirror.error, (await b.liveness()).ok]).toEqual([1, null, true]);
});
