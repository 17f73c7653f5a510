import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { Level } from 'level';
import { describe, expect, expectTypeOf, onTestFinished, test, vi } from 'vitest';
import { CommandRefused, hooks, InvalidOptions, type Persistence, StateDamaged } from '../../src/index.ts';
import {
  type LevelDatabase,
  type LevelReader,
  type LevelTransaction,
  levelStateMachine,
} from '../../src/level/index.ts';
import { anchorKey, ownKeys, seal } from '../../src/level/layout.ts';
import { goldenFile } from '../golden-file.ts';
import { inPieces, itemsOf } from '../support/chunks.ts';
import { temporaryFolder } from '../support/folders.ts';

type Db = LevelTransaction<string, string>;
const binary = { keyEncoding: 'buffer', valueEncoding: 'buffer' } as const;
const positionAt = (index: number) => ({ index, term: 1, cluster: 'c' });

function newLevel(): Level {
  const directory = temporaryFolder();
  const level = new Level(directory);
  onTestFinished(() => level.close());
  return level;
}

/** Returns a state machine whose commands and queries are functions. */
function machineOn(database: LevelDatabase<string, string>) {
  const machine = levelStateMachine({
    database,
    apply: (db, work: (db: Db) => unknown) => work(db),
    query: (db, work: (db: LevelReader<string, string>) => unknown) => work(db),
    versions: { min: 1, max: 2 },
    migrate: async (db, { to }) => db.put('a', `${await db.get('a')} in version ${to}`),
  });
  const persistence = machine[hooks].persistence as Persistence;
  let index = 0;
  const apply = (work: (db: Db) => unknown) => machine.apply(work, { index: ++index, term: 1 });
  const commit = (records = new Map<string, Uint8Array | null>()) =>
    persistence.commit({ position: positionAt(index), records });
  return {
    machine,
    persistence,
    apply,
    commit,
    async put(entries: Record<string, string>) {
      await apply((db) => {
        for (const [key, value] of Object.entries(entries)) db.put(key, value);
      });
      await commit();
    },
    content: async () => machine.query(async (db) => Object.fromEntries(await itemsOf(db.iterator()))),
    restore: (chunks: AsyncIterable<Uint8Array>) =>
      machine.restore(chunks, {
        version: 1,
        position: positionAt(99),
        records: new Map([['new', Buffer.of(9)]]),
      }),
  };
}

async function opened(database: LevelDatabase<string, string> = newLevel()) {
  const subject = machineOn(database);
  await subject.persistence.open();
  return subject;
}

async function reopen(database: LevelDatabase<string, string>) {
  await database.close();
  const subject = machineOn(database);
  return { ...subject, stored: await subject.persistence.open() };
}

async function snapshotOf(entries: Record<string, string>): Promise<Buffer> {
  const source = await opened();
  await source.put(entries);
  return Buffer.concat(await itemsOf(source.machine.snapshot()));
}

const large = Object.fromEntries(['x', 'y', 'z'].map((key) => [key, key.repeat(1_100_000)]));

