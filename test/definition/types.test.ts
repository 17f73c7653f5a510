// `npm run check` compiles this file, which has no cast.

import {
  cell,
  type Definition,
  defineStateMachine,
  type HandlerMeta,
  type Handlers,
  type Lease,
  queue,
  type RaftHost,
  RaftNode,
  type ReadonlyTables,
  stream,
  type Tables,
  type Task,
  table,
  unique,
  type Watch,
} from 'kontiki';
import { connect } from 'kontiki/client';
import {
  type DefinitionSimulateOptions,
  type DefinitionUnderFaultsOptions,
  fc,
  simulate,
  underFaults,
} from 'kontiki/lab';
import { start } from 'kontiki/service';
import { memoryStorage } from 'kontiki/storage';
import { memoryNetwork } from 'kontiki/transport';
import { expect, expectTypeOf, it } from 'vitest';
import { z } from 'zod';
import { type Booking, hotel } from './hotel.ts';

const stay = { room: '101', nights: 2 };

it('calls on a node are typed by their schemas and handlers', async () => {
  const node = await RaftNode.open({
    id: 'a',
    bootstrap: { members: [{ id: 'a', address: 'a' }] },
    storage: memoryStorage(),
    transport: memoryNetwork().transport('a'),
    stateMachine: hotel.create(),
  });
  const desk = hotel.bind(node);
  const booking = await desk.hold(stay, { whenNoLeader: 'wait', idempotencyKey: 'k' });
  expectTypeOf(booking).toEqualTypeOf<Booking>();
  expectTypeOf(await desk.count()).toEqualTypeOf<number>();
  expectTypeOf(await desk.byRoom('101', { consistency: 'local' })).toEqualTypeOf<Booking[]>();
  expect(await desk.cancel(booking.id)).toBe(true);
  await node.close();

  void (async () => {
    for await (const { event } of desk.changed.subscribe()) expectTypeOf(event).toEqualTypeOf<Booking>();
    // @ts-expect-error The schema needs `nights`.
    desk.hold({ room: '101' });
    // @ts-expect-error The input is required.
    desk.pay();
    // @ts-expect-error A query has no idempotency key.
    desk.booking('b1', { idempotencyKey: 'k' });
    // @ts-expect-error The options come second, also without an input.
    desk.count({ consistency: 'local' });
    // @ts-expect-error There is no such command.
    desk.extend('b1');
    // @ts-expect-error A command cannot be written by hand.
    node.propose([1, 'cancel', 'b1']);
  });
});

void async function otherCallers(host: RaftHost): Promise<void> {
  const hosted = await host.open('hotel', { stateMachine: hotel.create(), join: { seeds: [] } });
  const service = await start({ thread: 'main', module: { machine: hotel } });
  const client = hotel.bind(connect('localhost:7001'));
  expectTypeOf([hosted].map(hotel.bind)).items.toHaveProperty('hold');
  // @ts-expect-error A number alone is no option.
  hotel.bind(hosted, 7);
  expectTypeOf(await hotel.bind(hosted).hold(stay, { forward: true })).toEqualTypeOf<Booking>();
  expectTypeOf(await hotel.bind(service.machine()).hold(stay, { timeoutMs: 1 })).toEqualTypeOf<Booking>();
  expectTypeOf(
    await client.hold(stay, { priority: 'high', idempotencyKey: undefined }),
  ).toEqualTypeOf<Booking>();
  const typed = await start<unknown, { machine: typeof hotel }>();
  expectTypeOf(await hotel.bind(typed.machine()).count()).toEqualTypeOf<number>();
  // @ts-expect-error A client does not forward.
  client.hold(stay, { forward: true });
  // @ts-expect-error The service has several groups.
  hotel.bind(service);
};

type Json = string | number | boolean | null | Json[] | { [name: string]: Json };
interface Note {
  id: number;
  author?: string;
  body: Json;
  extra: unknown;
  at: Date;
  bytes: Buffer;
  replies: readonly Note[];
  span: [number, number];
}

const tables = {
  notes: table((note: Note) => note.id, {
    author: (note) => note.author,
    day: (note) => [note.author ?? '', note.at.getTime()],
  }),
  pairs: table((pair: { a: string; b: number }) => [pair.a, pair.b]),
  motto: cell<string | null>(null),
  count: cell(0),
};
const events = { noted: stream<Note>() };

function latest(db: ReadonlyTables<typeof tables>, author: string): Note | undefined {
  return db.notes.list({ index: 'day', prefix: [author], to: [author, 5], reverse: true, limit: 1 })[0];
}

void function bounds(db: ReadonlyTables<typeof tables>, id: number | undefined, cursor?: string): void {
  db.notes.list({ ...(id !== undefined && { to: id }), limit: id });
  db.notes.page({ limit: 1, cursor });
  // @ts-expect-error An undefined bound would select every row.
  db.notes.list({ to: id });
  // @ts-expect-error The same holds for a prefix.
  db.notes.count({ index: 'author', prefix: undefined });
  // @ts-expect-error A misspelled bound is still an error.
  db.notes.page({ limit: 1, form: 1 });
};

