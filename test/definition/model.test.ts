import { deepStrictEqual } from 'node:assert/strict';
import * as fc from 'fast-check';
import { CommandRefused, cell, decodeItems, defineStateMachine, encodeItems, table, unique } from 'kontiki';
import { expect, it } from 'vitest';
import { asData, copyData } from '../../src/definition/base/data.ts';
import { Database } from '../../src/definition/tables/database.ts';
import { finish, mix } from '../../src/definition/tables/hash.ts';
import { decodeRow } from '../../src/definition/tables/row-reader.ts';
import { encodeRow, hashData, hashOf, itemOf } from '../../src/definition/tables/row-writer.ts';
import { Tree } from '../../src/definition/tables/tree.ts';
import { runs } from '../runs.ts';
import { LoneReplica } from './lone-replica.ts';

const partsOf = (key) => (Array.isArray(key) ? key : [key]);

function compareParts(a, b): number {
  if (typeof a !== typeof b) return typeof a === 'number' ? -1 : 1;
  return typeof a === 'string'
    ? Buffer.compare(Buffer.from(a), Buffer.from(b))
    : Number(a > b) - Number(a < b);
}

function compareKeys(one, other): number {
  const [a, b] = [partsOf(one), partsOf(other)];
  for (let at = 0; at < Math.min(a.length, b.length); at += 1)
    if (compareParts(a[at], b[at]) !== 0) return compareParts(a[at], b[at]);
  return a.length - b.length;
}

/** The plain model of a table: an array of rows that is searched and sorted at every call. */
function modelList(rows, { index, prefix = [], from, to, reverse, limit }) {
  const keyOf = (row) => (index === undefined ? row.key : row.tag);
  const found = rows
    .filter((row) => keyOf(row) !== undefined)
    .filter((row) => compareKeys(partsOf(keyOf(row)).slice(0, prefix.length), prefix) === 0)
    .filter((row) => from === undefined || compareKeys(keyOf(row), from) >= 0)
    .filter((row) => to === undefined || compareKeys(keyOf(row), to) < 0)
    .sort((a, b) => compareKeys(keyOf(a), keyOf(b)) || compareKeys(a.key, b.key));
  return (reverse ? found.reverse() : found).slice(0, limit);
}

function modelStep({ rows, count }, step) {
  const others = rows.filter(({ key }) => step.kind !== 'clear' && compareKeys(key, step.key ?? []) !== 0);
  if (step.kind === 'count') return { rows, count: count + 1 };
  return { count, rows: step.kind === 'put' ? [...others, { key: step.key, tag: step.tag }] : others };
}

const store = defineStateMachine({
  replicate: 'commands',
  tables: { rows: table((row) => row.key, { tag: (row) => row.tag }), count: cell(0) },
  commands: {
    run(db, { steps, isRefused }) {
      for (const { kind, key, tag } of steps) {
        if (kind === 'put') db.rows.put({ key, tag });
        else if (kind === 'delete') db.rows.delete(key);
        else if (kind === 'clear') db.rows.clear();
        else db.count.set(db.count.get() + 1);
      }
      if (isRefused) throw new CommandRefused('refused');
    },
  },
  queries: {},
});

const unit = fc.constantFrom('\0', '\x01', '\x03', 'a', '\xff', '\uE000', '\uFFFF', '😀');
const part = fc.oneof(
  fc.integer({ min: -2, max: 2 }),
  fc.constantFrom(-0, 0.5, -1e300, Infinity, -Infinity, 5e-324),
  fc.string({ maxLength: 2, unit }),
);
const key = fc.oneof(part, fc.array(part, { minLength: 1, maxLength: 3 }));
const maybe = (arbitrary) => fc.option(arbitrary, { nil: undefined, freq: 2 });
const step = fc.oneof(
  { weight: 40, arbitrary: fc.record({ kind: fc.constant('put'), key, tag: maybe(key) }) },
  { weight: 20, arbitrary: fc.record({ kind: fc.constant('delete'), key }) },
  { weight: 4, arbitrary: fc.constant({ kind: 'count' }) },
  { weight: 1, arbitrary: fc.constant({ kind: 'clear' }) },
);
const command = fc.record({ steps: fc.array(step, { maxLength: 12 }), isRefused: fc.boolean() });
const range = fc.record(
  {
    index: maybe(fc.constant('tag')),
    prefix: fc.array(part, { maxLength: 1 }),
    from: key,
    to: key,
    reverse: fc.boolean(),
    limit: maybe(fc.nat(5)),
  },
  { requiredKeys: ['index', 'reverse', 'limit'] },
);