describe('commands', () => {
  test('gets and ranges see committed, uncommitted and own changes as one sorted map', async () => {
    const { apply, commit } = await opened();
    const model = new Map<string, string>();
    const key = fc.constantFrom('', '\0', 'a', 'a\0', 'ab', 'b', 'c', 'é', '\uffff', '😀');
    const range = fc.record(
      { gt: key, gte: key, lt: key, lte: key, reverse: fc.boolean(), limit: fc.integer({ min: -1, max: 4 }) },
      { requiredKeys: [] },
    );
    const command = fc.record({
      writes: fc.array(fc.tuple(key, fc.option(fc.string(), { freq: 2 })), { maxLength: 4 }),
      ranges: fc.array(fc.oneof(range, fc.record({ reverse: fc.boolean() })), { minLength: 3, maxLength: 3 }),
      commits: fc.boolean(),
    });
    const order = (a: string, b: string) => Buffer.compare(Buffer.from(a), Buffer.from(b));
    for (const { writes, ranges, commits } of await fc.sample(command, { numRuns: 200 })) {
      await apply(async (db) => {
        for (const [name, value] of writes) {
          expect(await db.get(name)).toBe(model.get(name));
          if (value === null) db.del(name);
          else db.put(name, value);
          if (value === null) model.delete(name);
          else model.set(name, value);
          expect(await db.get(name)).toBe(model.get(name));
        }
        for (const given of ranges as Parameters<Db['iterator']>[0][]) {
          const { gt, gte, lt, lte, reverse, limit = -1 } = given ?? {};
          const expected = [...model]
            .filter(
              ([name]) =>
                (gt === undefined || order(name, gt) > 0) && (gte === undefined || order(name, gte) >= 0),
            )
            .filter(
              ([name]) =>
                (lt === undefined || order(name, lt) < 0) && (lte === undefined || order(name, lte) <= 0),
            )
            .sort(([a], [b]) => (reverse ? order(b, a) : order(a, b)));
          expect(await itemsOf(db.iterator(given))).toEqual(limit < 0 ? expected : expected.slice(0, limit));
        }
      });
      if (commits) await commit();
    }
  });

  test('a query refuses a bound that is undefined, but a command replays as it first did', async () => {
    const { apply, commit, machine } = await opened();
    await apply((db) => db.put('a', '1'));
    await commit();
    const all = (range: object) => (db: LevelReader<string, string>) => itemsOf(db.iterator(range));
    for (const bound of ['gt', 'gte', 'lt', 'lte']) {
      await expect(machine.query(all({ [bound]: undefined }))).rejects.toThrow(`${bound} is undefined`);
      expect(await apply(all({ [bound]: undefined }))).toEqual([['a', '1']]);
    }
    expect(await machine.query(all({ limit: undefined, reverse: undefined }))).toEqual([['a', '1']]);
  });

  test('a refusal drops its own changes, and keeps those of earlier uncommitted commands', async () => {
    const { apply, commit, content } = await opened();
    await apply((db) => db.put('a', '1'));
    const refused = apply((db) => {
      db.del('a');
      db.put('b', '2');
      throw new CommandRefused('no');
    });
    await expect(refused).rejects.toThrow(CommandRefused);
    await commit();
    expect(await content()).toEqual({ a: '1' });
  });

  test('a failed read fails the command, even if the command catches the error', async () => {
    const level = newLevel();
    const { apply } = await opened(level);
    vi.spyOn(level, 'get').mockRejectedValue(new Error('EIO'));
    await expect(apply((db) => db.get('a').catch(() => 'ignored'))).rejects.toThrow('EIO');
    await expect(
      apply((db) => db.get('a').catch(() => Promise.reject(new CommandRefused('no')))),
    ).rejects.toThrow('EIO');
  });

  test('the database cannot be used after the command, or changed by a query', async () => {
    const { machine, apply } = await opened();
    const kept = (await apply((db) => db)) as Db;
    expect(() => kept.put('a', '1')).toThrow('had ended');
    await expect(machine.query((db) => (db as Db).del('a'))).rejects.toThrow('a query cannot change');
  });

  test("keys and values have the database's encodings, and buffers are copied", async () => {
    const database = newLevel().sublevel<Buffer, Buffer>('group', binary);
    const machine = levelStateMachine({
      database,
      async apply(db) {
        const bytes = Buffer.of(255);
        db.put(bytes, bytes);
        bytes.fill(0);
        (await db.get(Buffer.of(255)))?.fill(1);
        return itemsOf(db.iterator());
      },
      query() {},
    });
    await machine[hooks].persistence?.open();
    expect(await machine.apply(null, { index: 1, term: 1 })).toEqual([[Buffer.of(255), Buffer.of(255)]]);
  });

  test.each([true, false])(
    'a query sees no later commit (explicit snapshots: %s)',
    async (explicitSnapshots) => {
      const level = newLevel();
      Object.assign(level.supports, { explicitSnapshots });
      const { machine, put } = await opened(level);
      await put({ a: '1' });
      const batch = vi.spyOn(level, 'batch');
      const answer = machine.query(async (db) => {
        await db.get('a');
        await batch.mock.results[0]?.value;
        return [await db.get('a'), await itemsOf(db.iterator())];
      });
      await put({ a: '2' });
      expect(await answer).toEqual(['1', [['a', '1']]]);
    },
  );

  test('the types of keys and values are inferred from a database that is created inline', () => {
    const create = (path: string) =>
      [
        levelStateMachine({ database: new Level(path), apply: (db) => db, query() {} }),
        levelStateMachine({ database: new Level<Buffer, number>(path), apply: (db) => db, query() {} }),
      ] as const;
    type Given<At extends 0 | 1> = Awaited<ReturnType<ReturnType<typeof create>[At]['apply']>>;
    expectTypeOf<Given<0>>().toEqualTypeOf<Db>();
    expectTypeOf<Given<1>>().toEqualTypeOf<LevelTransaction<Buffer, number>>();
  });

  test('invalid options are all reported', () => {
    expect(() => levelStateMachine({ database: {} } as never)).toThrow(InvalidOptions);
    expect(() => levelStateMachine({ database: {} } as never)).toThrow(/apply.*\n.*query.*\n.*database/);
    const hooksOfTheWrongForm = { migrate: 'v2', timers: () => {}, migrations: [] };
    expect(() => levelStateMachine(hooksOfTheWrongForm as never)).toThrow(
      /migrate must be a function\n.*timers must be.*\n.*migrations: no such option/,
    );
  });
});

