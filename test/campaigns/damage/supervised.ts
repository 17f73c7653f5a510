import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, vi } from 'vitest';
import { endpointsOf } from '../../service/support.ts';
import { kontiki } from '../../support/cli.ts';

export const soon = (check) => vi.waitFor(check, { timeout: 60_000, interval: 250 });

/** A member whose process is restarted whenever it ends by itself. */
class Supervised {
  log = '';
  exits = 0;
  readonly options;
  #child = null;
  #callers = null;

  constructor(options) {
    this.options = options;
  }

  start() {
    const child = fork(new URL('instance.mjs', import.meta.url), [JSON.stringify(this.options)], {
      execArgv: [],
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    });
    const callers = [];
    this.#child = child;
    child.stderr.on('data', (text) => {
      this.log += text;
    });
    child.on('message', ([id, result, error]) => {
      if (id === -1) this.#callers = callers;
      else if (error === undefined) callers[id].resolve(result);
      else callers[id].reject(new Error(error));
    });
    child.on('exit', () => {
      this.#callers = null;
      for (const { reject } of callers) reject(new Error('the process has ended'));
      if (this.#child !== child) return;
      this.exits += 1;
      this.start();
    });
  }

  async kill() {
    const child = this.#child;
    this.#child = null;
    if (child !== null) await Promise.all([once(child, 'exit'), child.kill('SIGKILL')]);
  }

  call(...values) {
    return new Promise((resolve, reject) => {
      if (this.#callers === null || this.#child === null)
        reject(new Error(`${this.options.id} has not started`));
      else this.#child.send([this.#callers.push({ resolve, reject }) - 1, ...values], () => {});
    });
  }
}

/** Starts three supervised members, each with a caller that writes keys and one that writes rows. */
export async function clusterUnderLoad({ onTestFinished, onTestFailed }, options) {
  const root = mkdtempSync(join(tmpdir(), 'kontiki-damage-'));
  const ids = ['n1', 'n2', 'n3'];
  const endpoints = (await endpointsOf(...ids)).join();
  const sql = {
    driver: process.env.KONTIKI_SQLITE,
    migrations: ['CREATE TABLE t (key TEXT PRIMARY KEY, value TEXT)'],
  };
  const common = { endpoints, sql, waitUntilReady: false, node: { requestTimeoutMs: 3000 }, ...options };
  const members = ids.map((id) => new Supervised({ id, directory: join(root, id), ...common }));
  const acknowledged = { put: [], insert: [] };
  const textOf = (key) => key.repeat(40);
  let isLoaded = true;
  const load = async (member, call) => {
    for (let number = 0; isLoaded; number += 1) {
      const key = `k-${member.options.id}-${number}`;
      await member.call(call, key, textOf(key)).then(
        () => acknowledged[call].push(key),
        () => {},
      );
      await sleep(50);
    }
  };
  onTestFailed(() =>
    console.log(members.map(({ log }) => log.replace(/^ +at .*\n/gm, '').slice(-4000)).join('\n----\n')),
  );
  onTestFinished(async () => {
    isLoaded = false;
    await Promise.all(members.map((member) => member.kill()));
    rmSync(root, { recursive: true, maxRetries: 10 });
  });
  for (const member of members) member.start();
  const loads = members.flatMap((member) => [load(member, 'put'), load(member, 'insert')]);
  const cli = (...words) => kontiki(...words, '--endpoints', endpoints);
  return {
    root,
    endpoints,
    members,
    cli,
    async stopLoad() {
      isLoaded = false;
      await Promise.all(loads);
    },
    async writes(count) {
      for (const [keys, before] of Object.values(acknowledged).map((one) => [one, one.length]))
        await soon(() => expect(keys.length).toBeGreaterThan(before + count));
    },
    async expectHealth() {
      for (const member of members) expect(await member.call('readiness')).toMatchObject({ reason: 'ok' });
      const { code, out } = await cli('status', '--service');
      expect(code, out).toBe(0);
    },
    /** Returns the acknowledged writes that a member's reads do not show. */
    async missingOn(member) {
      const missing = async (read, due) => {
        const found = new Map(await member.call(read));
        return due.filter((key) => found.get(key) !== textOf(key));
      };
      return {
        keys: await missing('keys', [...acknowledged.put]),
        rows: await missing('rows', [...acknowledged.insert]),
      };
    },
  };
}