function add(db: Tables<typeof tables>, note: Note, meta: HandlerMeta<'forget', typeof events>): number {
  meta.timers.set('forget', String(note.id), 1);
  latest(db, '');
  return meta.emit('noted', db.notes.put(note));
}

const notes = defineStateMachine({
  tables,
  events,
  inputs: { count: z.string().transform(Number) },
  commands: {
    add,
    count(db, amount) {
      expectTypeOf(amount).toEqualTypeOf<number>();
      db.pairs.list({ prefix: ['a'], from: ['a', 1] });
      db.notes.list({ index: 'author', from: 'a' });
      db.pairs.get(['a', 1]);
      db.motto.set('');
      return db.count.set(amount);
    },
    reset(db, _input: undefined, { timers, emit }) {
      // @ts-expect-error The key is a number.
      db.notes.get('1');
      // @ts-expect-error The second part of this index is a number.
      db.notes.list({ index: 'day', prefix: ['ada', 'x'] });
      // @ts-expect-error There is no such index.
      db.notes.list({ index: 'typo' });
      // @ts-expect-error: a scan takes the same indexes.
      db.notes.scan({ index: 'typo' });
      expectTypeOf([...db.notes.scan({ index: 'author' })]).toEqualTypeOf(db.notes.list());
      // @ts-expect-error There is no such timer.
      timers.set('typo', '', 1);
      // @ts-expect-error The event is no note.
      emit('noted', 1);
    },
  },
  timers: { forget: (db, id) => db.notes.delete(Number(id)) },
  queries: {
    latest,
    version: (_db, _input: undefined, meta) =>
      expectTypeOf(meta).toEqualTypeOf<{
        readonly version: number;
        readonly caller: string | null;
        readonly user: string | null;
      }>(),
    // @ts-expect-error A query cannot write.
    write: (db) => db.count.set(0),
  },
  versions: {
    2: {
      commands: ['reset'],
      async migrate(db) {
        for await (const note of db.notes) expectTypeOf(note).toEqualTypeOf<Note>();
      },
    },
  },
}) satisfies Definition;

defineStateMachine({
  tables: {
    users: table((user: { id: number; email: string | null }) => user.id, { email: (user) => user.email }),
  },
  commands: {},
  queries: {
    byEmail: (db, email: string) => db.users.list({ index: 'email', prefix: [email] }),
    // @ts-expect-error The index leaves out such rows.
    withoutEmail: (db) => db.users.list({ index: 'email', from: null }),
  },
  versions: { 2: { migrate: (db) => db.users.delete(0) } },
});

defineStateMachine({
  replicate: 'writes',
  tables: {},
  commands: {},
  queries: {},
  timers: { backfill() {} },
  versions: {
    2: {
      migrate(_db, { timers }) {
        timers.set('backfill', '', new Date());
        // @ts-expect-error A migration cannot set a delay.
        timers.set('backfill', '', 0);
        // @ts-expect-error No such timer is declared.
        timers.set('other', '', new Date());
        // @ts-expect-error A migration can only set timers.
        timers.cancel('backfill', '');
      },
    },
  },
});

void ([(note) => note.id] satisfies Parameters<typeof table<Note, number>>);

const shared = {
  tables: {
    users: table((user: { id: number; team: string; email?: string }) => user.id, {
      email: unique((user) => user.email),
      seat: unique((user) => [user.team, user.id]),
    }),
  },
  inputs: { join: z.object({ id: z.int(), team: z.string() }), team: z.string() },
  events,
};
const joining = {
  commands: {
    join(db, user, { timers }) {
      expectTypeOf(user).toEqualTypeOf<{ id: number; team: string }>();
      timers.set('greet', '', new Date());
      return db.users.put(user).team;
    },
  },
  timers: { greet: (db, id) => db.users.delete(Number(id)) },
} satisfies Handlers<typeof shared, 'greet'>;
const teams = {
  commands: { leave: (db, id: number) => db.users.delete(id) },
  queries: {
    team: (db, team) => db.users.page({ index: 'seat', prefix: [team], limit: 1, cursor: null }).cursor,
    // @ts-expect-error A page needs a limit.
    all: (db) => db.users.page({}),
    // @ts-expect-error The key of this index is a string.
    known: (db) => db.users.count({ index: 'email', prefix: [1] }),
  },
} satisfies Handlers<typeof shared>;

void async function severalFiles(): Promise<void> {
  const commands = { ...joining.commands, ...teams.commands };
  const club = defineStateMachine({ ...shared, commands, queries: teams.queries, timers: joining.timers });
  const api = club.bind(connect('localhost:7001'));
  expectTypeOf(await api.join({ id: 1, team: 'a' })).toEqualTypeOf<string>();
  expectTypeOf(await api.leave(1)).toEqualTypeOf<boolean>();
  expectTypeOf(await api.team('a')).toEqualTypeOf<string | null>();
  // @ts-expect-error The id is a number.
  api.leave('1');
};

