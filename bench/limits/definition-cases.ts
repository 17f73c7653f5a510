// The limits of a state machine from `defineStateMachine`, from docs/reference/definitions.md.
import { type DefinedCall, defineStateMachine, type StateMachine, table } from '../../src/index.ts';
import { type Booking, bookingOf } from './bookings.ts';
import { HOUR_MS, type LimitCases, repeat, Solo, until } from './set-up.ts';
import { phase } from './turns.ts';

const ROWS = 1_000_000;
const KEYS = 300_000;
const ROW_BYTES = 1024 * 1024;

const keyOf = (booking: Booking): string => booking.id;
const first = defineStateMachine({
  replicate: 'commands',
  tables: { bookings: table(keyOf) },
  commands: {
    fill(db, from: number) {
      for (let n = from; n < from + 1000; n += 1) db.bookings.put(bookingOf(n, ROWS));
    },
  },
  queries: {},
});
const later = defineStateMachine({
  replicate: 'commands',
  tables: { bookings: table(keyOf, { stay: ({ room, from }) => [room, from] }) },
  commands: { fill() {} },
  queries: {},
  versions: {
    2: { migrate: payAll },
    3: { migrate: (db) => db.bookings.clear() },
  },
});

const timed = (isMigrated: boolean) =>
  defineStateMachine({
    replicate: 'writes',
    tables: { bookings: table(keyOf) },
    commands: {
      fill(db, from: number, { timers }) {
        for (let n = from; n < from + 1000; n += 1) db.bookings.put(bookingOf(n, ROWS));
        for (let n = from; n < from + 100; n += 1) timers.set('expire', String(n), HOUR_MS);
      },
      nothing() {},
    },
    timers: { expire() {} },
    queries: {},
    versions: isMigrated ? { 2: { migrate: payAll } } : {},
  });

async function payAll(db: {
  bookings: AsyncIterable<Booking> & { put(booking: Booking): unknown };
}): Promise<void> {
  for await (const booking of db.bookings) db.bookings.put({ ...booking, state: 'paid' });
}

const values = defineStateMachine({
  replicate: 'commands',
  tables: { rows: table((row: { id: number; value: unknown }) => row.id, { id: (row) => row.id }) },
  commands: { put: (db, row: { id: number; value: unknown }) => db.rows.put(row), nothing() {} },
  queries: { get: (db, id: number) => db.rows.get(id) },
  idempotencyMs: HOUR_MS,
});

export const DEFINITION_CASES: LimitCases = {
  tables: {
    description: 'a definition with 1,000,000 rows',
    async run() {
      let create: () => StateMachine<DefinedCall, unknown, DefinedCall, unknown> = first.create;
      const solo = await Solo.open(() => ({ stateMachine: create() }));
      await repeat(ROWS / 1000, 1, (n) => first.bind(solo.node).fill(1000 * n));
      await solo.measureState();
      create = later.create;
      await solo.restart('restore with a new index');
      await phase('migrate every row, twice', () => solo.node.activateVersion(2));
      await phase('empty the table', () => solo.node.activateVersion(3));
    },
  },
  'logged-writes': {
    description: "a definition with replicate: 'writes', 1,000,000 rows and 100,000 timers",
    async run() {
      let definition = timed(false);
      const solo = await Solo.open(() => ({ stateMachine: definition.create() }));
      await repeat(ROWS / 1000, 1, (n) => definition.bind(solo.node).fill(1000 * n));
      definition = timed(true);
      await solo.measureState();
      const call = () => definition.bind(solo.node).nothing(undefined, { whenNoLeader: 'wait' });
      await phase('the first call of a new leader', call);
      await phase('migrate every row', () => solo.node.activateVersion(2).then(call));
    },
  },
  'large-rows': {
    description: 'a definition with rows of 1 MiB, and 300,000 idempotency keys that expire together',
    async run() {
      const solo = await Solo.open(() => ({ stateMachine: values.create() }));
      const calls = values.bind(solo.node);
      const room = ROW_BYTES - 100;
      const shapes = {
        text: 'é'.repeat(room / 2),
        bytes: new Uint8Array(room),
        '50,000 objects': Array.from({ length: 50_000 }, (_, n) => ({ n, text: 'abc' })),
      };
      for (const [id, [name, value]] of Object.entries(shapes).entries()) {
        const put = (n: number) => calls.put({ id, value: [value, n] }, { idempotencyKey: `${id} ${n}` });
        await phase(`put a row of ${name}`, () => repeat(5, 1, put));
        await phase('get it', () => calls.get(id));
      }
      await repeat(KEYS, 1000, (n) => calls.nothing(undefined, { idempotencyKey: `key ${n}` }));
      await phase('expire the keys', async () => {
        solo.skip(2 * HOUR_MS);
        await calls.nothing();
        await until(() => solo.node.status().timers?.pending === 0);
      });
      await solo.measureState();
    },
  },
};
