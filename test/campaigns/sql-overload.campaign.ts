// Offers three real processes three times the rate that they sustain. It compares rates, so it needs an idle machine.
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { sqliteDriverName as driver } from '../../bench/support/sqlite-driver.ts';
import { endpointsOf } from '../service/support.ts';
import { temporaryFolder } from '../support/folders.ts';

const ids = ['n1', 'n2', 'n3'];
const TIMEOUT_MS = 10_000;
/** The share of its sustained rate that a load must keep under overload. */
const KEPT_MIN = 0.7;
/**
 * A put costs the members so little that its callers compete with them for the processor. On two cores, the
 * members' threads get 60% of it at the sustained rate. Under overload they get 32%, because the callers and
 * the garbage collection of their waiting calls take the rest. Members that lose no efficiency therefore keep
 * about half of their rate.
 */
const PUTS_KEPT_MIN = availableParallelism() <= 2 ? 0.4 : KEPT_MIN;
/**
 * The calls that may be sent and then time out, for each call that succeeds. Their work is wasted. This does
 * not count transactions that time out while they wait for the write lock.
 */
const WASTED_MAX = 0.2;
/**
 * The resident bytes that a waiting call may add to a margin of 256 MiB. A waiting update holds 4 KiB of the heap,
 * and the garbage between two collections triples that. Above 3,500 updates a second, the margin cannot cover it.
 */
const bytesPerCall = (name: string) => (name === 'update' ? 8192 : 4096);
const SCHEMA = `CREATE TABLE users (id INTEGER PRIMARY KEY, name TEXT UNIQUE, n INTEGER);
  CREATE TABLE posts (id INTEGER PRIMARY KEY, author INTEGER REFERENCES users, text TEXT);
  WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c LIMIT 10000) INSERT INTO users SELECT i, 'u' || i, 0 FROM c`;

async function launch(options: object) {
  const child = fork(new URL('sql-overload-instance.mjs', import.meta.url), [JSON.stringify(options)], {
    execArgv: [],
  });
  const exit = once(child, 'exit');
  onTestFinished(async () => void (await Promise.all([exit, child.kill('SIGKILL')])));
  await once(child, 'message');
  return child;
}

it.each<[string, object]>([
  ['put', {}],
  ['insert', {}],
  ['update', {}],
  ['scan', {}],
  ['transaction', {}],
  ['transaction', { sharedCommits: true }],
  ['writes', {}],
])('%s %j keeps serving under overload, and recovers', { timeout: 240_000 }, async (name, client) => {
  const [root, endpoints] = [temporaryFolder(), (await endpointsOf(...ids)).join()];
  const sql = { driver, migrations: [SCHEMA], client };
  const children = await Promise.all(
    ids.map((id) => launch({ id, endpoints, directory: join(root, id), sql })),
  );
  const run = async (load: object) => {
    for (const child of children) child.send({ name, ...load });
    const all = (await Promise.all(children.map((child) => once(child, 'message')))).map(
      ([result]) => result,
    );
    return {
      offered: Math.round(all.reduce((sum, one) => sum + one.offered, 0)),
      perSecond: Math.round(all.reduce((sum, one) => sum + one.perSecond, 0)),
      wastedPerSecond: Math.round(all.reduce((sum, one) => sum + one.wastedPerSecond, 0)),
      medianMs: Math.round(Math.max(...all.map((one) => one.medianMs))),
      rssMiB: Math.round(Math.max(...all.map((one) => one.rss)) / 2 ** 20),
      errors: all.flatMap((one) => Object.entries(one.errors)).join(' '),
      holdsLocks: all.every((one) => one.holdsLock),
      terms: all[0].terms,
    };
  };
  // Few callers would not saturate the calls that are batched, and many would time out waiting for the write lock.
  const callers = { put: 512, insert: 256, update: 128 }[name] ?? 16;
  const idle = await run({ ms: 100 });
  const sustained = await run({ callers, ms: 8000 });
  const each = sustained.perSecond / ids.length;
  const before = await run({ rate: each / 3, ms: 3000 });
  const during = await run({ rate: 3 * each, ms: 30_000 });
  await run({ rate: each / 3, ms: 2 * TIMEOUT_MS });
  const after = await run({ rate: each / 3, ms: 3000 });
  console.log(name, JSON.stringify({ client, terms: idle.terms, sustained, before, during, after }));
  // The callers share the cores with the members, and may fall short of their rate.
  expect(during.offered).toBeGreaterThanOrEqual(2 * sustained.perSecond);
  expect(during.wastedPerSecond).toBeLessThanOrEqual(WASTED_MAX * during.perSecond);
  const keptMin = name === 'put' ? PUTS_KEPT_MIN : KEPT_MIN;
  expect(during.perSecond).toBeGreaterThanOrEqual(keptMin * sustained.perSecond);
  // A call waits for one timeout at most. Without that bound, twice as many would be waiting at the end.
  const waitingMax = (3 * each * TIMEOUT_MS) / 1000;
  expect(during.rssMiB).toBeLessThan(before.rssMiB + 256 + (waitingMax * bytesPerCall(name)) / 2 ** 20);
  // All members suffer from the load alike, so no leader has a reason to hand over.
  expect(after).toMatchObject({ errors: '', holdsLocks: true, terms: idle.terms });
  expect(after.medianMs).toBeLessThanOrEqual(3 * before.medianMs + 10);
});
