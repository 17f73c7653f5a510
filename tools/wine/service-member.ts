/** One process of the service check: an application of `kontiki/service`, driven by its parent. */

import { start } from '../../src/service/index.ts';
import { answerCalls, childSettings, RAFT } from './processes.ts';
import { driver } from './service-module.ts';

const { id, directory, members } = childSettings();
const timeout = { timeoutMs: 60_000 };
const seen = { leader: '', installed: new Set<unknown>() };

async function open() {
  const service = await start({
    id,
    directory,
    endpoints: members.map((member) => `${member.id}=${member.address}`),
    module: new URL('./service-module.js', import.meta.url),
    sql: { driver, migrations: ['CREATE TABLE visits (n INTEGER PRIMARY KEY, padding BLOB)'] },
    node: { raft: RAFT, requestTimeoutMs: timeout.timeoutMs },
    coordinator: { ttlMs: 20_000 },
    waitUntilReady: false,
  });
  return service.on('event', ({ group, name, event }) => {
    if (name === 'leader-changed' && group === 'sql') seen.leader = event.leader ?? '';
    if (name === 'snapshot-installed') seen.installed.add(group);
  });
}

const calls = open().then((opened) => {
  let service = opened;
  return {
    leader: () => seen.leader,
    installed: () => [...seen.installed].sort(),
    /** Adds one to the count of each group. The rows are large enough to cause checkpoints. */
    async increment() {
      const transaction = await service.sql.transaction('write');
      const next = Number((await transaction.execute('SELECT count(*) FROM visits')).rows[0]?.[0]) + 1;
      await transaction.execute({ sql: 'INSERT INTO visits (n) VALUES (?)', args: [next] });
      await transaction.commit();
      await service.sql.execute('UPDATE visits SET padding = zeroblob(200000) WHERE n = ?', [next]);
      const stored = await service.kv.update('count', (count) => Number(count ?? 0) + 1);
      return [stored, next, await service.machine().propose(1)];
    },
    async counts(consistency: 'linearizable' | 'local') {
      const sql = 'SELECT count(*) FROM visits WHERE length(padding) = 200000';
      return [
        (await service.kv.get('count', { consistency }))?.value,
        (await service.sql.execute({ sql, consistency })).rows[0]?.[0],
        await service.machine().read(undefined, { consistency }),
      ];
    },
    /** Holds a lock, and a key with a lease, until the process dies. Resolves with the fencing token. */
    hold: () =>
      new Promise<number>((resolve, reject) => {
        const holding = service.locks.request('lock', async ({ lease, token }) => {
          await service.kv.put('holder', id, { lease });
          await new Promise(() => resolve(token));
        });
        holding.catch(reject);
      }),
    tryLock: () => service.locks.request('lock', { ifAvailable: true }, (lock) => lock?.token ?? null),
    /** Resolves with the first changes of the keys with this prefix. */
    async changes(prefix: string, count: number) {
      const changes: unknown[] = [];
      for await (const change of service.kv.watch({ prefix, initial: true, ...timeout }))
        if (changes.push(change.type === 'put' ? change.value : null) === count) break;
      return changes;
    },
    schedule() {
      service.jobs.schedule('job', 500, async ({ scheduledFor, lock }) => {
        await service.kv.put(`runs/${scheduledFor.getTime()}`, scheduledFor.getTime(), { ifLock: lock });
      });
    },
    close: () => service.close(),
    async open() {
      service = await open();
    },
  };
});
export type MemberCalls = Awaited<typeof calls>;
answerCalls(calls);
