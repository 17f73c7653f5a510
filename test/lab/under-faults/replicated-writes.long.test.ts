import { randomFillSync, randomUUID } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { CommandRefused, cell, defineStateMachine, stream, table } from 'kontiki';
import { fc, underFaults } from 'kontiki/lab';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { withRelease } from '../../../lab/user-tests/search/replay-release.ts';
import { DIST } from '../../service/support.ts';
import { runCli } from '../../support/cli.ts';
import { temporaryFolder } from '../../support/folders.ts';

const LINE = String.raw`at .*replicated-writes\.long\.test\.ts:\d+`;
const tables = { total: cell(0), rows: table((row) => row.id) };
const add = (db, amount) => db.total.set(db.total.get() + amount);
const put = (db, id) => db.rows.put({ id });
const later = (_db, id, { timers }) => timers.set('ring', String(id), 30);
const store = (handler = add, { commands, ...options } = {}) =>
  defineStateMachine({
    replicate: 'writes',
    tables,
    commands: { add: handler, ...commands },
    queries: { rows: (db) => db.rows.list({ limit: 3 }) },
    ...options,
  });
const test = (stateMachine, options = {}) =>
  underFaults({
    stateMachine,
    commands: { add: fc.nat(5) },
    queries: { rows: fc.constant(undefined) },
    seed: 1,
    runs: 1,
    timeMs: 600_000,
    ...options,
  });
/** One sequence of 120 commands, and one cluster, each cost far less than a whole test. */
const [ALONE, CLUSTER] = [{ replay: withRelease('long:1') }, { replay: withRelease('cluster:1') }];

function refuse() {
  throw new CommandRefused('no');
}

async function migrate(db) {
  for await (const row of db.rows) db.rows.put({ ...row, token: randomUUID(), at: Date.now() });
}

const withToken = (db, id, { version }) => db.rows.put(version < 2 ? { id } : { id, token: randomUUID() });
const haveTokens = (db) => db.rows.list().every(({ token }) => token !== undefined);
const replaying = (handler, options) => store(handler, { replicate: 'commands', ...options });
const order = z.object({ id: z.int() });
const noted = { inputs: { add: order.extend({ note: z.string().default('') }) } };
const orders = {
  previous: store(() => {}, { inputs: { add: order } }),
  commands: { add: fc.record({ id: fc.nat(5) }) },
};
const ringing = store(later, { timers: { ring: () => {} } });
const reading = store((db, id) => db.rows.put({ id, name: db.rows.get(id)?.name.trim() ?? '' }));
const [sent, cache] = [[], new Map()];
const unseeded = randomUUID;
let lastId = 0;

