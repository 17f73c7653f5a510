import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { CommandRefused, RaftNode } from 'kontiki';
import { type SqliteOptions, sqliteStateMachine } from 'kontiki/sqlite';
import { fileStorage } from 'kontiki/storage';
import { memoryNetwork } from 'kontiki/transport';
import { expect, it, onTestFinished, vi } from 'vitest';
import { connectSqlite } from '../../bench/support/sqlite-driver.ts';
import { scratchDirectory } from './driven-machine.ts';

type Options = Partial<SqliteOptions<string, unknown, string, unknown>>;

const TABLE = 'CREATE TABLE t (v UNIQUE)';

/** Opens the only member of a cluster. Its commands and queries are SQL text. */
async function open(
  directory: string,
  options: Options = {},
): Promise<RaftNode<string, unknown, string, unknown>> {
  const node = await RaftNode.open({
    id: 'a',
    bootstrap: { members: [{ id: 'a', address: 'a' }] },
    storage: fileStorage({ directory: join(directory, 'raft') }),
    transport: memoryNetwork().transport('a'),
    requestTimeoutMs: 60_000,
    stateMachine: sqliteStateMachine<string, unknown, string, unknown>({
      directory: join(directory, 'sqlite'),
      connect: connectSqlite,
      migrations: [TABLE],
      apply: (db, sql) => db.prepare(sql).all(),
      query: (db, sql) => db.prepare(sql).all(),
      ...options,
    }),
  });
  onTestFinished(() => node.close());
  await node.ready();
  return node;
}

it('a restart applies nothing again, and keeps the results of a session and the migrated schema', async () => {
  const directory = scratchDirectory();
  const migrations = [TABLE, 'ALTER TABLE t ADD w DEFAULT 2'];
  const insert = 'INSERT INTO t (v) VALUES (1) RETURNING v';
  const first = await open(directory, { migrations });
  const session = await first.session();
  const resume = session.token;
  await session.propose(insert);
  await expect(first.propose(insert)).rejects.toThrow(CommandRefused);
  await first.activateVersion(2);
  await first.close();

  const apply = vi.fn();
  const second = await open(directory, { migrations, apply });
  expect(await (await second.session({ resume })).propose(insert)).toEqual([{ v: 1 }]);
  expect(await second.read('SELECT * FROM t')).toEqual([{ v: 1, w: 2 }]);
  expect(apply).not.toHaveBeenCalled();
});

it('corruption that a command finds stops the replica, and the next start rebuilds the database', async () => {
  const directory = scratchDirectory();
  const first = await open(directory);
  await first.propose('INSERT INTO t VALUES (1)');
  await first.snapshot();
  await first.propose('INSERT INTO t VALUES (2)');
  const [{ rootpage }] = (await first.read(`SELECT rootpage FROM sqlite_schema WHERE name = 't'`)) as [
    { rootpage: number },
  ];
  await first.close();
  const path = join(directory, 'sqlite', 'state.db');
  writeFileSync(path, readFileSync(path).fill(0xff, (rootpage - 1) * 4096, rootpage * 4096));

  const second = await open(directory);
  const stopped = new Promise((resolve) => second.once('stopped', resolve));
  await expect(second.propose('INSERT INTO t VALUES (3)')).rejects.not.toThrow(CommandRefused);
  expect(await stopped).toMatchObject({ error: { message: expect.stringContaining('malformed') } });
  await second.close();
  expect(await (await open(directory)).read('SELECT v FROM t ORDER BY v')).toEqual([
    { v: 1 },
    { v: 2 },
    { v: 3 },
  ]);
});

it('a timer changes the database and emits an event', async () => {
  let fired = (_sequence: number): void => {};
  const sequence = new Promise<number>((resolve) => {
    fired = resolve;
  });
  const node = await open(scratchDirectory(), {
    apply: (_db, name, meta) => meta.timers?.set(name, 0),
    events: { fired: {} },
    timers: {
      fire(db, { name }, meta) {
        db.prepare('INSERT INTO t VALUES (?)').run(name);
        fired(meta.emit('fired', name));
      },
    },
  });
  await node.propose('alarm');
  expect([await sequence, await node.read('SELECT v FROM t')]).toEqual([1, [{ v: 'alarm' }]]);
});
