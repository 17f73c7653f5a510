import { AsyncLocalStorage } from 'node:async_hooks';
import { execFile } from 'node:child_process';
import crypto, { randomBytes, randomInt, randomUUID, scrypt, scryptSync } from 'node:crypto';
import { once } from 'node:events';
import fs, { readdirSync, writeFileSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { join } from 'node:path';
import timers, { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import zlib, { gzipSync } from 'node:zlib';
import { serviceUnderFaults } from 'kontiki/lab';
import { expect, it, onTestFinished, vi } from 'vitest';
import { sqliteDriverName as driver } from '../../../bench/support/sqlite-driver.ts';
import { withRelease } from '../../../lab/user-tests/search/replay-release.ts';
import { temporaryFolder } from '../../support/folders.ts';
import { SMALL } from './small-runs.ts';

const [savedNow, savedSetTimeout] = [process.hrtime.bigint, setTimeout];

/** Runs an application that stores the result of `produce`. */
const storing = (produce: () => unknown) =>
  serviceUnderFaults({ ...SMALL, app: async ({ kv }) => kv.put('key', String(await produce())) });

it('time and randomness depend only on the seed', async () => {
  const samples: unknown[][] = [];
  const { warnings } = await storing(() => {
    const times = [
      Date.now(),
      new Date(),
      Date(),
      performance.now(),
      process.hrtime(),
      process.hrtime.bigint(),
    ];
    const ids = [randomUUID(), globalThis.crypto.randomUUID(), crypto.getRandomValues(new Uint32Array(2))];
    samples.push([Math.random(), randomBytes(8), randomInt(1e9), ...ids, ...times, process.uptime()]);
  });
  const [survey, repetition, other] = samples;
  expect(repetition).toEqual(survey);
  expect(other?.[0]).not.toEqual(survey?.[0]);
  expect(warnings).toBeUndefined();
});

it('every kind of timer runs in simulated time, and keeps its async context', async () => {
  const context = new AsyncLocalStorage<string>();
  await storing(async () => {
    const start = performance.now();
    let ticks = 0;
    const interval = setInterval(() => ++ticks === 3 && clearInterval(Number(interval)), 100).unref();
    await sleep(1000);
    await promisify(setTimeout)(1000);
    await once(AbortSignal.timeout(1000), 'abort');
    for await (const _ of timers.setInterval(1000)) break;
    await new Promise(setImmediate);
    const store = await new Promise((resolve) =>
      context.run('own', () => setTimeout(() => resolve(context.getStore()), 1000)),
    );
    expect([ticks, store, Math.round(performance.now() - start)]).toEqual([3, 'own', 5000]);
  }).finally(() => context.disable());
});

it('synchronous work is allowed', async () => {
  await storing(() => [
    gzipSync('a'),
    scryptSync('a', 'b', 8, { N: 2 }),
    fs.readFileSync(import.meta.filename).length,
  ]);
});

it('computation on the thread pool has its real results, and takes the same simulated time in each run', async () => {
  // An application saves these before the test begins.
  const [derive, gzip, gunzip, brotli] = [scrypt, zlib.gzip, zlib.gunzip, zlib.brotliCompress].map((one) =>
    promisify(one),
  );
  const text = 'ab'.repeat(100_000);
  const { warnings } = await storing(async () => {
    const [key, hash, zipped, packed] = await Promise.all([
      derive('a', 'b', 8, { N: 1024 }),
      crypto.subtle.digest('SHA-256', Buffer.from(text)),
      gzip(text),
      brotli('a'),
    ]);
    expect(key).toEqual(scryptSync('a', 'b', 8, { N: 1024 }));
    expect(Buffer.from(hash)).toEqual(crypto.createHash('sha256').update(text).digest());
    expect(String(zlib.brotliDecompressSync(packed))).toBe('a');
    expect(
      await new Response(new Response(zipped).body?.pipeThrough(new DecompressionStream('gzip'))).text(),
    ).toBe(text);
    expect(await gunzip('not gzip').catch(({ code }) => code)).toBe('Z_DATA_ERROR');
    expect(await crypto.subtle.digest('none', key).catch(({ name }) => name)).toBe('NotSupportedError');
    return performance.now();
  });
  expect(warnings).toBeUndefined();
});

it.each(['a key', 'a hidden value'])(
  'ids from a pool that outlives the runs do not prevent a replay, as %s',
  async (use) => {
    let pool = Buffer.alloc(0);
    const test = serviceUnderFaults({
      ...SMALL,
      async app({ kv }) {
        for (let count = 0; count < 20; count += 1) {
          pool = pool.length > 9 ? pool.subarray(9) : crypto.getRandomValues(Buffer.alloc(9 * 16));
          const id = pool.toString('base64url', 0, 9);
          await (use === 'a key' ? kv.put(id, Math.random()) : kv.put('key', [[[id]]]));
        }
      },
      check: () => false,
    });
    await expect(test).rejects.toMatchObject({ replay: withRelease('1:0') });
  },
);

it('real effects are refused with their line before they happen, even if the error is caught', async () => {
  const [folder, onConnection] = [temporaryFolder(), vi.fn()];
  const server = createServer().on('connection', onConnection).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const effects = [
    async () => fetch(`http://127.0.0.1:${port}`),
    async () => connect(port, '127.0.0.1'),
    async () => writeFile(join(folder, 'a'), ''),
    async () => writeFileSync(join(folder, 'b'), ''),
    async () => fs.openSync(join(folder, 'c'), 'a'),
    async () => fs.promises.open(join(folder, 'd'), fs.constants.O_CREAT),
    async () => fs.mkdtempSync(join(folder, 'e')),
  ];
  for (const effect of effects)
    await expect(storing(() => effect().catch(() => {}))).rejects.toThrow(
      /(\(\)|:\d+) at sandbox.long.test.ts:\d+ cannot run in a simulation/,
    );
  expect(readdirSync(folder)).toEqual([]);
  expect(onConnection).not.toHaveBeenCalled();
});

it.each([
  ['real asynchronous work (FSREQCALLBACK)', () => readFile(import.meta.filename)],
  ['a real timer', () => savedSetTimeout(() => {})],
  [
    'a loop that waits for the clock',
    () => {
      for (const end = Date.now() + 5; Date.now() < end;);
    },
  ],
])('%s fails the test', async (what, work) => {
  await expect(storing(work)).rejects.toThrow(`${what} at sandbox.long.test.ts:`);
});

it('a clock that was saved before the test is named by the first call that it changes', async () => {
  const { warnings } = await storing(savedNow);
  expect(warnings?.[0]).toMatch(/differed first where n1 kv.put\('key', '\d+'\) at sandbox.long.test.ts:\d+/);
});

it('a failure that differs when it is repeated has no replay string', async () => {
  const test = serviceUnderFaults({
    ...SMALL,
    app: ({ kv }) => kv.put('key', String(savedNow())),
    check: () => false,
  });
  await expect(test).rejects.toMatchObject({
    replay: null,
    message: expect.stringContaining('cannot be replayed'),
  });
});

it('the globals are restored after overlapping tests, whether they pass or fail', async () => {
  const objects = [
    Date,
    Date.prototype,
    Math,
    performance,
    console,
    crypto,
    timers,
    fs,
    fs.promises,
    process.hrtime,
  ];
  const snapshot = () => [
    ...[Date, setTimeout, fetch, sleep, randomUUID, process.exit, process.hrtime, process.stdout.write],
    ...process.listeners('unhandledRejection'),
    ...objects.flatMap((object) =>
      Object.values(Object.getOwnPropertyDescriptors(object)).map(({ value }) => value),
    ),
  ];
  const before = snapshot();
  const results = await Promise.allSettled([storing(() => sleep(10)), storing(() => expect.unreachable())]);
  expect(results).toEqual([
    { status: 'fulfilled', value: { seed: 1, runs: 1, faults: 0, calls: 1 } },
    expect.objectContaining({ status: 'rejected' }),
  ]);
  expect(snapshot().filter((value, position) => !Object.is(value, before[position]))).toEqual([]);
});

it("a test runner's fake timers do not stop the simulation, and are not left behind", async () => {
  const before = sleep;
  vi.useFakeTimers();
  await storing(() => new Promise((resolve) => setTimeout(resolve, 100))).finally(() => vi.useRealTimers());
  expect(sleep).toBe(before);
});

it.each(['mjs', 'cjs'])('each instance loads the %s files of the application afresh', async (extension) => {
  const folder = temporaryFolder();
  const exported = extension === 'mjs' ? 'export default' : 'module.exports =';
  const imported =
    extension === 'mjs' ? "import state from './state.mjs'" : "const state = require('./state.cjs')";
  writeFileSync(
    join(folder, `state.${extension}`),
    `${exported} { starts: 0, id: Math.random(), now: Date.now };`,
  );
  const app = join(folder, `app.${extension}`);
  writeFileSync(
    app,
    `${imported}; ${exported} ({ kv }) => kv.put(state.id + ' ' + state.now(), ++state.starts);`,
  );
  const { warnings } = await serviceUnderFaults({
    ...SMALL,
    instances: 2,
    app,
    check: async ({ kv }) => expect((await kv.list()).entries.map(({ value }) => value)).toEqual([1, 1]),
  });
  expect(warnings).toBeUndefined();
});

it("the application's listeners do not reach the real process", async () => {
  const listener = vi.fn();
  await storing(() => process.once('SIGINT', listener).on('unhandledRejection', listener));
  expect([...process.listeners('SIGINT'), ...process.listeners('unhandledRejection')]).not.toContain(
    listener,
  );
});

it('the files of SQLite are removed if the process exits during a run', async () => {
  const folder = temporaryFolder();
  const program = `import { serviceUnderFaults } from 'kontiki/lab';
    await new Promise((app) => serviceUnderFaults({ ...${JSON.stringify({ ...SMALL, sql: { driver } })}, app }));
    process.exit();`;
  await promisify(execFile)(process.execPath, ['--input-type=module', '-e', program], {
    env: { ...process.env, TMPDIR: folder },
  });
  expect(readdirSync(folder)).toEqual([]);
});
