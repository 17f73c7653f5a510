// Runs the service template as three processes with TLS, through kills, a pause, a lost quorum and a rolling restart.
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { freePorts } from '../../lab/worlds/world/processes/free-ports.ts';
import { temporaryFolder } from '../support/folders.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const IDS = ['n1', 'n2', 'n3'];
const INTERVAL_MS = 1000;
const PATIENTLY = { timeout: 120_000, interval: 50 };

/** Appended to the template. A job and a lock each increment a counter in an external store, in two steps. */
const AUDIT = `
const store = async (fields) => (await fetch(process.env.STORE + new URLSearchParams({ by: cluster.id, ...fields }))).json();
async function increment(name, token, more) {
  const value = await store({ name, token });
  await new Promise((resolve) => setTimeout(resolve, 100));
  if ((await store({ name, token, value: value + 1, ...more })) === null) throw new Error('fenced');
}
const options = { catchUpMax: 1000, retriesMax: 100, retryDelayMs: 0, onError: ({ message }) => console.log(message) };
cluster.jobs.schedule('audit', ${INTERVAL_MS}, ({ scheduledFor, token }) => increment('job', token, { at: +scheduledFor }), options);
while ((await cluster.readiness()).reason !== 'the service is closed')
  await cluster.locks.request('audit', ({ token }) => increment('lock', token)).catch(() => {});
`;

it('every occurrence of a job completes, and no two holders pass the fence', async () => {
  const cwd = temporaryFolder(join(ROOT, 'dist'));
  const template = readFileSync(join(ROOT, 'examples/service/server.mjs'), 'utf8');
  cpSync(join(ROOT, 'examples/service'), cwd, { recursive: true });
  writeFileSync(join(cwd, 'server.mjs'), template + AUDIT);
  const ports = await freePorts(6);

  // The store refuses a token below the highest that it has seen, as a fenced resource does.
  const counters = { job: { highest: 0, value: 0, writes: 0 }, lock: { highest: 0, value: 0, writes: 0 } };
  const holders = new Map<string, Set<string>>();
  const occurrences: number[] = [];
  let refusals = 0;
  let onRead = (_name: string, _by: string): void => {};
  const store = createServer((request, response) => {
    const {
      name,
      token,
      value,
      at,
      by = '',
    } = Object.fromEntries(new URLSearchParams(request.url?.slice(2)));
    const counter = counters[name as 'job'];
    holders.set(`${name} ${token}`, (holders.get(`${name} ${token}`) ?? new Set<string>()).add(by));
    counter.highest = Math.max(counter.highest, Number(token));
    const isStale = Number(token) < counter.highest;
    if (isStale) refusals += 1;
    else if (value === undefined) onRead(String(name), by);
    else {
      counter.value = Number(value);
      counter.writes += 1;
      if (at !== undefined) occurrences.push(Number(at));
    }
    response.setHeader('connection', 'close').end(JSON.stringify(isStale ? null : counter.value));
  }).listen(0, '127.0.0.1');
  await once(store, 'listening');

  const KONTIKI_ENDPOINTS = IDS.map((id, at) => `${id}=127.0.0.1:${ports[at]}`).join();
  const STORE = `http://127.0.0.1:${(store.address() as AddressInfo).port}/?`;
  const env = {
    PATH: process.env.PATH,
    NODE_ENV: 'production',
    KONTIKI_ENDPOINTS,
    KONTIKI_CERTS: 'certs',
    STORE,
  };
  const kontiki = async (...args: string[]) =>
    (await promisify(execFile)(process.execPath, [join(ROOT, 'dist/cli/main.js'), ...args], { cwd, env }))
      .stdout;
  const children = new Map<string, ChildProcess>();
  const urlOf = (id: string) => `http://127.0.0.1:${ports[3 + IDS.indexOf(id)]}`;
  const statusOf = (id: string, path: string) =>
    fetch(urlOf(id) + path).then(
      ({ status }) => status,
      () => 0,
    );
  const launch = async (id: string) => {
    const own = { KONTIKI_ID: id, KONTIKI_DIRECTORY: id, PORT: new URL(urlOf(id)).port, LOG_LEVEL: 'error' };
    children.set(
      id,
      spawn(process.execPath, ['server.mjs'], { cwd, env: { ...env, ...own }, stdio: ['ignore', 2, 2] }),
    );
    await expect.poll(() => statusOf(id, '/ready'), PATIENTLY).toBe(200);
  };
  const stop = async (id: string, signal: NodeJS.Signals) => {
    const child = children.get(id) as ChildProcess;
    return child.kill(signal) ? (await once(child, 'exit'))[0] : child.exitCode;
  };
  /** Signals the next instance that is between its read and its write. */
  const signalHolder = (of: string, signal: NodeJS.Signals) =>
    new Promise<string>((resolve) => {
      onRead = (name, by) => {
        if (name !== of) return;
        onRead = () => {};
        children.get(by)?.kill(signal);
        resolve(by);
      };
    });
  const progress = async () => {
    for (const counter of Object.values(counters))
      await expect.poll(() => counter.writes, PATIENTLY).toBeGreaterThan(counter.writes + 3);
  };
  let isVisiting = true;
  onTestFinished(async () => {
    isVisiting = false;
    await Promise.all([...children.keys()].map((id) => stop(id, 'SIGKILL')));
    store.close();
  });

  await kontiki('certs', 'certs', '--members', IDS.join());
  await Promise.all(IDS.map(launch));
  const visits: number[] = [];
  const visiting = IDS.map(async (id) => {
    for (; isVisiting; await sleep(100)) {
      const response = await fetch(`${urlOf(id)}/visits/ada`, { method: 'POST' }).catch(() => null);
      if (response?.ok) visits.push(((await response.json()) as { visits: number }).visits);
    }
  });
  await progress();
  expect(await kontiki('status')).toContain('leader');

  for (const name of ['job', 'lock']) {
    const killed = await signalHolder(name, 'SIGKILL');
    await progress();
    await launch(killed);
    const refusalsBefore = refusals;
    const paused = await signalHolder(name, 'SIGSTOP');
    await progress();
    children.get(paused)?.kill('SIGCONT');
    await expect.poll(() => refusals, PATIENTLY).toBeGreaterThan(refusalsBefore);
  }

  await Promise.all([stop('n1', 'SIGKILL'), stop('n2', 'SIGKILL')]);
  await expect.poll(() => statusOf('n3', '/ready'), PATIENTLY).toBe(503);
  await sleep(12_000);
  expect(await statusOf('n3', '/live')).toBe(200);
  await Promise.all([launch('n1'), launch('n2')]);
  await progress();

  for (const id of IDS) {
    expect(await stop(id, 'SIGTERM')).toBe(0);
    await launch(id);
  }
  const endedAt = Date.now();
  await expect.poll(() => occurrences.at(-1), PATIENTLY).toBeGreaterThan(endedAt);
  isVisiting = false;
  await Promise.all(visiting);

  const done = [...new Set(occurrences)];
  expect(done).toEqual(done.map((_, at) => (done[0] as number) + at * INTERVAL_MS));
  for (const { value, writes } of Object.values(counters)) expect(value).toBe(writes);
  expect([...holders].filter(([, ids]) => ids.size > 1)).toEqual([]);
  expect(visits.length).toBeGreaterThan(0);
  expect(new Set(visits).size).toBe(visits.length);
  console.log(
    `${done.length} occurrences (${occurrences.length - done.length} repeated), ${counters.lock.writes} writes under the lock, ` +
      `${refusals} refused by the fence, ${visits.length} visits`,
  );
}, 900_000);
