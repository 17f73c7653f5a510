import { expect, it } from 'vitest';
import { TimerTable } from '../../../src/node/time/timer-table.ts';
import { parseContentRecord } from '../../../src/storage/library-format.ts';
import { goldenFile } from '../../golden-file.ts';
import { LoneReplica } from '../lone-replica.ts';
import { bug, shop } from './shop.ts';

const hex = (bytes) => Buffer.from(bytes).toString('hex');
const bytesOf = (text) => Buffer.from(text, 'hex');
const ROW = {
  id: [-1.5, 'é'],
  at: new Date(0),
  big: 1n << 70n,
  bytes: Buffer.of(0, 255),
  text: 'x'.repeat(300),
};

function outcomeOf(replica, entry) {
  try {
    return { result: hex(replica.encode('result', replica.apply(entry))) };
  } catch ({ message, details }) {
    return { message, details };
  }
}

async function migrate(replica, records, manifest) {
  for (const record of records) replica.internals.evaluation.storePart(parseContentRecord(record));
  await replica.activate(2, manifest);
}

/** Runs each kind of write, change and outcome on a draft, and applies its entries. */
async function record() {
  const versions = { 2: { migrate: (db) => db.items.put({ id: 'migrated' }) } };
  const commands = {
    bug,
    clear: (db) => db.items.clear(),
    tag: (_db, key, { emit }) => emit('news', 1, { keys: [key] }),
  };
  const replica = await LoneReplica.start(shop({ commands, timers: { bug }, versions }), 1);
  const context = {
    version: 1,
    entryBytesMax: 10_000,
    timers: new TimerTable(),
    sequences: new Map([['news', 0]]),
  };
  const draft = replica.internals.evaluation.draft({
    ...context,
    lagMs: () => 0,
    shortage: () => null,
  });
  draft.reset();
  const calls = [
    ['put', { id: 1 }],
    ['clear'],
    ['put', ROW],
    ['put', { id: 2 }],
    ['remove', 2],
    ['add', 3, 'a key'],
    ['tag', 'tea'],
    ['refuse', { why: 1 }, 'another key'],
    ['bug'],
    ['absent'],
    ['later', ['bump', 'a', 5]],
    ['later', ['bug', 'b', 5]],
  ];
  const entries = [
    ...calls.map((call, at) => draft.open('n1', replica.encode(...call), at % 2 === 0)(at).entry),
    ...['bump:a', 'bug:b'].map((timer) => draft.fire(timer, 0).entry),
  ];
  const outcomes = entries.map((entry) => outcomeOf(replica, entry));
  expect(draft.digest()).toBe(replica.digest);
  const records = await replica.versions.tryMigration(2, { index: 0, term: 1 });
  const manifest = replica.internals.manifestOf(2);
  await migrate(replica, records, manifest);
  const snapshot = hex(Buffer.concat([...replica.machine.snapshot()]));
  return {
    manifest,
    entries: entries.map(hex),
    outcomes,
    records: records.map(hex),
    snapshot,
    digest: replica.digest,
  };
}

const golden = async () =>
  JSON.parse(
    String(
      await goldenFile(
        'definition/writes-2.json',
        async () => `${JSON.stringify(await record(), null, 2)}\n`,
      ),
    ),
  );

it('entries, migrations and snapshots are written as in the golden file', async () => {
  expect(await record()).toEqual(await golden());
});

it('code without those handlers gets the same state from the golden log and from the golden snapshot', async () => {
  const { manifest, entries, outcomes, records, snapshot, digest } = await golden();
  const definition = shop({ versions: { 2: {} }, commands: { put: bug, add: bug } });
  const replayed = await LoneReplica.start(definition, 1);
  expect(entries.map((entry) => outcomeOf(replayed, bytesOf(entry)))).toEqual(outcomes);
  await migrate(replayed, records.map(bytesOf), manifest);
  for (const replica of [
    replayed,
    await new LoneReplica(definition).restore(replayed, [bytesOf(snapshot)]),
  ]) {
    expect(replica.digest).toBe(digest);
    expect([replica.db.total.get(), replica.db.items.list()]).toEqual([4, [ROW, { id: 'migrated' }]]);
    expect(replica.timed.status).toMatchObject({ pending: 2, nextDueAt: 1000 });
  }
});

it('the parts of a migration that a deposed leader has left are not applied by the next activation', async () => {
  const replica = await LoneReplica.start(shop({ versions: { 2: {} } }), 1);
  const tried = () => replica.versions.tryMigration(2, { index: 0, term: 1 });
  expect(await tried()).toEqual([]);
  for (const record of (await golden()).records)
    replica.internals.evaluation.storePart(parseContentRecord(bytesOf(record)));
  await migrate(replica, await tried());
  expect(replica.db.items.size).toBe(0);
});

it('a timer with a date is written as in its golden file, and comes back from the entry and from the snapshot', async () => {
  const replica = await LoneReplica.start(shop());
  const draft = replica.internals.evaluation.draft({
    version: 1,
    entryBytesMax: 1000,
    timers: new TimerTable(),
    shortage: () => null,
  });
  draft.reset();
  const { entry } = draft.open('n1', replica.encode('later', ['bump', 'é', new Date(2e12)]), false)(1);
  replica.apply(entry);
  const written = { entry: hex(entry), snapshot: hex(Buffer.concat([...replica.machine.snapshot()])) };
  const file = await goldenFile(
    'definition/dates-1.json',
    async () => `${JSON.stringify(written, null, 2)}\n`,
  );
  expect(written).toEqual(JSON.parse(String(file)));
  for (const { internals } of [replica, await new LoneReplica(shop()).restore(replica)]) {
    const { dates } = internals.evaluation;
    expect([dates.nextDatedTimer(), dates.nextDateMs()]).toEqual(['bump:é', 2e12]);
  }
});
