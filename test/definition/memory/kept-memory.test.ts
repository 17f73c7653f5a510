import { cell, defineStateMachine, table } from 'kontiki';
import { connect } from 'kontiki/client';
import { describe, expect, it } from 'vitest';
import { CursorSources } from '../../../src/definition/tables/cursor-sources.ts';
import { Readers, ReadLog, ReadSet } from '../../../src/definition/tables/readers.ts';
import { simulatedHeap } from '../../../src/platform/heap.ts';
import { VirtualCluster } from '../../support/virtual-cluster.ts';
import { deploy } from '../cluster.ts';

const MIB = 2 ** 20;
const ROWS = 100;
/** The heap is read after each row of this length. */
const text = 'x'.repeat(33_000);
const TOO_LARGE = { reason: 'too-large', message: expect.stringContaining('the handler keeps') };

/** A heap of 1,000 MiB, in which the handlers say what they take. The amounts are in MiB. */
class ScriptedHeap {
  others = 100;
  kept = 0;
  garbage = 0;
  young = 0;
  collections = 0;

  limit = () => 1000 * MIB;
  usage = () => ({
    limit: this.limit(),
    used: (this.others + this.kept + this.garbage) * MIB,
    young: this.young * MIB,
  });

  collect(): void {
    this.collections += 1;
    this.garbage = 0;
    this.young = 0;
  }
}

const ids = Array.from({ length: ROWS }, (_, id) => id);
const WAYS = {
  scan: (db) => db.rows.scan(),
  index: (db) => db.rows.scan({ index: 'byId' }),
  get: (db) => ids.values().map((id) => db.rows.get(id)),
  list: (db) => ids.values().map((from) => db.rows.list({ from, limit: 1 })),
  page: (db) => ids.values().map((from) => db.rows.page({ from, limit: 1 })),
  cell: (db) => ids.values().map(() => db.note.get()),
};

function definitionOf(heap: ScriptedHeap, replicate: string, changes = {}) {
  /** Reads all rows, and takes memory for each. */
  function read(db, { way = 'scan', kept = 0, garbage = 0, young = 0, catches = false }) {
    let count = 0;
    const rows = WAYS[way](db);
    for (const _ of ids) {
      try {
        rows.next();
        count += 1;
        heap.kept += kept;
        heap.garbage += garbage;
        heap.young += young;
      } catch (error) {
        if (catches) continue;
        heap.kept = 0;
        throw error;
      }
    }
    heap.kept = 0;
    return count;
  }
  return defineStateMachine({
    replicate,
    tables: { rows: table((row) => row.id, { byId: (row) => row.id }), note: cell(''), counted: cell(0) },
    commands: {
      fill(db) {
        db.note.set(text);
        for (const id of ids) db.rows.put({ id, text });
      },
      readAndStore: (db, how) => db.counted.set(read(db, how)),
      readLater: (_db, _input, { timers }) => timers.set('read', '', 0),
    },
    timers: { read: (db) => void read(db, { kept: 10 }) },
    queries: { read, counted: (db) => db.counted.get() },
    ...changes,
  });
}

function withRows(replicate: string, script) {
  const heap = new ScriptedHeap();
  const definition = definitionOf(heap, replicate);
  const cluster = new VirtualCluster(() => definition.create());
  const { clock, random } = cluster.clientPlatform;
  const platform = { clock, random: random.stream('members'), [simulatedHeap]: heap };
  cluster.options = { serveClients: true, platform };
  return cluster.play(async () => {
    await cluster.startAll();
    const client = connect({ members: cluster.members, platform: cluster.clientPlatform });
    const api = definition.bind(client);
    await api.fill();
    await script({ cluster, api, heap });
    await client.close();
    await cluster.close();
  });
}

describe.each(['writes', 'commands'])("with '%s', a query", (replicate) => {
  it('fails on one member if it keeps too much, however it reads', () =>
    withRows(replicate, async ({ api, heap }) => {
      for (const way of Object.keys(WAYS)) {
        heap.collections = 0;
        await expect(api.read({ way, kept: 10 }), way).rejects.toMatchObject({
          name: 'ReadFailed',
          ...TOO_LARGE,
        });
        expect(heap.collections).toBe(1);
      }
      await expect(api.read.watch({ kept: 10 }).next()).rejects.toMatchObject(TOO_LARGE);
      expect(await api.readAndStore({})).toBe(ROWS);
    }));
});