describe.each([
  {
    name: 'a command that throws, but not one that refuses',
    bad: store((_db, amount) => amount.a.b),
    good: store(refuse),
    message: String.raw`the command add threw.*${LINE}[\s\S]*1\. add\(\d\)`,
  },
  {
    name: 'a timer that throws, but not one that refuses',
    bad: store(later, { timers: { ring: (db) => db.missing.clear() } }),
    good: store(later, { timers: { ring: refuse } }),
    message: String.raw`the timer ring threw.*${LINE}[\s\S]*the timer ring\('\d'\)`,
  },
  {
    name: 'a timer that breaks the invariant, but not one that finds its date passed',
    bad: store(later, { timers: { ring: (db) => db.total.set(-1) } }),
    good: store((_db, _id, { timers }) => timers.set('ring', String(Date.now() + 5000), 5000), {
      timers: { ring: (db, dueAt) => db.total.set(Date.now() - Number(dueAt)) },
    }),
    options: { invariant: (db) => db.total.get() >= 0 },
    message: 'the invariant is broken, after the timer ring',
  },
  {
    name: 'a side effect, but not a cache',
    bad: store((_db, amount) => void sent.push(amount)),
    good: store((_db, amount) => void cache.set(amount, amount)),
    message: 'changes `sent`',
  },
  {
    name: 'ids from a variable, but not ids that the seed does not reach',
    bad: store((db) => put(db, ++lastId)),
    good: store((db) => put(db, unseeded())),
    message: 'changes `lastId`',
  },
  {
    name: 'a callback that writes, but not one that does nothing',
    bad: store((db) => void setTimeout(() => add(db, 1), 10)),
    good: store(() => void setTimeout(() => {}, 10)),
    message: `add schedules a callback, ${LINE}`,
  },
  {
    name: 'a random key function, but not a random id',
    bad: store(put, { tables: { rows: table(() => Math.random()) } }),
    good: store((db) => put(db, Math.random())),
    message: 'gives stored rows other keys',
  },
  {
    name: 'a migration that throws, but not a random one',
    bad: store(put, { versions: { 2: { migrate: (db) => db.missing.clear() } } }),
    good: store(put, { versions: { 2: { migrate } } }),
    message: `from version 1 to 2 threw.*${LINE}`,
  },
  {
    name: 'old rows that break the invariant after the activation, but not before it',
    bad: store(withToken, { versions: { 2: { migrate() {} } } }),
    good: store(withToken, { versions: { 2: { migrate } } }),
    options: { previous: store(put), invariant: haveTokens },
    message: 'the invariant is broken, after the activation of version 2',
  },
  {
    name: 'an invariant that breaks only before an activation without a migration',
    bad: store((db, _, { version }) => db.total.set(version - 2), { versions: { 2: {} } }),
    good: store((db, _, { version }) => db.total.set(version), { versions: { 2: {} } }),
    options: { previous: store(), invariant: (db) => db.total.get() >= 0 },
    message: 'the invariant is broken, after add',
  },
  {
    name: 'an invariant that only mixed leaders break, but not a changed result',
    bad: store((db) => db.total.set(db.total.get() === 1 ? -1 : 2)),
    good: store((db) => db.total.set(2)),
    options: { previous: store((db) => db.total.set(1)), invariant: (db) => db.total.get() >= 0 },
    message: 'the invariant is broken, after add.*in the new code',
  },
  {
    name: 'a row that the previous handler cannot read, but not an added field',
    bad: store(put),
    good: store((db, id) => db.rows.put({ id, name: '', isNew: true })),
    options: { previous: reading },
    message: `in the previous code, the command add threw.*${LINE}`,
  },
  {
    name: 'a removed timer, but not an empty one',
    bad: store(),
    good: store(add, { timers: { ring: () => {} } }),
    options: { previous: ringing },
    message: 'no handler for the timer ring',
  },
  {
    name: 'a removed table with rows, but not an empty one',
    bad: store(put, { tables: { rows: tables.rows } }),
    good: store(add, { tables: { total: tables.total }, queries: { rows: () => [] } }),
    options: { previous: store() },
    message: 'in the new code, the table total has rows',
  },
  {
    name: 'a handler that changes before the changeover, but not after it',
    bad: store((db, amount) => add(db, 2 * amount), { versions: { 2: {} } }),
    good: store((db, amount, { version }) => add(db, version * amount), { versions: { 2: {} } }),
    options: { previous: replaying() },
    message: 'changes no handler',
  },
  {
    name: 'a command that the changeover removes, but not one that it adds',
    bad: store(add, { versions: { 2: {} } }),
    good: store(add, { commands: { put, refuse }, versions: { 2: {} } }),
    options: { previous: replaying(add, { commands: { put } }) },
    message: 'this code lacks put',
  },
])('$name', ({ bad, good, options, message }) => {
  it('fails', () => expect(test(bad, options)).rejects.toThrow(new RegExp(message)));
  it('passes', () => test(good, { ...options, ...ALONE }));
});