function expectModel({ db }: LoneReplica, { rows, count }, ranges): void {
  expect([db.rows.size, db.count.get()]).toEqual([rows.length, count]);
  for (const row of rows) expect(db.rows.get(row.key)).toEqual(row);
  for (const one of [{}, { index: 'tag' }, ...ranges]) {
    expect(db.rows.list(one)).toEqual(modelList(rows, one));
    expect([...db.rows.scan(one)]).toEqual(modelList(rows, one));
    expect(db.rows.count(one)).toBe(modelList(rows, one).length);
  }
}

it('tables, indexes, undo and snapshots behave as a plain model does', async () => {
  const commands = fc.array(command, { maxLength: 40, size: 'max' });
  const property = fc.property(commands, fc.nat(), fc.array(range), async (all, cut, ranges) => {
    const replica = await LoneReplica.start(store);
    let model = { rows: [], count: 0 };
    let early = { model, chunks: replica.machine.snapshot(), digest: replica.digest };
    for (const [at, { steps, isRefused }] of all.entries()) {
      const { digest } = replica;
      if (at === cut % all.length) early = { model, chunks: replica.machine.snapshot(), digest };
      if (isRefused) {
        expect(() => replica.call('run', { steps, isRefused })).toThrow(CommandRefused);
        expect(replica.digest).toBe(digest);
      } else {
        replica.call('run', { steps });
        model = steps.reduce(modelStep, model);
      }
    }
    expectModel(replica, model, ranges);
    // Equal states have equal digests and snapshots, whichever writes led to them.
    const direct = await LoneReplica.start(store);
    const puts = model.rows.toReversed().map((row) => ({ kind: 'put', ...row }));
    direct.call('run', { steps: [...puts, ...Array(model.count).fill({ kind: 'count' })] });
    expect(direct.digest).toBe(replica.digest);
    expect(Buffer.concat([...direct.machine.snapshot()])).toEqual(
      Buffer.concat([...replica.machine.snapshot()]),
    );
    // A snapshot that is read late has no later writes, and its restore keeps no earlier rows.
    await direct.restore(replica, early.chunks);
    expectModel(direct, early.model, ranges);
    expect(direct.digest).toBe(early.digest);
  });
  await fc.assert(property, { numRuns: runs(60) });
});

/** Returns a table with a unique index, in trees whose nodes hold three entries. It checks only a leader's writes. */
function smallTable() {
  const database = new Database(
    new Map([['rows', table((row) => row.key, { tag: unique((row) => row.tag) })]]),
    3,
  );
  const { rows } = database.tables;
  const write = ({ kind, key, tag }, isLeader = false) => {
    Object.assign(database.shared, { trustsLog: true, journal: isLeader ? [] : null });
    if (kind !== 'count') rows[kind](kind === 'put' ? { key, tag } : key);
  };
  return { database, rows, write };
}

const manySteps = fc.array(step, { maxLength: 80, size: 'max' });

