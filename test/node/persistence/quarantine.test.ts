import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { hooks, type Persistence, RaftNode, StateDamaged } from 'kontiki';
import { fileStorage } from 'kontiki/storage';
import { memoryNetwork } from 'kontiki/transport';
import { Level } from 'level';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { connectSqlite } from '../../../bench/support/sqlite-driver.ts';
import { type LevelDatabase, levelStateMachine } from '../../../src/level/index.ts';
import { DrivenMachine } from '../../sqlite/driven-machine.ts';
import { temporaryFolder } from '../../support/folders.ts';

const position = { index: 1, term: 1, cluster: 'first' };

async function closedSqlite(): Promise<string> {
  const driven = await DrivenMachine.open();
  await driven.exec(`INSERT INTO t (v) VALUES ('precious')`);
  await driven.persistence.close();
  return driven.directory;
}

describe('the SQLite adapter', () => {
  it('moves its state to a folder from which it opens, keeps three, and then refuses', async () => {
    const driven = await DrivenMachine.open();
    const folders = [];
    for (const value of [1, 2, 3]) {
      await driven.exec(`INSERT INTO t (v) VALUES (${value})`);
      folders.push(String(await driven.persistence.quarantine?.()));
    }
    await driven.exec('INSERT INTO t (v) VALUES (4)');
    await expect(driven.persistence.quarantine?.()).rejects.toMatchObject({
      reason: 'quarantine-full',
      message: expect.stringContaining(folders.join(', ')),
    });
    await driven.persistence.close();
    const states = [...folders, driven.directory].map((directory) => DrivenMachine.open({ directory }));
    expect((await Promise.all(states)).map((state) => state.values())).toEqual([[1], [2], [3], [4]]);
  });

  it('keeps a file that is no database byte for byte', async () => {
    const directory = temporaryFolder();
    const bytes = Buffer.alloc(5000, 'encrypted');
    writeFileSync(join(directory, 'state.db'), bytes);
    const { persistence } = new DrivenMachine({ directory });
    await expect(persistence.open()).rejects.toThrow(StateDamaged);
    expect(readFileSync(join(String(await persistence.quarantine?.()), 'state.db'))).toEqual(bytes);
  });

  it('keeps a write-ahead log whose database is gone', async () => {
    const driven = await DrivenMachine.open();
    await driven.exec(`INSERT INTO t (v) VALUES ('precious')`);
    const directory = driven.crashImage();
    rmSync(join(directory, 'state.db'));
    const { persistence } = new DrivenMachine({ directory });
    await expect(persistence.open()).rejects.toThrow(StateDamaged);
    expect(
      readFileSync(join(String(await persistence.quarantine?.()), 'state.db-wal')).includes('precious'),
    ).toBe(true);
  });

  it('takes rows without a position for damage, unless the migrations insert exactly those', async () => {
    const directory = await closedSqlite();
    const connection = connectSqlite(join(directory, 'state.db'));
    connection.exec('DROP TABLE kontiki_position');
    connection.close();
    await expect(DrivenMachine.open({ directory })).rejects.toThrow(/holds data, but not the log position/);
    const seeded = {
      directory: temporaryFolder(),
      migrations: ['CREATE TABLE t (id, v); INSERT INTO t VALUES (1, 2)'],
    };
    await (await DrivenMachine.open(seeded)).persistence.close();
    expect((await DrivenMachine.open(seeded)).values()).toEqual([2]);
  });

  it.each(['staged.db', 'ready.db'])("leaves another program's %s and its own state alone", async (name) => {
    const directory = await closedSqlite();
    const foreign = connectSqlite(join(directory, name));
    foreign.exec('CREATE TABLE theirs (a)');
    foreign.close();
    const files = (): Buffer[] => [name, 'state.db'].map((one) => readFileSync(join(directory, one)));
    const before = files();
    await expect(DrivenMachine.open({ directory })).rejects.toThrow(
      `${name} was not created by kontiki/sqlite`,
    );
    expect(files()).toEqual(before);
  });

  it.each(['runs', 'fails to open'])(
    'warns by default where the old state is, if the node %s',
    async (outcome) => {
      const directory = temporaryFolder();
      const warnings = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
      onTestFinished(() => warnings.mockRestore());
      const open = (transport = memoryNetwork().transport('a')) =>
        RaftNode.open({
          id: 'a',
          bootstrap: { members: [{ id: 'a', address: 'a' }] },
          storage: fileStorage({ directory: join(directory, 'raft') }),
          transport,
          stateMachine: new DrivenMachine({ directory: join(directory, 'sqlite') }).machine,
        });
      const run = async (): Promise<void> => {
        const node = await open();
        await node.ready();
        await node.close();
      };
      await run();
      cpSync(await closedSqlite(), join(directory, 'sqlite'), { recursive: true });
      const broken = Object.assign(memoryNetwork().transport('a'), {
        open: () => Promise.reject(new Error('in use')),
      });
      await (outcome === 'runs' ? run() : expect(open(broken)).rejects.toThrow('in use'));
      expect(warnings.mock.calls.map(([text]) => text)).toEqual([
        expect.stringMatching(/rebuilds its state machine: .*is damaged.*kept in .*quarantined-1$/),
      ]);
    },
  );
});

