import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { cell, defineStateMachine } from 'kontiki';
import { parseScenario, serviceUnderFaults } from 'kontiki/lab';
import { expect, it } from 'vitest';
import { temporaryFolder } from '../../support/folders.ts';
import { ROUND, SHORT_LEASES, SMALL } from './small-runs.ts';

const machine = defineStateMachine({
  tables: { total: cell(0) },
  commands: { add: (db) => db.total.set(db.total.get() + 1), whoAmI: (_db, _input, { caller }) => caller },
  queries: {},
});

it("a worker's fetch reaches an instance, and `always` stops at the retry that counts twice", async () => {
  const test = (hasKey: boolean, replay?: string) =>
    serviceUnderFaults({
      ...ROUND,
      replay,
      faults: ['lost-answer'],
      module: { machine },
      app(cluster, { serve }) {
        serve('api.example', async (request) => {
          const idempotencyKey = await request.text();
          await machine.bind(cluster.machine()).add(undefined, hasKey ? { idempotencyKey } : {});
          return new Response('counted');
        });
      },
      workers: [
        async (_cluster, { signal }) => {
          const send = async () =>
            (await fetch('http://api.example/', { method: 'POST', body: 'key' })).text();
          while (!signal.aborted && (await send().catch(() => null)) !== 'counted') await sleep(200);
        },
      ],
      always: (db) => db.total.get() <= 1,
      eventually: (db) => db.total.get() === 1,
    });
  const { message, replay, faults } = await test(false).catch((error) => error);
  expect(message).toMatch(/^`always` failed.*: it returned false/);
  expect(faults).toHaveLength(1);
  await expect(test(false, replay)).rejects.toThrow(message);
  expect(await test(true)).toMatchObject({ coverage: 1 });
});

it('`eventually` fails if a crash of a worker leaves its work undone, also without an `app`', async () => {
  const test = serviceUnderFaults({
    ...ROUND,
    faults: ['crash'],
    world: () => ({ isDone: false }),
    workers: [
      async ({ kv }, { outside, world }) => {
        if ((await kv.get('claimed')) !== null) return;
        await kv.put('claimed', true);
        await outside('work', () => Object.assign(world, { isDone: true }));
      },
    ],
    eventually: (_state, { isDone }) => isDone,
  });
  await expect(test).rejects.toThrow(/^`eventually` still failed 60 s after.*Faults:\n.*w1 crashed/s);
});

it('`always` sees the state after each entry of a batch', async () => {
  const totals = new Set<number>();
  await serviceUnderFaults({
    ...SMALL,
    faults: [],
    module: { machine },
    workers: [
      (cluster) => Promise.all(Array.from({ length: 6 }, () => machine.bind(cluster.machine()).add())),
    ],
    always: (db: { total: { get(): number } }) => totals.add(db.total.get()),
  });
  expect([...totals]).toEqual([0, 1, 2, 3, 4, 5, 6]);
});

it('a worker has the rights of its credential, and SQL', async () => {
  const seen = new Set();
  await serviceUnderFaults({
    ...SMALL,
    durationMs: 3000,
    module: { machine },
    sql: { migrations: ['CREATE TABLE t (a)'] },
    workers: [
      async ({ sql }) => seen.add((await sql.execute('INSERT INTO t VALUES (1)')).rowsAffected),
      {
        credential: { name: 'agent', allow: ['call:whoAmI'] },
        async app(cluster) {
          const calls = machine.bind(cluster.machine());
          seen.add(await calls.whoAmI()).add(await calls.add().catch(({ reason }) => reason));
        },
      },
    ],
    gaps: ['add'],
  });
  expect(seen).toEqual(new Set([1, 'agent', 'not-allowed']));
});

it('a served stream ends with its server, which then refuses connections', async () => {
  const seen: string[] = [];
  await serviceUnderFaults({
    ...SMALL,
    ...SHORT_LEASES,
    scenario: parseScenario('duration: 6s\ncluster: {replicas: 1}\ntimeline: [{at: 2s, for: 2s, crash: n1}]'),
    durationMs: 3000,
    gaps: ['fetch GET api.example'],
    app(_cluster, { serve }) {
      const pull = (stream) => sleep(500).then(() => stream.enqueue(Buffer.from('tick')));
      serve('api.example', () => new Response(new ReadableStream({ pull }, { highWaterMark: 0 })));
    },
    workers: [
      async (_cluster, { signal }) => {
        try {
          for await (const chunk of (await fetch('http://api.example/')).body ?? []) {
            if (signal.aborted) return;
            assert.equal(String(Buffer.from(chunk)), 'tick');
          }
        } catch (error) {
          seen.push(`${error.message} ${error.cause.code}`);
          await fetch('http://api.example/').catch(({ cause }) => seen.push(cause.code));
        }
      },
    ],
  });
  expect(seen).toEqual(['terminated ECONNRESET', 'ECONNREFUSED']);
});

it('a worker that a slow server refuses is restarted, but a host that is never served is explained', async () => {
  const test = (served: string) =>
    serviceUnderFaults({
      ...ROUND,
      faults: ['crash'],
      world: () => ({ answer: '' }),
      async app(_cluster, { serve }) {
        await sleep(1500);
        serve(served, () => new Response('served'));
      },
      workers: [
        async (_cluster, { world }) => {
          world.answer = await (await fetch('http://api.example/')).text();
        },
      ],
      eventually: (_state, { answer }) => answer === 'served',
    });
  expect(await test('api.example')).toMatchObject({ coverage: 1 });
  await expect(test('other.example')).rejects.toThrow(
    /fetch\(\) at workers.long.test.ts:\d+ cannot run .* call serve\(\) for its host/,
  );
});

it.each([
  [{}],
  [{ workers: [] }],
  [{ workers: [5] }],
  [{ workers: [{ app() {}, credential: { name: 'a' } }] }],
])('the options %j are refused', (options) =>
  expect(serviceUnderFaults(options as never)).rejects.toMatchObject({ name: 'InvalidOptions' }),
);

it('`kontiki run --app` pauses one worker, and its report has a column for each', () => {
  const folder = temporaryFolder();
  const [scenario, app, html] = ['pause.yaml', 'app.mjs', 'run.html'].map((name) => join(folder, name));
  writeFileSync(
    scenario,
    'duration: 3s\ncluster: {replicas: 1}\ntimeline: [{at: 1s, for: 1s, pause: one worker}]',
  );
  writeFileSync(
    app,
    'const put = ({ kv, id }) => kv.put(id, 1);\nexport default { app: put, workers: [put, put], faults: [], durationMs: 3000 };',
  );
  const main = join(import.meta.dirname, '../../../dist/cli/main.js');
  const run = (...given: string[]) =>
    spawnSync(process.execPath, [main, 'run', scenario, ...given], { encoding: 'utf8' });
  const { status, stdout } = run('--app', app, '--report', html);
  expect([status, stdout]).toEqual([0, expect.stringMatching(/pause: w[12]/)]);
  expect(readFileSync(html, 'utf8').match(/(?<=<th scope="col">)[nw]\d/g)).toEqual(['n1', 'w1', 'w2']);
  expect(run().stderr).toContain('the step needs 1 worker, but there are none');
});