describe('a query', () => {
  it('fails even if it catches the error, and causes no further collection', () =>
    withRows('writes', async ({ api, heap }) => {
      await expect(api.read({ kept: 10, catches: true })).rejects.toMatchObject(TOO_LARGE);
      expect(heap.collections).toBe(1);
    }));

  it('that keeps nothing causes no collection, even in a full heap or one that has grown since its last run', () =>
    withRows('writes', async ({ api, heap }) => {
      for (const others of [100, 900, 1100]) {
        heap.others = others;
        expect(await api.read({ young: 0.5 })).toBe(ROWS);
        heap.young = 0;
      }
      expect(heap.collections).toBe(0);
    }));

  it.each(['garbage', 'young'])('may keep two thirds of the free heap, beside any amount of %s', (kind) =>
    withRows('writes', async ({ api, heap }) => {
      expect(await api.read({ kept: 6, [kind]: 50 })).toBe(ROWS);
      expect(heap.collections).toBeGreaterThan(0);
      await expect(api.read({ kept: 7, [kind]: 50 })).rejects.toMatchObject(TOO_LARGE);
    }),
  );

  it('fails before a large row that may not fit, but may still keep two thirds', () =>
    withRows('writes', async ({ api, heap }) => {
      // Only 10 MiB are free, and one row can take a third of that.
      heap.limit = () => 100 * MIB;
      heap.others = 90;
      await expect(api.read({ kept: 0.08 })).rejects.toMatchObject(TOO_LARGE);
      heap.collections = 0;
      expect(await api.read({ kept: 0.066 })).toBe(ROWS);
      expect(heap.collections).toBe(0);
    }));

  it('gets the room of the garbage that preceded it', () =>
    withRows('writes', async ({ api, heap }) => {
      heap.garbage = 400;
      expect(await api.read({ kept: 7 })).toBe(ROWS);
    }));
});

describe('a handler that keeps too much', () => {
  it('fails as a command, and leaves its idempotency key free', () =>
    withRows('writes', async ({ api }) => {
      for (const catches of [false, true])
        await expect(api.readAndStore({ kept: 10, catches }, { idempotencyKey: 'k' })).rejects.toMatchObject({
          name: 'CommandFailed',
          ...TOO_LARGE,
        });
      expect(await api.counted()).toBe(0);
      expect(await api.readAndStore({ kept: 5 }, { idempotencyKey: 'k' })).toBe(ROWS);
    }));

  it('is reported as a timer', () =>
    withRows('writes', async ({ cluster, api }) => {
      const failures = [];
      cluster.leader.on('handler-failed', ({ error }) => failures.push(error));
      await api.readLater();
      await cluster.sleep(500);
      expect(failures).toMatchObject([TOO_LARGE]);
    }));

  it('runs to its end if every replica replays it', () =>
    withRows('commands', async ({ api, heap }) => {
      expect(await api.readAndStore({ kept: 10 })).toBe(ROWS);
      expect(heap.collections).toBe(0);
    }));
});

describe('a migration', () => {
  const activate = async ({ cluster, heap }, onRow) => {
    async function migrate(db) {
      try {
        for await (const row of db.rows) onRow(db, row);
      } finally {
        heap.kept = 0;
      }
    }
    await deploy(cluster, definitionOf(heap, 'writes', { versions: { 2: { migrate } } }));
    await cluster.leader.activateVersion(2);
  };

  it('fails its trial if it keeps too much', () =>
    withRows('writes', (world) =>
      expect(activate(world, () => (world.heap.kept += 10))).rejects.toThrow('the handler keeps'),
    ));

  it('may fill the heap with its writes, which have a limit of their own', () =>
    withRows('writes', async (world) => {
      const { heap } = world;
      heap.limit = () => 30 * MIB;
      heap.others = 27;
      await activate(world, (db, { id }) => {
        db.rows.put({ id, text: text.toUpperCase() });
        heap.kept += text.length / MIB;
      });
      expect(heap.collections).toBe(0);
    }));
});

describe('the record of a running query', () => {
  const keyOf = (at: number): string => String(at).padStart(6, '0');
  const sizeOf = (log: ReadLog, readers: Readers): number => log.trees.get(readers).ranges.length;

  it('becomes one range while it grows, which covers earlier and later reads and no more', () => {
    const [log, readers] = [new ReadLog(), new Readers()];
    for (let at = 0; at < 4096; at += 1) log.addKey(readers, keyOf(1000 + 2 * at));
    expect(sizeOf(log, readers)).toBe(4096);
    log.addKey(readers, keyOf(1001));
    expect(sizeOf(log, readers)).toBe(1);
    log.addRange(readers, keyOf(500), keyOf(600));
    log.addKey(readers, keyOf(20_000));
    expect(sizeOf(log, readers)).toBe(1);
    const outdates = (at: number): boolean => {
      let isStale = false;
      const reads = new ReadSet(log, () => (isStale = true));
      readers.onWrite(keyOf(at));
      reads.release();
      return isStale;
    };
    expect([499, 500, 1000, 20_000, 20_001].map(outdates)).toEqual([false, true, true, true, false]);
  });

  it('does so for a few keys that are very long', () => {
    const [log, readers] = [new ReadLog(), new Readers()];
    for (let at = 0; at < 100; at += 1) log.addKey(readers, keyOf(at) + text);
    expect(sizeOf(log, readers)).toBe(1);
  });

  it('keeps the first and the latest rows as sources of cursors', () => {
    const sources = new CursorSources(null);
    for (let at = 0; at < 200_000; at += 1) sources.add(keyOf(at));
    const isStored = [0, 32_767, 100_000, 200_000 - 32_768, 199_999].map((at) => sources.isStored(keyOf(at)));
    expect(isStored).toEqual([true, true, false, true, true]);
  });
});
