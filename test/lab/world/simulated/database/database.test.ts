import * as fc from 'fast-check';
import { Level } from 'level';
import { describe, expect, it } from 'vitest';
import type { Database } from '../../../../../src/platform/database.ts';
import { temporaryFolder } from '../../../../support/folders.ts';
import { bytes, codeOf, Machine, onMachine, text } from '../fixture-machine.ts';
import { play } from '../play.ts';

/**
 * A small set of keys, so that operations collide. Some are prefixes of others, and bytes go up to 255. The
 * empty key is excluded, because the real `clear` does not delete it.
 */
const key = fc.constantFrom('a', 'b', 'a\0', 'ab', '\xff', '\xff\xff', '\x80').map(bytes);
const value = fc.uint8Array({ maxLength: 8 });
const bound = fc.option(key, { nil: undefined });
const range = fc
  .record({
    gt: bound,
    gte: bound,
    lt: bound,
    lte: bound,
    reverse: fc.boolean(),
    limit: fc.integer({ min: -1, max: 4 }),
  })
  // Use at most one bound on each side, because the result of giving both is unspecified.
  .map(({ gt, gte, lt, lte, reverse, limit }) => ({
    ...(gte !== undefined ? { gte } : gt !== undefined ? { gt } : {}),
    ...(lte !== undefined ? { lte } : lt !== undefined ? { lt } : {}),
    reverse,
    limit,
  }));

const put = fc.record({ type: fc.constant('put' as const), key, value });
const del = fc.record({ type: fc.constant('del' as const), key });
const operation = fc.oneof(
  put.map((one) => (db: Database) => db.put(one.key, one.value)),
  del.map((one) => (db: Database) => db.del(one.key)),
  fc.array(fc.oneof(put, del), { maxLength: 5 }).map((batch) => (db: Database) => db.batch(batch)),
  key.map((one) => (db: Database) => db.get(one)),
  key.map((one) => async (db: Database) => db.getSync(one)),
  key.map((one) => (db: Database) => db.has(one)),
  fc.array(key, { maxLength: 4 }).map((keys) => (db: Database) => db.getMany(keys)),
  fc.array(key, { maxLength: 4 }).map((keys) => (db: Database) => db.hasMany(keys)),
  range.map((one) => (db: Database) => db.iterator(one).all()),
  range.map((one) => (db: Database) => db.keys(one).all()),
  range.map((one) => (db: Database) => db.values(one).all()),
  range.map((one) => (db: Database) => db.clear(one)),
  // Do not seek: in the real LevelDB, seeking to a position with no entries beyond it aborts the process.
  fc.tuple(range, fc.nat(3)).map(([one, size]) => async (db: Database) => {
    const iterator = db.iterator(one);
    const seen: unknown[] = [await iterator.next(), ...(await iterator.nextv(size))];
    for await (const entry of iterator) seen.push(entry);
    return seen;
  }),
  fc.tuple(range, put).map(([one, change]) => async (db: Database) => {
    const iterator = db.iterator(one);
    await db.put(change.key, change.value);
    return iterator.all();
  }),
);

/**
 * Runs the operations and returns their results as plain data, so that Buffers and Uint8Arrays compare equal.
 */
async function perform(
  db: Database,
  plan: readonly ((db: Database) => Promise<unknown>)[],
): Promise<unknown[]> {
  const results: unknown[] = [];
  for (const one of plan) results.push(plain(await one(db)));
  return results;
}

function plain(result: unknown): unknown {
  if (result instanceof Uint8Array) return text(result);
  return Array.isArray(result) ? result.map(plain) : result;
}

