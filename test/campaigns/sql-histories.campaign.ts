// Checks the history of SQL reads and transactions through `start()`, on real processes that are killed and paused.
import { fork } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { killChild } from '../../bench/support/ipc.ts';
import { sqliteDriverName as driver } from '../../bench/support/sqlite-driver.ts';
import { endpointsOf } from '../service/support.ts';
import { temporaryFolder } from '../support/folders.ts';
import { until } from '../support/waiting.ts';

const FAULTS = Number(process.env.KONTIKI_KILLS ?? 18);
const IDS = ['n1', 'n2', 'n3'];
/** Longer than an election timeout, and than the lease of the write lock. */
const PAUSE_MS = 3000;

/**
 * The values of a counter give the only possible order of its calls. So a history is linearizable if no two increments
 * have the same result, no value is seen before an increment has attempted it, and no call misses a value that a call
 * had returned before it began. For a local read, only the earlier calls of its own process count.
 */
function firstViolation(calls) {
  const moments = calls.flatMap((call) => [
    { at: call.began, call, isEnd: false },
    { at: call.ended, call, isEnd: true },
  ]);
  const [highest, attempted, results] = [new Map(), new Set([0]), new Set()];
  const begin = ({ pid, kind, value }) => {
    const seen = kind === 'increment' ? value - 1 : value;
    return seen < (highest.get(kind === 'local' ? pid : 'all') ?? 0) ? 'is stale' : null;
  };
  const end = ({ pid, kind, value }) => {
    for (const key of [pid, 'all']) highest.set(key, Math.max(highest.get(key) ?? 0, value));
    if (kind === 'increment' && results.has(value)) return 'has lost an update';
    if (kind === 'increment') results.add(value);
    return attempted.has(value) ? null : 'has read an uncommitted value';
  };
  for (const { call, isEnd } of moments.sort((a, b) => a.at - b.at || a.isEnd - b.isEnd)) {
    const problem = call.kind === 'attempt' ? void attempted.add(call.value) : (isEnd ? end : begin)(call);
    if (problem) return `${JSON.stringify(call)} ${problem}`;
  }
  return null;
}

it(`keeps reads and transactions linearizable through ${FAULTS} kills and pauses`, async () => {
  const [folder, endpoints] = [temporaryFolder(), await endpointsOf(...IDS)];
  const journal = join(folder, 'journal');
  const children = new Map();
  const start = (id) => {
    const settings = JSON.stringify({ id, endpoints, directory: join(folder, id), driver, journal });
    const env = { ...process.env, KONTIKI_LOG_LEVEL: 'error' };
    children.set(
      id,
      fork(new URL('sql-histories-instance.mjs', import.meta.url), [settings], { execArgv: [], env }),
    );
  };
  const stop = () => Promise.all([...children.values()].map(killChild));
  const allIncrement = () => {
    const from = readFileSync(journal).length;
    const haveIncremented = () => {
      const text = readFileSync(journal).toString('utf8', from);
      return [...children.values()].every(({ pid }) => text.split(`[${pid},"increment"`).length > 20);
    };
    return until(haveIncremented, { what: 'increments on every instance', withinMs: 120_000, everyMs: 500 });
  };
  writeFileSync(journal, '');
  onTestFinished(stop);
  IDS.forEach(start);
  await allIncrement();
  for (let fault = 0; fault < FAULTS; fault += 1) {
    const id = IDS[fault % 3];
    const child = children.get(id);
    if (fault % 2 === 0) await killChild(child).then(() => start(id));
    else {
      child.kill('SIGSTOP');
      await sleep(PAUSE_MS);
      child.kill('SIGCONT');
    }
    await allIncrement();
  }
  await stop();

  const calls = readFileSync(journal, 'utf8')
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line))
    .map(([pid, kind, began, ended, value]) => ({ pid, kind, began, ended, value }));
  expect(firstViolation(calls)).toBeNull();
  for (const kind of ['read', 'local', 'increment']) {
    const ofKind = calls.filter((call) => call.kind === kind);
    console.log(`${kind}: ${ofKind.length} calls`);
    expect(firstViolation([...calls, { ...ofKind.at(-1), value: 1 }])).toContain('is stale');
  }
});