describe('persistence', () => {
  test('a trial runs each step on the changes of the one before, and keeps none', async () => {
    const seen: unknown[] = [];
    const machine = levelStateMachine({
      database: newLevel(),
      apply: () => {},
      query: (db) => db.get('a'),
      versions: { min: 1, max: 3 },
      async migrate(db, { to, isTrial }) {
        seen.push([to, isTrial, await db.get('a')]);
        db.put('a', `version ${to}`);
      },
    });
    const persistence = machine[hooks].persistence as Persistence;
    await persistence.open();
    await machine[hooks].tryMigrate?.({ from: 1, to: 3, index: 1, term: 1, isTrial: true });
    await persistence.commit({ position: positionAt(1), records: new Map() });
    expect([...seen, await machine.query(null)]).toEqual([
      [2, true, undefined],
      [3, true, 'version 2'],
      undefined,
    ]);
  });

  test('one batch stores data, migration, records and position, and closing drops the rest', async () => {
    const level = newLevel();
    const { machine, apply, commit } = await opened(level);
    await commit(new Map([['gone', Buffer.of(1)]]));
    const batch = vi.spyOn(level, 'batch');
    await apply((db) => db.put('a', '1'));
    await machine[hooks].migrate?.({ from: 1, to: 2, index: 1, term: 1 });
    await commit(
      new Map([
        ['gone', null],
        ['kept', Buffer.of(2)],
      ]),
    );
    await apply((db) => db.put('b', '2'));
    expect(batch).toHaveBeenCalledTimes(1);
    const { stored, content } = await reopen(level);
    expect(stored).toEqual({ position: positionAt(1), records: [['kept', Buffer.of(2)]] });
    expect(await content()).toEqual({ a: '1 in version 2' });
  });

  test.each([0, 1])('a database that lost batch %i and kept a later one is damaged', async (lost) => {
    const level = newLevel();
    const { put } = await opened(level);
    for (const at of [0, 1, 2]) {
      if (at === lost) vi.spyOn(level, 'batch').mockResolvedValueOnce(undefined as never);
      await put({ [at]: 'value' });
    }
    await expect(reopen(level)).rejects.toThrow(StateDamaged);
  });

  test('a corrupt value fails the snapshot and the next commit, and the next open reports it', async () => {
    const level = newLevel();
    const { machine, put, commit } = await opened(level);
    await put({ a: 'intact' });
    for (const [key, value] of await level.iterator<Buffer, Buffer>(binary).all())
      if (value.includes('intact')) await level.put(key, value.fill('X', 6), binary);
    await expect(itemsOf(machine.snapshot())).rejects.toThrow(StateDamaged);
    await expect(commit()).rejects.toThrow(StateDamaged);
    await expect(reopen(level)).rejects.toThrow(StateDamaged);
  });

  test('a database that does not open is damaged, and discard replaces it', async () => {
    const level = newLevel();
    await (await opened(level)).put({ a: '1' });
    await level.close();
    for (const name of readdirSync(level.location))
      if (name.startsWith('MANIFEST')) writeFileSync(join(level.location, name), 'not a manifest');
    const { persistence, put } = machineOn(level);
    await expect(persistence.open()).rejects.toThrow(StateDamaged);
    await persistence.discard();
    await put({ b: '2' });
    expect(await (await reopen(level)).content()).toEqual({ b: '2' });
  });

  test('discarding a sublevel leaves its neighbors alone', async () => {
    const level = newLevel();
    const [one, other] = [await opened(level.sublevel('one')), await opened(level.sublevel('other'))];
    await one.put({ a: '1' });
    await other.put({ a: '2' });
    await one.persistence.discard();
    expect((await reopen(level.sublevel('one'))).stored).toBeNull();
    expect(await other.content()).toEqual({ a: '2' });
  });

  test("a database with another program's keys is refused, but not as damaged", async () => {
    const level = newLevel();
    await level.put('mine', '1');
    const error = await opened(level).catch((thrown) => thrown);
    expect(error.message).toContain('keys that Kontiki did not write');
    expect(error).not.toBeInstanceOf(StateDamaged);
  });

  test('sync leaves no commit only in a log file, also for a sublevel', async () => {
    const level = newLevel();
    const { put, persistence } = await opened(level.sublevel('group'));
    await put({ a: '1' });
    await persistence.sync();
    await level.close();
    for (const name of readdirSync(level.location))
      if (name.endsWith('.log')) rmSync(join(level.location, name));
    await level.open();
    expect(await (await opened(level.sublevel('group'))).content()).toEqual({ a: '1' });
  });
});