describe('the simulated database without faults', () => {
  it('returns the same results as the real LevelDB for random operations', async () => {
    const directory = temporaryFolder();
    const real: Database = new Level<Uint8Array, Uint8Array>(directory, {
      keyEncoding: 'view',
      valueEncoding: 'view',
    });
    try {
      await fc.assert(
        fc.property(fc.array(operation, { minLength: 1, maxLength: 25 }), async (plan) => {
          await real.clear();
          const expected = await perform(real, plan);
          const machine = new Machine();
          const db = machine.openDatabase('/db');
          await play(machine.simulation, () => db.open());
          expect(await play(machine.simulation, () => perform(db, plan))).toEqual(expected);
        }),
        { numRuns: 150 },
      );
    } finally {
      await real.close();
    }
  });

  it('shares no memory with the values passed to it or returned from it', () =>
    onMachine(async (machine) => {
      const db = machine.openDatabase('/db');
      const [one, two] = [bytes('one'), Buffer.from('two')];
      const writing = db.batch([{ type: 'put', key: bytes('k'), value: one }]);
      await writing;
      one.fill(0);
      await db.put(bytes('l'), two);
      two.fill(0);
      (await db.get(bytes('k')))?.fill(0);
      for (const [, read] of await db.iterator().all()) read.fill(0);
      expect(plain(await db.values().all())).toEqual(['one', 'two']);
    }));

  it('iterates over more entries than one read-ahead batch holds', () =>
    onMachine(async (machine) => {
      const db = machine.openDatabase('/db');
      const keys = Array.from({ length: 2500 }, (_, i) => bytes(String(i).padStart(5, '0')));
      await db.batch(keys.map((one) => ({ type: 'put' as const, key: one, value: one })));
      expect(await db.keys().all()).toHaveLength(2500);
      let count = 0;
      for await (const [one] of db.iterator({ reverse: true })) {
        count += 1;
        expect(text(one)).toBe(String(2500 - count).padStart(5, '0'));
      }
      expect(count).toBe(2500);
    }));

  it("lets an iterator seek to a key or, if it is absent, to the next key in the direction of iteration, but not outside the iterator's range", () =>
    onMachine(async (machine) => {
      const db = machine.openDatabase('/db');
      await db.batch(
        ['b', 'd', 'f'].map((one) => ({ type: 'put' as const, key: bytes(one), value: bytes('') })),
      );
      const found = async (target: string, options: object): Promise<string> => {
        const keys = db.keys(options);
        keys.seek(bytes(target));
        return (await keys.all()).map(text).join('');
      };
      expect(await found('c', {})).toBe('df');
      expect(await found('d', {})).toBe('df');
      expect(await found('g', {})).toBe('');
      expect(await found('c', { reverse: true })).toBe('b');
      expect(await found('d', { reverse: true })).toBe('db');
      expect(await found('a', { reverse: true })).toBe('');
      expect(await found('a', { gte: bytes('d') })).toBe('');
      expect(await found('g', { lte: bytes('d'), reverse: true })).toBe('');
    }));

  it('opens automatically on first use, and accepts Buffers', async () => {
    const machine = new Machine();
    await machine.play(async () => {
      const db = machine.openDatabase('/db');
      await db.put(Buffer.from('k'), Buffer.from('v'));
      expect(db.status).toBe('open');
      expect(text((await db.get(Buffer.from('k'))) ?? bytes(''))).toBe('v');
    });
    expect(machine.databases.inspect('db')).toEqual([{ key: bytes('k'), value: bytes('v') }]);
    expect(machine.databases.inspect('/none')).toBeNull();
  });
});

describe('opening a simulated database', () => {
  const causeOf = (
    promise: Promise<unknown>,
  ): Promise<{ code: unknown; cause: { code?: unknown; message: string } }> =>
    promise.then(
      () => expect.unreachable(),
      (error: { code: unknown; cause: { code?: unknown; message: string } }) => error,
    );

  it('fails for a second handle, in the same process or another, until the first is closed', async () => {
    const machine = new Machine();
    const other = machine.startSecondProcess();
    await machine.play(async () => {
      const db = machine.openDatabase('/db');
      await db.open();
      for (const second of [machine.openDatabase('db/'), other.openDatabase('/db')]) {
        const error = await causeOf(second.open());
        expect(error).toMatchObject({ code: 'LEVEL_DATABASE_NOT_OPEN', cause: { code: 'LEVEL_LOCKED' } });
      }
      await machine.openDatabase('/another').open();
      await db.close();
      expect(await codeOf(db.get(bytes('k')))).toBe('LEVEL_DATABASE_NOT_OPEN');
      await other.openDatabase('/db').open();
    });
  });

  it('succeeds once the process that held the lock has died', async () => {
    const machine = new Machine();
    await machine.play(() => machine.openDatabase('/db').open());
    machine.crash({ power: false });
    await machine.play(() => machine.openDatabase('/db').open());
  });

  it('creates a missing database and opens an existing one, unless the options forbid it', () =>
    onMachine(async (machine) => {
      const missing = await causeOf(machine.openDatabase('/db').open({ createIfMissing: false }));
      expect(missing.cause.message).toMatch(/does not exist/);
      const db = machine.openDatabase('/db');
      await db.open();
      await db.close();
      await db.open();
      await db.close();
      const present = await causeOf(machine.openDatabase('/db').open({ errorIfExists: true }));
      expect(present.cause.message).toMatch(/exists \(error_if_exists/);
    }));

  it("fails with LevelDB's error codes when the device fails", () =>
    onMachine(async (machine) => {
      machine.device.failNext('read', 1);
      const db = machine.openDatabase('/db');
      const error = await causeOf(db.open());
      expect(error).toMatchObject({ code: 'LEVEL_DATABASE_NOT_OPEN', cause: { code: 'EIO' } });
      await db.open();
      machine.device.failNext('read', 1);
      expect(await codeOf(db.get(bytes('k')))).toBe('EIO');
    }));
});