describe('in a cluster', () => {
  it('a new command, table, timer and stream need no version, and cause no warning', async () => {
    const warn = vi.spyOn(process, 'emitWarning');
    onTestFinished(() => warn.mockRestore());
    const next = store(put, {
      tables: { ...tables, rings: table((row) => row.id) },
      events: { rung: stream() },
      commands: { later },
      timers: { ring: (db, _id, { emit }) => emit('rung', db.rings.put({ id: randomUUID() })) },
    });
    const options = {
      previous: store(),
      commands: { add: fc.nat(5), later: fc.nat(5) },
      invariant: (db) => db.rings.size >= 0,
    };
    await test(next, { ...options, ...ALONE });
    expect((await test(next, { ...options, ...CLUSTER })).commands).toBeGreaterThan(30);
    expect(warn).not.toHaveBeenCalled();
  });

  it('the two codes lead in turns', async () => {
    const leaders = [];
    const [previous, next] = ['o', 'n'].map((code) => store(() => void leaders.push(code)));
    await test(next, { previous, faults: [], ...CLUSTER });
    expect(leaders.join('')).toMatch(/o+n+o+n+/);
  });

  it('a handler that throws fails the test', () =>
    expect(test(store(put), { previous: reading, faults: [], ...CLUSTER })).rejects.toMatchObject({
      kind: 'throws',
    }));

  it.each([
    ['writes', store(put)],
    ['commands', replaying(put)],
  ])('a random migration from code that replicates %s passes', (_, previous) =>
    test(store(withToken, { versions: { 2: { migrate } } }), { previous, invariant: haveTokens, ...CLUSTER }),
  );
});

it('a replay repeats the random values of a failure', async () => {
  const unlucky = store(() => {
    const id = randomUUID();
    if (id.startsWith('0')) throw new Error(id);
  });
  const { message } = await test(unlucky).catch((error) => error);
  await expect(test(unlucky, { replay: /replay: '(.*)'/.exec(message)[1] })).rejects.toThrow(
    /threw: \S+/.exec(message)[0],
  );
});

it('a pool of random bytes that outlives a run gives no id twice', async () => {
  const ids = (function* () {
    const pool = new BigUint64Array(16);
    while (true) yield* randomFillSync(pool);
  })();
  const creating = store((db) => put(db, String(ids.next().value)) && add(db, 1));
  const options = { ...ALONE, invariant: (db) => db.rows.size === db.total.get() };
  await test(creating, options);
  await test(creating, options);
});

it('a handler that fails only on a large state is found', async () => {
  const limited = store((db) => add(db, 1) > 130 && db.missing.clear());
  await test(limited, { replay: withRelease('large:1:130') });
  await expect(test(limited, { replay: withRelease('large:1:140') })).rejects.toThrow('large:1:131');
});

it("a handler may rely on its schema's new default, because the leader runs that schema", async () => {
  const relying = store((_db, { note }) => note.length, noted);
  expect((await test(relying, orders)).commands).toBeGreaterThan(0);
});

it('a change of mode that cannot be activated is refused', async () => {
  await expect(test(store(), { previous: replaying() })).rejects.toThrow(
    "write `replicate: 'writes'` with the version `2: {}`",
  );
  await expect(test(replaying(), { previous: store() })).rejects.toThrow('cannot be undone');
});

it('`kontiki run --machine` runs every search without a note, and writes a report', async () => {
  const folder = temporaryFolder(DIST);
  const [scenario, file, json, html] = ['short-run.yaml', 'faults.mjs', 'run.json', 'run.html'].map((name) =>
    join(folder, name),
  );
  writeFileSync(scenario, 'duration: 2s');
  writeFileSync(
    file,
    `import { randomUUID } from 'node:crypto';
    import { cell, defineStateMachine } from 'kontiki';
    import { fc } from 'kontiki/lab';
    const commands = { renew: (db) => db.token.set(randomUUID() + Date.now()) };
    export default { stateMachine: defineStateMachine({ replicate: 'writes', tables: { token: cell('') }, commands, queries: {} }), commands: { renew: fc.nat(5) } };`,
  );
  expect(await runCli(['run', scenario, '--machine', file, '--json', json, '--report', html])).toMatchObject({
    code: 0,
  });
  expect(readFileSync(json, 'utf8')).not.toContain('depends on');
  expect(readFileSync(html, 'utf8')).toContain('short-run');
});