describe('snapshots', () => {
  test('a snapshot and a digest show the state at their call, while commits continue', async () => {
    const { machine, put } = await opened();
    await put({ a: '1', b: '' });
    const [chunks, digest] = [machine.snapshot(), machine[hooks].digest?.()];
    await put({ a: '2', c: '3' });
    const target = await opened();
    await target.put({ old: '0' });
    await target.restore(inPieces(Buffer.concat(await itemsOf(chunks)), 3));
    expect(await target.content()).toEqual({ a: '1', b: '' });
    expect(await target.machine[hooks].digest?.()).toBe(await digest);
    expect(await machine[hooks].digest?.()).not.toBe(await digest);
  });

  test('a snapshot that is never read releases its iterator', async () => {
    const level = newLevel();
    const { machine } = await opened(level);
    const detach = vi.spyOn(level, 'detachResource');
    await (machine.snapshot() as AsyncIterableIterator<Uint8Array>).return?.();
    expect(detach).toHaveBeenCalledTimes(1);
  });

  test('restore writes bounded batches, replaces position and records, and deletes the old state', async () => {
    const level = newLevel();
    const { put, commit, restore } = await opened(level);
    await put({ old: '0' });
    await commit(new Map([['old', Buffer.of(1)]]));
    const batch = vi.spyOn(level, 'batch');
    await restore(inPieces(await snapshotOf(large), 65_536));
    expect(batch).toHaveBeenCalledTimes(4);
    // The anchor, the head, one record and three rows are left.
    expect(await level.keys({ ...ownKeys, ...binary }).all()).toHaveLength(6);
    const { stored, content } = await reopen(level);
    expect(stored).toEqual({ position: positionAt(99), records: [['new', Buffer.of(9)]] });
    expect(await content()).toEqual(large);
  });

  test.each<[string, (bytes: Buffer) => AsyncIterable<Uint8Array>]>([
    ['bad digest', (bytes) => inPieces(bytes, 65_536, new Error('bad digest'))],
    ['ends too early', (bytes) => inPieces(bytes.subarray(0, -8), 65_536)],
    ['bytes follow', (bytes) => inPieces(Buffer.concat([bytes, bytes]), 65_536)],
    ['did not write it', (bytes) => inPieces(bytes.subarray(1), 65_536)],
  ])('a restore that fails with "%s" leaves the old state', async (message, spoil) => {
    const level = newLevel();
    const { put, restore } = await opened(level);
    await put({ old: '0' });
    await expect(restore(spoil(await snapshotOf(large)))).rejects.toThrow(message);
    expect(await level.keys(binary).all()).toHaveLength(3);
    const { stored, content } = await reopen(level);
    expect([stored?.position, await content()]).toEqual([positionAt(1), { old: '0' }]);
  });

  test('the rows of an interrupted restore are deleted at the next open', async () => {
    const level = newLevel();
    const { put, restore } = await opened(level);
    await put({ old: '0' });
    const bytes = await snapshotOf(large);
    async function* interrupted(): AsyncGenerator<Uint8Array> {
      yield bytes.subarray(0, 2_000_000);
      await level.close();
      yield bytes.subarray(2_000_000);
    }
    await expect(restore(interrupted())).rejects.toThrow('not open');
    expect(await (await reopen(level)).content()).toEqual({ old: '0' });
    expect(await level.keys(binary).all()).toHaveLength(3);
  });
});