it('in both directions, each page continues after the last row of the previous one, whatever is written between them', async () => {
  const later = fc.array(fc.array(step, { maxLength: 3 }));
  const wide = fc.oneof(
    range,
    range.map(({ index, reverse }) => ({ index, reverse })),
  );
  let continued = 0;
  const property = fc.property(
    manySteps,
    later,
    wide,
    fc.integer({ min: 1, max: 4 }),
    (first, between, one, limit) => {
      const { database, rows, write } = smallTable();
      const whole = { ...one, limit: undefined };
      const compare = (a, b) => (one.index && compareKeys(a.tag, b.tag)) || compareKeys(a.key, b.key);
      const isAfter = (row, last) => last === undefined || compare(row, last) * (one.reverse ? -1 : 1) > 0;
      let model = { rows: [], count: 0 };
      let page = { rows: [], cursor: undefined };
      for (let at = 0; page.cursor !== null; at += 1) {
        const steps = [first, ...between][at] ?? [];
        for (const each of steps) database.atomically(() => write(each));
        model = steps.reduce(modelStep, model);
        const all = modelList(model.rows, whole);
        const rest = all.filter((row) => isAfter(row, page.rows.at(-1)));
        page = rows.page({ ...one, limit, cursor: page.cursor });
        expect(page).toEqual({
          rows: rest.slice(0, limit),
          cursor: rest.length > limit ? expect.stringMatching(/^[\w-]+$/) : null,
        });
        expect(rows.count(whole)).toBe(all.length);
        continued += Math.sign(at);
      }
    },
  );
  await fc.assert(property, { numRuns: runs(100) });
  expect(continued).toBeGreaterThan(0);
});

it('a unique index refuses exactly the rows that gain a key of another, and counts the earlier duplicates', async () => {
  const isSame = (a, b) => a !== undefined && b !== undefined && compareKeys(a, b) === 0;
  let refused = 0;
  const property = fc.property(manySteps, fc.array(command), (earlier, commands) => {
    const { database, rows, write } = smallTable();
    const checkedStep = (model, each) => {
      const holders = model.rows.filter(({ tag }) => isSame(tag, each.tag));
      if (holders.length === 0 || holders.some((row) => isSame(row.key, each.key))) {
        write(each, true);
        return modelStep(model, each);
      }
      expect(() => write(each, true)).toThrow('the unique index rows.tag');
      refused += 1;
      return model;
    };
    for (const each of earlier) database.atomically(() => write(each));
    let model = earlier.reduce(modelStep, { rows: [], count: 0 });
    for (const { steps, isRefused } of commands) {
      const run = () =>
        database.atomically(() => {
          const next = steps.reduce(checkedStep, model);
          if (isRefused) throw new CommandRefused('undone');
          return next;
        });
      if (isRefused) expect(run).toThrow('undone');
      else model = run();
      const listed = modelList(model.rows, { index: 'tag' });
      expect([rows.list(), rows.list({ index: 'tag' })]).toEqual([modelList(model.rows, {}), listed]);
      const repeated = listed.filter((row, at) => isSame(row.tag, listed[at - 1]?.tag));
      expect(database.store('rows').content.indexes[0].duplicates).toBe(repeated.length);
    }
  });
  await fc.assert(property, { numRuns: runs(60) });
  expect(refused).toBeGreaterThan(0);
});

