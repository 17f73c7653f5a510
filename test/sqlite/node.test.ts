import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { CommandRefused, RaftNode } from 'kontiki';
import { type SqliteOptions, sqliteStateMachine } from 'kontiki/sqlite';
import { fileStorage } from 'kontiki/storage';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { connectSqlite } from '../../bench/support/sqlite-driver.ts';
import { temporaryFolder } from '../support/folders.ts';
import { singleNode } from '../support/replicas.ts';
import { gate } from '../support/waiting.ts';

type Options = Partial<SqliteOptions<string, unknown, string, unknown>>;

const TABLE = 'CREATE TABLE t (v UNIQUE)';

/** Opens the only member of a cluster. Its commands and queries are SQL text. */
async function open(
  directory: string,
  options: Options = {},
): Promise<RaftNode<string, unknown, string, unknown>> {
  const node = await RaftNode.open({
    ...singleNode('a'),
    storage: fileStorage({ directory: join(directory, 'raft') }),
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
  const directory = temporaryFolder();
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

describe('a corrupt page', () => {
  /** Returns a directory with a snapshot of one row, a second row in the log, and a database whose table is corrupt. */
  async function corrupted(): Promise<string> {
    const directory = temporaryFolder();
    const node = await open(directory);
    await node.propose('INSERT INTO t VALUES (1)');
    await node.snapshot();
    await node.propose('INSERT INTO t VALUES (2)');
    const [{ page }] = (await node.read(`SELECT rootpage AS page FROM sqlite_schema WHERE name = 't'`)) as [
      { page: number },
    ];
    await node.close();
    const path = join(directory, 'sqlite', 'state.db');
    writeFileSync(path, readFileSync(path).fill(0xff, (page - 1) * 4096, page * 4096));
    return directory;
  }
  const valuesIn = async (directory: string): Promise<unknown> =>
    (await open(directory)).read('SELECT v FROM t NOT INDEXED');

  it('stops the replica at a command, and the next start rebuilds the database', async () => {
    const directory = await corrupted();
    const node = await open(directory);
    const stopped = new Promise((resolve) => node.once('stopped', resolve));
    await expect(node.propose('INSERT INTO t VALUES (3)')).rejects.not.toThrow(CommandRefused);
    expect(await stopped).toMatchObject({ error: { message: expect.stringContaining('malformed') } });
    await node.close();
    expect(await valuesIn(directory)).toEqual([{ v: 1 }, { v: 2 }, { v: 3 }]);
  });

  it('does not get into a snapshot', async () => {
    const directory = await corrupted();
    const node = await open(directory);
    for (const event of ['digest-failed', 'snapshot-failed'] as const) node.on(event, () => {});
    await expect(node.snapshot()).rejects.toThrow('malformed');
    await node.close();
    expect(await valuesIn(directory)).toEqual([{ v: 1 }, { v: 2 }]);
  });
});

it('a timer changes the database and emits an event', async () => {
  const [sequence, fired] = gate<number>();
  const node = await open(temporaryFolder(), {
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

it('a query receives its signal with the option querySignal', async () => {
  const query: Options['query'] = (_db, _sql, context) => context?.signal.aborted;
  expect(await (await open(temporaryFolder(), { query, querySignal: true })).read('')).toBe(false);
});