describe('format 1', () => {
  const content = { a: '1', é: '' };
  const unsupported = { reason: 'unsupported-version', message: expect.stringContaining('has format 2') };
  const hex = { keyEncoding: 'hex', valueEncoding: 'hex' } as const;

  test('a database is written and read as in the golden file', async () => {
    const source = newLevel();
    const { put, commit } = await opened(source);
    await put(content);
    await commit(new Map([['record', Buffer.of(7)]]));
    const written = await source.iterator(hex).all();
    const file = await goldenFile('level/database-1.csv', () => written.join('\n'));
    const golden = file
      .toString()
      .split('\n')
      .map((line) => line.split(',') as [string, string]);
    expect(written).toEqual(golden);

    const level = newLevel();
    for (const [key, value] of golden) await level.put(key, value, hex);
    const reopened = await reopen(level);
    expect(reopened.stored).toEqual({ position: positionAt(1), records: [['record', Buffer.of(7)]] });
    expect(await reopened.content()).toEqual(content);
  });

  test('a snapshot is written and read as in the golden file', async () => {
    const golden = await goldenFile('level/snapshot-1', () => snapshotOf(content));
    expect(await snapshotOf(content)).toEqual(golden);
    const target = await opened();
    await target.restore(inPieces(golden, 5));
    expect(await target.content()).toEqual(content);
  });

  test('a database of a later format is refused, and left unchanged', async () => {
    const level = newLevel();
    await (await opened(level)).put(content);
    await level.put(anchorKey, seal(anchorKey, Buffer.of(2)), binary);
    const before = await level.iterator(hex).all();
    await expect(reopen(level)).rejects.toMatchObject(unsupported);
    expect(await level.iterator(hex).all()).toEqual(before);
  });

  test('a snapshot of a later format is refused', async () => {
    const bytes = await snapshotOf(content);
    bytes.write('kontiki-level-2');
    await expect((await opened()).restore(inPieces(bytes, 5))).rejects.toMatchObject(unsupported);
  });
});