it('a tree of three levels equals a Map while it grows and shrinks, and its clones do not change', () => {
  const tree = new Tree();
  const model = new Map<string, string>();
  const clones: [Tree, string[]][] = [];
  const sorted = (from = '', to = 'z') =>
    [...model.keys()]
      .filter((one) => one >= from && one < to)
      .sort()
      .map((one) => model.get(one));
  let seed = 1;
  const next = () => (seed = (seed * 48_271) % 2_147_483_647);
  const keyOf = (number: number) => String(number % 9000).padStart(4, '0');
  // Random keys with more puts, then with more deletions, and then ascending puts and descending deletions.
  const phases = [
    () => [next(), next() % 9 > 0],
    () => [next(), next() % 9 === 0],
    (n) => [n, true],
    (n) => [17_999 - n, false],
  ];
  const write = (one: string, value: string | undefined): void => {
    if (tree.get(one) !== model.get(one) || tree.swap(one, value) !== model.get(one)) expect.fail(one);
    if (value === undefined) model.delete(one);
    else model.set(one, value);
  };
  for (const phase of phases)
    for (let count = 0; count < 18_000; count += 1) {
      const [number, isPut] = phase(count);
      write(keyOf(number), isPut ? `v${count}` : undefined);
      if (count % 3000 !== 0) continue;
      const [from, to] = [keyOf(next()), keyOf(next())];
      expect([...tree.values(from, to, true)].join()).toBe(sorted(from, to).reverse().join());
      expect([tree.count(from, to), tree.first(from, to)]).toEqual([
        sorted(from, to).length,
        sorted(from, to)[0],
      ]);
      expect(tree.size).toBe(model.size);
      clones.push([tree.clone(), sorted()]);
    }
  expect(tree.size).toBe(0);
  for (const [clone, values] of clones) expect([...clone.values('', 'z')].join()).toBe(values.join());
});

const data = fc.letrec((tie) => ({
  value: fc.oneof(
    { maxDepth: 3 },
    fc.constantFrom(null, undefined, true, false, -0, Number.NaN, 2 ** 31, 2 ** 31 - 1, 127, 128),
    fc.double(),
    fc.bigInt(),
    fc.string({ unit: 'binary', maxLength: 20 }),
    fc.string({ maxLength: 300, size: 'max' }),
    fc.date({ noInvalidDate: true }),
    fc.uint8Array({ maxLength: 200 }),
    fc.uint8Array().map((bytes) => Buffer.from(bytes)),
    fc.array(tie('value')),
    fc.dictionary(
      fc.oneof(fc.string({ unit: 'grapheme' }), fc.constantFrom('1', 'constructor')),
      tie('value'),
    ),
  ),
})).value;

it('a row has the bytes of an item of encodeItems, and comes back exactly', async () => {
  const property = fc.property(data, async (given) => {
    fc.pre(!/__proto__|\uFEFF/.test(fc.stringify(given).replaceAll('__proto__:null', '')));
    const value = copyData(given, 'value');
    const row = encodeRow(value);
    const [header, frame] = encodeItems([value]);
    expect(hashOf(row)).toBe(hashData(value));
    deepStrictEqual(asData(given, 'value'), value);
    expect(itemOf(row)).toBe(Buffer.from(frame.subarray(4)).toString('latin1'));
    deepStrictEqual(decodeRow(row), value);
    deepStrictEqual(await decodeItems([header, frame]), [value]);
  });
  await fc.assert(property, { numRuns: runs(300) });
});

it('the hash of a row ignores the order of its fields, and nothing else', () => {
  const hashIn = (row: unknown, keyHash = 1) => finish(mix(keyHash, hashData(row)));
  expect(hashIn({ a: 1, b: { c: [2], d: 'x' } })).toBe(hashIn({ b: { d: 'x', c: [2] }, a: 1 }));
  const rows = [
    0,
    -0,
    '0',
    0n,
    [0],
    [[0]],
    [0, 1],
    [1, 0],
    new Date(0),
    Uint8Array.of(0),
    Buffer.of(0),
    null,
    undefined,
  ];
  const all = [
    ...rows.map((a) => ({ a })),
    { a: 1, b: 2 },
    { a: 2, b: 1 },
    { a: { b: 1 } },
    { b: { a: 1 } },
    {},
  ];
  expect(new Set([...all.map((row) => hashIn(row)), hashIn({}, 2)]).size).toBe(all.length + 1);
  // Moving an amount from one row to another must change the sum.
  const sums = Array.from({ length: 5000 }, (_, n) => (hashIn({ n }, 1) + hashIn({ n: 5000 - n }, 2)) | 0);
  expect(new Set(sums).size).toBe(sums.length);
});
