import { cell, decodeItems, encodeItems, table } from 'kontiki';
import { describe, expect, it } from 'vitest';
import { FRAME_BYTES } from '../../src/common/items/items.ts';
import { Database } from '../../src/definition/tables/database.ts';
import { digestOf, restore, snapshotOf } from '../../src/definition/tables/snapshot.ts';
import { Tree } from '../../src/definition/tables/tree.ts';
import { refusalOf } from './lone-replica.ts';

function setUp(rows: readonly object[] = [], declaration = table((row) => row.id)) {
  const database = new Database(new Map(Object.entries({ rows: declaration, count: cell(0) })));
  const db = database.tables;
  database.atomically(() => rows.map(db.rows.put));
  return { database, db };
}

describe('a table', () => {
  it('refuses a row that is no object, an empty key and an invalid range', () => {
    const { database, db } = setUp([{ id: 1 }]);
    for (const row of [null, 'a'])
      expect(() => database.atomically(() => db.rows.put(row))).toThrow('rows takes only objects');
    expect(refusalOf(() => db.rows.get([])).field).toBe('rows.key');
    for (const limit of [-1, 0.5, '1'])
      expect(refusalOf(() => db.rows.list({ limit })).field).toBe('rows.limit');
    expect(db.rows.list({ limit: 0 })).toEqual([]);
    expect(() => db.rows.list({ index: 'typo' })).toThrow('the table rows has no index typo');
  });

  it('says whether a deleted key had a row', () => {
    const { database, db } = setUp([{ id: 1 }]);
    expect(database.atomically(() => [db.rows.delete(1), db.rows.delete(1)])).toEqual([true, false]);
  });

  it('cannot be changed or iterated once a command or a migration has ended', async () => {
    const { database, db } = setUp([{ id: 1 }]);
    expect(db.rows.clear).toThrow('only a running command');
    await database.migrate(async () => {}, { isTrial: false });
    expect(db.count.clear).toThrow('only a running command');
    await expect(db.rows[Symbol.asyncIterator]().next()).rejects.toThrow(
      'only a migration may use for await',
    );
  });

  it('fails a write if an index depends on more than the row', () => {
    let calls = 0;
    const { database, db } = setUp(
      [{ id: 1 }],
      table((row) => row.id, { unstable: () => (calls += 1) }),
    );
    expect(() => database.atomically(() => db.rows.delete(1))).toThrow('rows.unstable gave one row two keys');
    expect(db.rows.list({ index: 'unstable' })).toEqual([{ id: 1 }]);
  });

  it('gives a migration no row during a pause', async () => {
    const { database, db } = setUp([{ id: 1 }, { id: 2 }]);
    const steps: unknown[] = [];
    database.pause = () => new Promise(setImmediate).then(() => void steps.push('pause'));
    const migrate = async (): Promise<void> => {
      for await (const { id } of db.rows) steps.push(id);
    };
    await database.migrate(migrate, { isTrial: false });
    expect(steps).toEqual([1, 'pause', 2, 'pause']);
  });
});

describe('a snapshot', () => {
  it('comes in chunks of bounded size, which hold each row once', async () => {
    const rows = Array.from({ length: 200 }, (_, id) => ({ id, text: 'a'.repeat(1000) }));
    const chunks = [...snapshotOf(setUp(rows).database)];
    expect(chunks.map(({ length }) => Math.round(length / FRAME_BYTES))).toEqual([0, 1, 1, 1, 0]);
    expect((await decodeItems(chunks)).slice(2)).toEqual(rows);
  });

  it('restores no row during a pause', async () => {
    const source = setUp([{ id: 1 }, { id: 2 }]).database;
    const { database, db } = setUp([{ id: 3 }]);
    const sizes: number[] = [];
    database.pause = () => new Promise(setImmediate).then(() => void sizes.push(db.rows.size));
    await restore(database, snapshotOf(source));
    expect(sizes).toEqual([0, 0, 1, 2]);
    expect(digestOf(database)).toBe(digestOf(source));
  });

  it.each([
    ['was not written by a state machine from', []],
    ['has format 3 of defineStateMachine', [['kontiki.tables', 3]]],
    ['cannot take one of its stored rows: rows.key', [['kontiki.tables', 1], ['rows', 1, 0], { name: 'a' }]],
  ])('is refused with "%s"', async (message, items) => {
    await expect(restore(setUp().database, encodeItems(items))).rejects.toThrow(message);
  });
});

describe('the first write to a clone of a tree', () => {
  const keyOf = (number: number): string => String(number).padStart(4, '0');

  /** Returns the number of entries in each node that the write copies, from the root to the leaf. */
  function copiedBy(tree: Tree, key: string): number[] {
    const { slice } = Array.prototype;
    const lengths: number[] = [];
    Array.prototype.slice = function (...range) {
      lengths.push(this.length);
      return slice.apply(this, range);
    };
    try {
      tree.clone().swap(key, 'new');
    } finally {
      Array.prototype.slice = slice;
    }
    // A node has one array of keys and one of items.
    return lengths.filter((_, at) => at % 2 === 0);
  }

  function treeOf(count: number, numberAt = (at: number) => at): Tree {
    const tree = new Tree();
    for (let at = 0; at < count; at += 1) tree.swap(keyOf(numberAt(at)), 'old');
    return tree;
  }

  it('copies one path of nodes with at most 64 entries, which ascending keys leave fuller', () => {
    expect(copiedBy(treeOf(64), keyOf(0))).toEqual([64]);
    expect(copiedBy(treeOf(65), keyOf(0))).toEqual([2, 49]);
    expect(
      copiedBy(
        treeOf(65, (at) => 64 - at),
        keyOf(0),
      ),
    ).toEqual([2, 32]);
    expect(copiedBy(treeOf(113), keyOf(100))).toEqual([2, 64]);
    expect(copiedBy(treeOf(5000), keyOf(0))).toEqual([2, 49, 49]);
  });

  it('finds a node that deletions left under a quarter full merged with its neighbor', () => {
    const [small, large] = [treeOf(65), treeOf(113)];
    small.swap(keyOf(64), undefined);
    expect(copiedBy(small, keyOf(0))).toEqual([64]);
    for (let at = 1; at <= 33; at += 1) large.swap(keyOf(at), undefined);
    expect(copiedBy(large, keyOf(0))).toEqual([2, 16]);
    large.swap(keyOf(34), undefined);
    expect(copiedBy(large, keyOf(0))).toEqual([2, 39]);
  });
});
