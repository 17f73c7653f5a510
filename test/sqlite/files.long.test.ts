import { copyFileSync, readdirSync, readFileSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import { StateDamaged } from 'kontiki';
import { describe, expect, it, onTestFinished } from 'vitest';
import { connectSqlite } from '../../bench/support/sqlite-driver.ts';
import { nodeDisk } from '../../src/platform/files/node-disk.ts';
import { WalDatabase } from '../../src/sqlite/files/wal-database.ts';
import { goldenFile } from '../golden-file.ts';
import { bytesOf } from '../support/chunks.ts';
import { temporaryFolder } from '../support/folders.ts';
import { DrivenMachine, recordsOf } from './driven-machine.ts';

const MIB = 1024 * 1024;
const sizeOf = ({ directory }: DrivenMachine, name: string): number => statSync(join(directory, name)).size;
/** Writes enough for a checkpoint to be due. */
const BALLAST = `CREATE TABLE IF NOT EXISTS ballast (a); INSERT INTO ballast VALUES (zeroblob(${4 * MIB}))`;

/** Yields the bytes in pieces whose boundaries fall inside the header and inside pages. */
async function* chunksOf(bytes: Buffer): AsyncGenerator<Uint8Array> {
  yield bytes.subarray(0, 5);
  for (let offset = 5; offset < bytes.length; offset += 100_003)
    yield bytes.subarray(offset, offset + 100_003);
}

async function withValues(...values: number[]): Promise<DrivenMachine> {
  const driven = await DrivenMachine.open();
  await driven.exec(`INSERT INTO t (v) VALUES ${values.map((value) => `(${value})`).join()}`);
  return driven;
}

async function bareDatabase() {
  const path = join(temporaryFolder(), 'state.db');
  const database = await WalDatabase.open(path, { disk: nodeDisk(), connect: connectSqlite });
  onTestFinished(() => database.close());
  const write = (sql: string) => {
    database.writer.exec(`BEGIN; ${sql}; COMMIT`);
    return database.checkpointIfDue();
  };
  return { database, path, write };
}

describe('opening', () => {
  it('keeps the size of the page cache that connect() has set', async () => {
    const connect = (path: string) => {
      const connection = connectSqlite(path);
      connection.exec('PRAGMA cache_size = -64000');
      return connection;
    };
    const database = await WalDatabase.open(join(temporaryFolder(), 'state.db'), {
      disk: nodeDisk(),
      connect,
    });
    onTestFinished(() => database.close());
    expect(Number(Object(database.writer.prepare('PRAGMA cache_size').get()).cache_size)).toBe(-64000);
  });

  it('a crash keeps the data, the position and the records of the same commit', async () => {
    const driven = await DrivenMachine.open();
    expect([driven.stored, driven.machine.sqliteVersion]).toEqual([null, expect.stringMatching(/^3\./)]);
    driven.apply('INSERT INTO t (v) VALUES (1)');
    await driven.commit({ a: Uint8Array.of(1), b: Uint8Array.of(2), empty: new Uint8Array(0) });
    driven.apply('INSERT INTO t (v) VALUES (2)');
    await driven.commit({ a: null, b: Uint8Array.of(3) });
    driven.apply('INSERT INTO t (v) VALUES (3)');
    const [whole, torn] = [driven.crashImage(), driven.crashImage()];
    truncateSync(join(torn, 'state.db-wal'), sizeOf(driven, 'state.db-wal') - 1);
    await driven.persistence.close();
    for (const [directory, index, values, records] of [
      [whole, 2, [1, 2], { b: [3], empty: [] }],
      [driven.directory, 2, [1, 2], { b: [3], empty: [] }],
      [torn, 1, [1], { a: [1], b: [2], empty: [] }],
    ] as const) {
      const reopened = await DrivenMachine.open({ directory });
      expect(reopened.stored?.position).toEqual({ index, term: 1, cluster: 'first' });
      expect([reopened.values(), recordsOf(reopened.stored)]).toEqual([values, records]);
    }
  });

  it('a corrupt or truncated file is reported as damaged, and can be discarded', async () => {
    const driven = await withValues(1);
    await driven.persistence.close();
    const bytes = readFileSync(join(driven.directory, 'state.db'));
    for (const damaged of [Buffer.from(bytes).fill(7, 0, 100), bytes.subarray(0, 8192)]) {
      const directory = temporaryFolder();
      writeFileSync(join(directory, 'state.db'), damaged);
      const reopened = new DrivenMachine({ directory });
      await expect(reopened.persistence.open()).rejects.toThrow(StateDamaged);
      await reopened.persistence.discard();
      expect(reopened.values()).toEqual([]);
    }
  });

  it.each(['log_index = 3', 'term = 3', `cluster = 'firsu'`])(
    'a position that has changed to %s is reported as damaged',
    async (change) => {
      const { directory, persistence } = await withValues(1);
      await persistence.close();
      const connection = connectSqlite(join(directory, 'state.db'));
      connection.exec(`UPDATE kontiki_position SET ${change}`);
      connection.close();
      await expect(DrivenMachine.open({ directory })).rejects.toThrow(StateDamaged);
    },
  );

  it.each(['command', 'query', 'digest'])(
    'damage that a %s finds is fatal, and reported at the next opening',
    async (finder) => {
      const driven = await withValues(1);
      const page = Number(driven.rows(`SELECT rootpage FROM sqlite_schema WHERE name = 't'`)[0]?.rootpage);
      await driven.persistence.close();
      const { directory } = driven;
      const path = join(directory, 'state.db');
      writeFileSync(path, readFileSync(path).fill(0xff, (page - 1) * 4096, page * 4096));
      const reopened = await DrivenMachine.open({ directory });
      const sql = 'SELECT * FROM t NOT INDEXED';
      const find = async (): Promise<unknown> =>
        finder === 'digest'
          ? reopened.digest()
          : finder === 'query'
            ? reopened.rows(sql)
            : reopened.apply(sql);
      await expect(find()).rejects.toThrow('malformed');
      expect(() => reopened.commit()).toThrow('malformed');
      expect(() => reopened.machine.snapshot()).toThrow('malformed');
      await reopened.persistence.close();
      const last = new DrivenMachine({ directory });
      await expect(last.persistence.open()).rejects.toThrow(StateDamaged);
      await last.persistence.discard();
      expect(readdirSync(directory)).not.toContain('damaged');
    },
  );

  it("refuses a directory that is in use, and another program's database", async () => {
    const { directory } = await DrivenMachine.open();
    await expect(DrivenMachine.open({ directory })).rejects.toMatchObject({ code: 'ELOCKED' });
    const path = join(temporaryFolder(), 'state.db');
    const foreign = connectSqlite(path);
    foreign.exec('CREATE TABLE precious (a)');
    foreign.close();
    const before = readFileSync(path);
    await expect(DrivenMachine.open({ directory: join(path, '..') })).rejects.toThrow(
      'not created by kontiki/sqlite',
    );
    expect(readFileSync(path).equals(before)).toBe(true);
  });
});

describe('checkpoints', () => {
  it('run outside the commit, and keep the WAL small', async () => {
    const driven = await withValues(1);
    expect(driven.commit()).toBeUndefined();
    driven.apply((db) => db.exec(BALLAST));
    const checkpoint = driven.commit();
    expect(sizeOf(driven, 'state.db')).toBeLessThan(MIB);
    await checkpoint;
    expect(sizeOf(driven, 'state.db')).toBeGreaterThan(4 * MIB);
    driven.apply('INSERT INTO t (v) VALUES (2)');
    expect(driven.commit()).toBeUndefined();
    expect(sizeOf(driven, 'state.db-wal')).toBe(4 * MIB);
  });

  it('a reader that blocks a checkpoint does not endanger a snapshot', async () => {
    const driven = await withValues(1);
    const outsider = connectSqlite(join(driven.directory, 'state.db'));
    outsider.exec('BEGIN; SELECT * FROM t');
    await driven.exec(`${BALLAST}; INSERT INTO t (v) VALUES (2)`);
    expect(driven.commit()).toBeUndefined();
    const chunks = driven.machine.snapshot();
    outsider.exec('COMMIT');
    await driven.exec('DELETE FROM t');
    outsider.exec('PRAGMA busy_timeout = 0; PRAGMA wal_checkpoint(TRUNCATE)');
    outsider.close();
    await driven.exec('INSERT INTO t (v) VALUES (3)');
    const target = await DrivenMachine.open();
    await target.restore(chunks);
    expect(target.values()).toEqual([1, 2]);
  });

  it('resume after a snapshot that has failed', async () => {
    const { database, path, write } = await bareDatabase();
    const chunks = database.snapshot(() => Promise.reject(new Error('corrupt')));
    await expect(bytesOf(chunks)).rejects.toThrow('corrupt');
    await write(BALLAST);
    expect(statSync(path).size).toBeGreaterThan(4 * MIB);
  });

  it('resume after a snapshot that is closed before its first chunk', async () => {
    const driven = await withValues(1);
    const iterator = driven.machine.snapshot()[Symbol.asyncIterator]();
    await driven.exec(BALLAST);
    expect(sizeOf(driven, 'state.db')).toBeLessThan(MIB);
    await iterator.return?.();
    await driven.commit();
    expect(sizeOf(driven, 'state.db')).toBeGreaterThan(4 * MIB);
  });
});

describe('snapshots', () => {
  it.each(['in the WAL', 'checkpointed'])(
    'exclude the commands that are applied meanwhile: state %s',
    async (where) => {
      const source = await withValues(1, 2);
      if (where === 'checkpointed') await source.exec(BALLAST);
      const [chunks, digest] = [source.machine.snapshot(), source.digest()];
      await source.exec(`DELETE FROM t; ${BALLAST}`);
      await digest;
      await source.exec('INSERT INTO t (v) VALUES (3)');
      const target = await withValues(9);
      await target.exec('CREATE TABLE stale (a)');
      await target.commit({ old: Uint8Array.of(1) });
      await target.restore(chunksOf(await bytesOf(chunks)));
      expect([target.values(), await target.digest()]).toEqual([[1, 2], await digest]);
      const { stored } = await DrivenMachine.open({ directory: target.crashImage() });
      expect([stored?.position, recordsOf(stored)]).toEqual([
        { index: 77, term: 5, cluster: 'second' },
        { new: [7] },
      ]);
    },
  );

  it('a restore that fails leaves the old state and no other files', async () => {
    const bytes = await bytesOf((await withValues(1)).machine.snapshot());
    const target = await withValues(9);
    const files = readdirSync(target.directory);
    async function* failing(): AsyncGenerator<Uint8Array> {
      yield bytes;
      throw new Error('wrong digest');
    }
    // Earlier releases put the WAL into their snapshots.
    const { directory } = await withValues(1);
    const [database, wal] = ['state.db', 'state.db-wal'].map((name) =>
      readFileSync(join(directory, name)),
    ) as [Buffer, Buffer];
    const withWal = Buffer.concat([bytes.subarray(0, 24), database, wal]);
    withWal.writeBigUInt64BE(BigInt(database.length), 8);
    withWal.writeBigUInt64BE(BigInt(wal.length), 16);
    for (const [chunks, message] of [
      [failing(), 'wrong digest'],
      [chunksOf(bytes.subarray(0, -1)), 'were expected'],
      [chunksOf(Buffer.alloc(100)), 'not written by'],
      [chunksOf(withWal.fill(0xab, withWal.length - 9)), 'is damaged'],
    ] as const) {
      await expect(target.restore(chunks)).rejects.toThrow(message);
      expect([target.values(), readdirSync(target.directory)]).toEqual([[9], files]);
    }
  });

  it('a crash during a restore leaves the old state or the new one, never the old WAL on the new file', async () => {
    const [old, restored] = [await withValues(9), await withValues(1)];
    await restored.persistence.close();
    for (const [name, values] of [
      ['staged.db', [9]],
      ['ready.db', [1]],
    ] as const) {
      const directory = old.crashImage();
      copyFileSync(join(restored.directory, 'state.db'), join(directory, name));
      expect((await DrivenMachine.open({ directory })).values()).toEqual(values);
      expect(readdirSync(directory)).not.toContain(name);
    }
  });

  it('closing ends a snapshot, a digest and a restore that are in progress', async () => {
    const driven = await withValues(1);
    const bytes = await bytesOf(driven.machine.snapshot());
    await driven.exec(BALLAST);
    let closed: unknown;
    async function* closing(): AsyncGenerator<Uint8Array> {
      const [chunks, digest] = [driven.machine.snapshot(), driven.digest()];
      closed = driven.persistence.close();
      await Promise.all([closed, expect(digest).rejects.toThrow('closed')]);
      await expect(bytesOf(chunks)).rejects.toThrow('closed');
      yield bytes;
    }
    await expect(driven.restore(closing())).rejects.toThrow('state machine is closed');
    expect((await DrivenMachine.open({ directory: driven.directory })).index).toBe(2);
  });
});

describe('the digest', () => {
  it("ignores the layout of pages and Kontiki's records", async () => {
    const schema = 'CREATE TABLE k (a COLLATE NOCASE, b, PRIMARY KEY (b DESC, a)) WITHOUT ROWID';
    const [plain, churned] = [await withValues(1, 2), await withValues(1, 2)];
    await plain.exec(`${schema}; INSERT INTO k VALUES ('x', 1), ('Y', 1)`);
    await churned.exec(
      `CREATE TABLE gone (a); ${schema}; DROP TABLE gone; INSERT INTO k VALUES ('Y', 1), ('x', 1)`,
    );
    await churned.commit({ session: Uint8Array.of(1) });
    expect(await churned.digest()).toBe(await plain.digest());
  });

  it('changes with every value, type, rowid and schema object', async () => {
    const driven = await withValues(1);
    const digests = new Set([await driven.digest()]);
    const values = ['1.0', `'1'`, `x'31'`, 'NULL', `'null'`, `''`, `x''`, '0.1', '0.10000000000000002'];
    values.push(
      '9007199254740992',
      '9007199254740993',
      `CAST(x'ff' AS TEXT)`,
      `CAST(x'fe' AS TEXT)`,
      'char(0)',
    );
    const changes = [
      ...values.map((value) => `UPDATE t SET v = ${value}`),
      'CREATE INDEX i ON t (v, id)',
      'CREATE TABLE u (a); INSERT INTO u VALUES (1)',
      'UPDATE u SET rowid = 2',
      'CREATE TABLE c (id INTEGER PRIMARY KEY AUTOINCREMENT)',
      'INSERT INTO c DEFAULT VALUES; DELETE FROM c',
    ];
    for (const sql of changes) {
      await driven.exec(sql);
      digests.add(await driven.digest());
    }
    expect(digests.size).toBe(changes.length + 1);
  });

  it.each(['sqlite_autoindex_t_1', 'by_length', 'by_b'])(
    'finds a corrupt page of the index %s, which a snapshot would copy',
    async (name) => {
      const driven = await withValues(1);
      await driven.exec(`
        CREATE INDEX by_length ON t (length(v));
        CREATE INDEX partial ON t (v) WHERE v > 0;
        CREATE TABLE k (a PRIMARY KEY, b) WITHOUT ROWID;
        CREATE INDEX by_b ON k (b)`);
      await driven.digest();
      const page = Number(
        driven.rows(`SELECT rootpage FROM sqlite_schema WHERE name = '${name}'`)[0]?.rootpage,
      );
      await driven.persistence.close();
      const path = join(driven.directory, 'state.db');
      writeFileSync(path, readFileSync(path).fill(0xff, (page - 1) * 4096, page * 4096));
      const reopened = await DrivenMachine.open({ directory: driven.directory });
      await expect(reopened.digest()).rejects.toThrow('malformed');
    },
  );

  it('learns how much the WAL has grown since it began, so that it can speed up', async () => {
    const { database, write } = await bareDatabase();
    await database.read(async ({ walGrowthBytes }) => {
      expect(walGrowthBytes()).toBe(0);
      await write('CREATE TABLE a AS SELECT zeroblob(120000)');
      expect(walGrowthBytes()).toBeGreaterThan(100_000);
    });
  });

  it('yields to the event loop, and excludes the commands that are applied meanwhile', async () => {
    const driven = await DrivenMachine.open();
    await driven.exec(`WITH n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 500)
      INSERT INTO t (v) SELECT printf('%01000d', i) FROM n`);
    const expected = await driven.digest();
    let digest: unknown;
    driven.digest().then((value) => {
      digest = value;
    });
    let turns = 0;
    for (; digest === undefined; turns += 1) {
      await driven.exec('DELETE FROM t WHERE id = (SELECT max(id) FROM t)');
      await new Promise(setImmediate);
    }
    expect(digest).toBe(expected);
    expect(turns).toBeGreaterThanOrEqual(3);
  });
});

describe('format 1', () => {
  const unsupported = {
    reason: 'unsupported-version',
    message: expect.stringMatching(/(snapshot has format 2|database has format 6)/),
  };

  async function example(): Promise<DrivenMachine> {
    const driven = await withValues(1, 2);
    await driven.commit({ record: Uint8Array.of(7) });
    return driven;
  }

  /** Closes the state machine, and changes its database with another connection. */
  async function edited({ directory, persistence }: DrivenMachine, sql: string): Promise<string> {
    await persistence.close();
    const connection = connectSqlite(join(directory, 'state.db'));
    connection.exec(`${sql}; PRAGMA wal_checkpoint(TRUNCATE)`);
    connection.close();
    return directory;
  }

  // The bytes that SQLite writes depend on its version, so the golden files are only read.
  it('the golden database opens, and has the schema and the digest of a new one', async () => {
    const golden = await goldenFile('sqlite/state-1.db.gz', async () => {
      const { directory, persistence } = await example();
      await persistence.close();
      return gzipSync(readFileSync(join(directory, 'state.db')));
    });
    const directory = temporaryFolder();
    writeFileSync(join(directory, 'state.db'), gunzipSync(golden));
    const [opened, current] = [await DrivenMachine.open({ directory }), await example()];
    expect(opened.stored?.position).toEqual({ index: 1, term: 1, cluster: 'first' });
    expect([opened.values(), recordsOf(opened.stored)]).toEqual([[1, 2], { record: [7] }]);
    const schema = 'SELECT sql FROM sqlite_schema ORDER BY name';
    expect(current.rows(schema)).toEqual(opened.rows(schema));
    const digest = await goldenFile('sqlite/digest-1.txt', async () => String(await current.digest()));
    expect([await opened.digest(), await current.digest()]).toEqual([`${digest}`, `${digest}`]);
  });

  it('the golden snapshot is restored', async () => {
    const golden = await goldenFile('sqlite/snapshot-1.gz', async () =>
      gzipSync(await bytesOf((await example()).machine.snapshot())),
    );
    const target = await withValues(9);
    await target.restore(chunksOf(gunzipSync(golden)));
    expect(target.values()).toEqual([1, 2]);
  });

  it('a database of a later format is refused before its other tables are used', async () => {
    const later = 'UPDATE kontiki_format SET version = 6; ALTER TABLE kontiki_position ADD later';
    const directory = await edited(await example(), later);
    await expect(DrivenMachine.open({ directory })).rejects.toMatchObject(unsupported);
  });

  it('a database that has lost the version of its format is reported as damaged', async () => {
    const directory = await edited(await example(), 'DELETE FROM kontiki_format');
    await expect(DrivenMachine.open({ directory })).rejects.toThrow(StateDamaged);
  });

  it('a snapshot of a later format, or of a database of one, is refused and leaves the old state', async () => {
    const source = await example();
    const laterSnapshot = await bytesOf(source.machine.snapshot());
    laterSnapshot.write('ksqlite2');
    const connection = connectSqlite(join(source.directory, 'state.db'));
    connection.exec('UPDATE kontiki_format SET version = 6');
    connection.close();
    const target = await withValues(9);
    for (const bytes of [laterSnapshot, await bytesOf(source.machine.snapshot())]) {
      await expect(target.restore(chunksOf(bytes))).rejects.toMatchObject(unsupported);
      expect(target.values()).toEqual([9]);
    }
  });
});