void function callableParameters<Id extends string>(
  [key, indexes]: Parameters<typeof table<Note, number>>,
  [, named]: Parameters<typeof table<Note, number, { author: string }>>,
  [uniqueIndex]: Parameters<typeof unique<Note, string>>,
  [generic]: Parameters<typeof table<Note, Id>>,
  [anyKey]: Parameters<typeof table>,
  note: Note,
): void {
  expectTypeOf(key(note)).toEqualTypeOf<number>();
  indexes?.any?.(note);
  expectTypeOf(named?.author(note)).toEqualTypeOf<string | null | undefined>();
  expectTypeOf(uniqueIndex(note)).toEqualTypeOf<string | null | undefined>();
  generic(note) satisfies Id;
  anyKey(note);
};

void function mistakes(): void {
  // @ts-expect-error There is no such command.
  defineStateMachine({ tables, commands: { a() {} }, queries: {}, versions: { 2: { retired: ['typo'] } } });
  // @ts-expect-error A Map is not data.
  table((row: { id: string; tags: Map<string, number> }) => row.id);
  // @ts-expect-error A method is not data.
  table((row: { id: string; total(): number }) => row.id);
  // @ts-expect-error A date is no key.
  table((row: { at: Date }) => row.at);
  // @ts-expect-error A boolean is no key.
  table((row: { id: string; isDone: boolean }) => row.id, { done: (row) => row.isDone });
};

const faults = {
  stateMachine: notes,
  previous: hotel,
  commands: { count: fc.string(), reset: fc.constant(undefined) },
  queries: { latest: fc.string() },
  invariant: (db) => db.count.get() >= 0,
} satisfies DefinitionUnderFaultsOptions<typeof notes>;

void function generators(): void {
  underFaults(faults);
  underFaults({
    stateMachine: hotel,
    commands: { pay: fc.string() },
    invariant: (db) => db.lastId.get() >= 0,
  });
  // @ts-expect-error The generator makes the input of the schema, and not its output.
  underFaults({ stateMachine: notes, commands: { count: fc.nat() } });
  underFaults({
    stateMachine: notes,
    commands: { count: fc.nat().map((more) => (db) => db.count.get().toFixed(more) || undefined) },
  });
  const sums = defineStateMachine({
    tables: {},
    commands: { add: (_db, { a, b }: { a: number; b: number }) => a + b },
    queries: {},
  });
  underFaults({ stateMachine: sums, commands: { add: fc.record({ a: fc.nat(), b: fc.nat() }) } });
  // @ts-expect-error The record lacks a field.
  underFaults({ stateMachine: sums, commands: { add: fc.record({ a: fc.nat() }) } });
  // @ts-expect-error A function may only read.
  underFaults<typeof notes>({ stateMachine: notes, commands: { count: fc.constant((db) => db.count.set) } });
  // @ts-expect-error A function returns the input of the schema too.
  underFaults({ stateMachine: notes, commands: { count: fc.constant(() => 1) } });
  // @ts-expect-error There is no such command.
  underFaults({ stateMachine: notes, commands: { count: fc.string(), typo: fc.nat() } });
};

void function sharedOptions(options: DefinitionSimulateOptions<typeof hotel>): void {
  underFaults({ ...options, commands: { pay: fc.string() } });
  simulate(options, async () => {});
  simulate({ ...options, faults: ['lost-answer'] }, async () => {});
};

it('a watch has the input of its query, and a readonly result', () => {
  void (async (desk: ReturnType<typeof hotel.bind<ReturnType<typeof connect>>>) => {
    const counts: Watch<number> = desk.count.watch(undefined, { timeoutMs: 1 });
    expectTypeOf(counts[Symbol.asyncDispose]).toBeFunction();
    for await (const bookings of desk.byRoom.watch('101')) {
      expectTypeOf(bookings[0]?.guests).toEqualTypeOf<readonly string[] | undefined>();
      // @ts-expect-error Equal watches share the value.
      bookings.sort();
    }
    for await (const booking of desk.booking.watch('b1')) {
      // @ts-expect-error Equal watches share the value.
      booking.nights = 1;
    }
    // @ts-expect-error The input is required.
    desk.booking.watch();
    // @ts-expect-error A watch begins with a linearizable read.
    desk.booking.watch('b1', { consistency: 'local' });
    // @ts-expect-error A command cannot be watched.
    desk.cancel.watch('b1');
  });
});

it('a function with a parameter of the type `Task` or `Lease` can bind it', () => {
  const office = defineStateMachine({
    tables: { mail: queue<string>() },
    commands: { confirm: (_db, receipt: string) => receipt.length },
  });
  const send = (task: Task<string>): Promise<number> => office.bind(task).confirm(task.payload);
  const hold = (lease: Lease): Promise<number> => office.bind(lease).confirm('', { timeoutMs: 1 });
  void (async (client: ReturnType<typeof connect>) => {
    await office.bind(client).mail.work(send);
    await hold(await office.lease(client));
    await office.bind(client).mail.work((task) => office.bind(task).confirm('', { priority: 'high' }));
  });
});
