import { execFileSync, fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it, onTestFinished, vi } from 'vitest';
import { endpointsOf } from '../service/support.ts';
import { driverWith } from '../sqlite/database/drivers.ts';
import { kontiki } from '../support/cli.ts';
import { temporaryFolder } from '../support/folders.ts';

const ids = ['n1', 'n2', 'n3'];
const numbers = (count: number) =>
  `(WITH RECURSIVE s(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s LIMIT ${count}) SELECT n FROM s)`;

async function launch(options: object) {
  const child = fork(new URL('sql-writer-instance.mjs', import.meta.url), [JSON.stringify(options)], {
    execArgv: [],
  });
  onTestFinished(async () => void (await Promise.all([once(child, 'exit'), child.kill('SIGKILL')])));
  const callers = [];
  await once(child, 'message');
  child.on('message', ([id, result, error]) =>
    callers[id](error === undefined ? result : Promise.reject(new Error(error))),
  );
  return {
    call: (...values: unknown[]) =>
      new Promise((resolve) => child.send([callers.push(resolve) - 1, ...values])),
    killWriter: () => execFileSync('pkill', ['-KILL', '-P', String(child.pid), '-f', 'writer-process']),
  };
}

it('a lock of 3 s outlasts endless and long writes, a large VACUUM and killed writers', {
  timeout: 1_200_000,
}, async () => {
  const [root, endpoints] = [temporaryFolder(), (await endpointsOf(...ids)).join()];
  const driver = driverWith({
    work: '(ms) => { for (const end = Date.now() + ms; Date.now() < end; ); return ms; }',
  });
  const migrations = ['CREATE TABLE writes (id); CREATE TABLE other (v)'];
  const instances = await Promise.all(
    ids.map((id) => {
      const sql = { driver, migrations, client: id === 'n1' ? {} : { timeoutMs: 180_000 } };
      return launch({ id, endpoints, directory: join(root, id), sql, coordinator: { ttlMs: 3000 } });
    }),
  );
  const [impatient, patient, loader] = instances;
  await impatient.call('hold');
  await patient.call('sql', 'INSERT INTO other VALUES (0)');
  const terms = await patient.call('terms');
  const acknowledged: number[] = [];
  let isOver = false;
  const load = (async () => {
    for (let id = 0; !isOver; id += 1) {
      await loader.call('sql', 'INSERT INTO writes VALUES (?)', [id]);
      acknowledged.push(id);
      await sleep(5);
    }
  })();

  await expect(
    impatient.call('sql', `INSERT INTO other SELECT count(*) FROM ${numbers(-1)}`),
  ).rejects.toThrow('SQLITE_INTERRUPT');
  expect(await patient.call('sql', 'INSERT INTO other VALUES (work(20000)) RETURNING v')).toEqual([20_000]);
  for (let kills = 0; kills < 20; kills += 1) {
    await vi.waitFor(instances[kills % 3].killWriter, { timeout: 30_000 });
    await sleep(700);
  }
  for (let part = 0; part < 10; part += 1)
    await patient.call('sql', `INSERT INTO other SELECT zeroblob(50000) FROM ${numbers(1000)}`);
  await patient.call('sql', 'VACUUM');
  expect(await patient.call('sql', 'SELECT count(*) FROM other')).toEqual([10_002]);
  isOver = true;
  await load;

  expect(await loader.call('sql', 'SELECT id FROM writes ORDER BY id')).toEqual(acknowledged);
  expect(
    await kontiki('check', '--endpoints', endpoints, '--group', 'sql', '--timeout', '300s'),
  ).toMatchObject({ code: 0 });
  expect(terms.every((term) => term > 0)).toBe(true);
  expect([await patient.call('terms'), await impatient.call('isHeld')]).toEqual([terms, true]);
});