describe('the Level adapter', () => {
  function levelOn(database: LevelDatabase<string, string>, more = {}) {
    const machine = levelStateMachine({
      database,
      apply: (db, value: string) => db.put('key', value),
      query: (db) => db.get('key'),
      ...more,
    });
    const persistence = machine[hooks].persistence as Persistence;
    onTestFinished(async () => persistence.close());
    const store = async (value: string): Promise<void> => {
      await machine.apply(value, position);
      await persistence.commit({ position, records: new Map() });
      await persistence.sync();
    };
    return { persistence, store, value: () => machine.query(null) };
  }

  async function valueIn(database: LevelDatabase<string, string>): Promise<unknown> {
    const { persistence, value } = levelOn(database);
    await persistence.open();
    return value();
  }

  it.each(['by default', 'with a `destroy` that deletes the whole directory'])(
    'moves its files aside %s',
    async (how) => {
      const directory = join(temporaryFolder(), 'level');
      const destroy = async (): Promise<void> => rmSync(directory, { recursive: true });
      const { persistence, store, value } = levelOn(
        new Level(directory),
        how === 'by default' ? {} : { destroy },
      );
      await persistence.open();
      await store('precious');
      const folder = String(await persistence.quarantine?.());
      expect(await value()).toBeUndefined();
      await persistence.discard();
      expect(await valueIn(new Level(folder))).toBe('precious');
    },
  );

  it('copies the keys of a sublevel to a sublevel of it, keeps three, and then refuses', async () => {
    const root = new Level(temporaryFolder());
    onTestFinished(() => root.close());
    const sublevel = root.sublevel('state');
    const { persistence, store, value } = levelOn(sublevel);
    await persistence.open();
    for (const number of [1, 2, 3]) {
      await store(`value ${number}`);
      expect(await persistence.quarantine?.()).toBe(`the sublevel quarantined-${number}`);
    }
    expect(await persistence.open()).toBeNull();
    await store('last');
    await expect(persistence.quarantine?.()).rejects.toMatchObject({
      reason: 'quarantine-full',
      message: expect.stringMatching(/3 earlier ones .*quarantined-1, .*quarantined-2, .*quarantined-3/),
    });
    expect([await value(), await valueIn(sublevel.sublevel('quarantined-2'))]).toEqual(['last', 'value 2']);
  });

  it('keeps the tables of a database that has lost its CURRENT file', async () => {
    const directory = temporaryFolder();
    const first = levelOn(new Level(directory));
    await first.persistence.open();
    await first.store('precious');
    await first.persistence.close();
    const tables = readdirSync(directory).filter((name) => name.endsWith('.ldb'));
    rmSync(join(directory, 'CURRENT'));
    mkdirSync(join(directory, 'raft'));
    const { persistence } = levelOn(new Level(directory));
    await expect(persistence.open()).rejects.toThrow(StateDamaged);
    const kept = readdirSync(String(await persistence.quarantine?.()));
    expect([tables.length > 0, kept.filter((name) => /\.ldb$|raft/.test(name))]).toEqual([true, tables]);
  });

  it("discards only its own keys if another program's have appeared", async () => {
    const database = new Level(temporaryFolder());
    const { persistence, store, value } = levelOn(database);
    await persistence.open();
    await store('replaceable');
    await database.sublevel('theirs').put('key', 'precious');
    await persistence.discard();
    expect([await value(), await database.sublevel('theirs').get('key')]).toEqual([undefined, 'precious']);
  });
});
