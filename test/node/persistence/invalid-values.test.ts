import { join } from 'node:path';
import { Level } from 'level';
import { describe, expect, it, onTestFinished } from 'vitest';
import { connectSqlite } from '../../../bench/support/sqlite-driver.ts';
import {
  CommandRefused,
  hooks,
  msgpackCodec,
  RaftNode,
  type StateMachine,
  type TimedMeta,
  ValueRefused,
} from '../../../src/index.ts';
import { type LevelTransaction, levelStateMachine } from '../../../src/level/index.ts';
import { sqliteStateMachine } from '../../../src/sqlite/index.ts';
import { temporaryFolder } from '../../support/folders.ts';
import { singleNode } from '../../support/replicas.ts';

type Db = LevelTransaction<unknown, unknown>;
/** What a command does after it has written a row. `db` is the Level transaction, if there is one. */
type Step = (meta: TimedMeta, db: Db) => unknown;
/** A command is the position of a step. The query counts the rows. */
type Machine = StateMachine<number, unknown, null, unknown>;

const timed = { timers: { fire: () => {} }, events: { s: {} } };

function onLevel(steps: readonly Step[], valueEncoding: unknown = 'json'): Machine {
  const directory = join(temporaryFolder(), 'level');
  return levelStateMachine({
    ...timed,
    database: new Level<unknown, unknown>(directory, { valueEncoding: valueEncoding as string }),
    apply(db, step: number, meta) {
      db.put(meta.index, 1);
      return steps[step]?.(meta as TimedMeta, db);
    },
    async query(db) {
      let rows = 0;
      for await (const _ of db.iterator()) rows += 1;
      return rows;
    },
  });
}

function onSqlite(steps: readonly Step[]): Machine {
  return sqliteStateMachine({
    ...timed,
    directory: temporaryFolder(),
    connect: connectSqlite,
    migrations: ['CREATE TABLE t (v)'],
    apply(db, step: number, meta) {
      db.exec('INSERT INTO t VALUES (1)');
      return steps[step]?.(meta as TimedMeta, null as never);
    },
    query: (db) => db.prepare('SELECT count(*) AS n FROM t').get()?.n,
  });
}

async function open(stateMachine: Machine): Promise<RaftNode<number, unknown, null, unknown>> {
  const node = await RaftNode.open({
    ...singleNode('a'),
    requestTimeoutMs: 60_000,
    stateMachine,
  });
  onTestFinished(() => node.close());
  await node.ready();
  return node;
}

/** Expects that each step is refused and undone, also for a retry, and that the replica then applies a command. */
async function expectRefusals(machine: Machine, count: number): Promise<void> {
  const node = await open(machine);
  const session = await node.session();
  const resume = session.token;
  await expect(session.propose(0)).rejects.toThrow(CommandRefused);
  await expect((await node.session({ resume })).propose(0)).rejects.toThrow(CommandRefused);
  for (let step = 0; step < count; step += 1)
    await expect(node.propose(step), `step ${step}`).rejects.toThrow(CommandRefused);
  await node.propose(count);
  expect([await node.read(null), node.status().timers?.pending]).toEqual([1, 0]);
}

async function expectStop(machine: Machine, message: string): Promise<void> {
  const node = await open(machine);
  const stopped = new Promise((resolve) => node.on('stopped', ({ error }) => resolve(error)));
  await expect(node.propose(0)).rejects.not.toThrow(CommandRefused);
  expect(await stopped).toMatchObject({ reason: 'apply-failed', message: expect.stringContaining(message) });
}

const overflow = (): number => overflow() + 1;

describe.each([
  ['Level', onLevel],
  ['SQLite', onSqlite],
])('`meta` in the %s adapter', (_name, machineOf) => {
  it('refuses the command for an invalid argument', async () => {
    const steps: Step[] = [
      ({ timers }) => timers.set('a', Number.NaN),
      ({ timers }) => [timers.set('a', 60_000), timers.set(1 as never, 1)],
      ({ timers }) => timers.cancel(null as never),
      ({ emit }) => emit('s', 0, { sequence: 0 }),
      ({ emit }) => emit('s', 0, { keys: 'k' as never }),
      ({ emit }) => emit('s', 0, { keys: [1 as never] }),
      ({ emit }) => emit('s', JSON.parse('{"__proto__": 1}')),
    ];
    await expectRefusals(machineOf(steps), steps.length);
  });

  it('throws the same classes as ever to an apply that catches them', async () => {
    const caught =
      (step: Step): Step =>
      (meta, db) => {
        try {
          return step(meta, db);
        } catch (error) {
          return error instanceof CommandRefused ? null : Object(error).constructor;
        }
      };
    const steps: Step[] = [
      ({ timers }) => timers.set('a', Number.NaN),
      ({ timers }) => timers.cancel(1 as never),
      ({ emit }) => emit('s', new Map()),
    ];
    const node = await open(machineOf(steps.map(caught)));
    const classes = await Promise.all(steps.map((_, step) => node.propose(step)));
    expect([classes, await node.read(null)]).toEqual([[RangeError, TypeError, ValueRefused], 3]);
  });

  it('stops the replica for an undeclared stream, which other replicas may declare', () =>
    expectStop(machineOf([({ emit }) => emit('other', 0)]), 'not declared'));

  it('stops the replica for a stack overflow while an event is encoded', () => {
    const event = Object.defineProperty({}, 'deep', { get: overflow, enumerable: true });
    return expectStop(machineOf([({ emit }) => emit('s', event)]), 'call stack');
  });
});

it('an invalid argument of `meta` stops a state machine whose changes nothing can undo', () => {
  const apply: Machine['apply'] = (_step, meta) => (meta as TimedMeta).timers.set('a', Number.NaN);
  return expectStop({ apply, query: () => 0, [hooks]: timed }, 'expected a delay');
});

describe('the Level adapter', () => {
  it('refuses the command for an invalid key, value or range', async () => {
    const cycle: unknown[] = [];
    cycle.push(cycle);
    const drain = async (rows: AsyncIterable<unknown>): Promise<void> => {
      for await (const _ of rows);
    };
    const steps: Step[] = [
      (_, db) => db.put('a', undefined),
      (_, db) => db.put(null, 1),
      (_, db) => db.put('a', { amount: 1n }),
      (_, db) => db.put('a', cycle),
      (_, db) => db.put('a', { toJSON: () => undefined }),
      (_, db) => db.del({ toString: 1 }),
      (_, db) => db.get(undefined),
      (_, db) => db.iterator({ gte: null }),
      (_, db) => db.iterator(null as never),
      (_, db) => db.iterator({ limit: { toString: 1 } as never }),
      (_, db) => drain(db.iterator({ limit: 2n as never })),
    ];
    await expectRefusals(onLevel(steps), steps.length);
  });

  it('refuses the command for a value that a custom encoding cannot represent', async () => {
    const codec = msgpackCodec();
    const encode = (value: unknown): Uint8Array => {
      if (typeof value === 'number') Buffer.alloc(1).writeUInt8(value);
      return codec.encode(value);
    };
    const steps: Step[] = [(_, db) => db.put('a', 256), (_, db) => db.put('a', new Map())];
    await expectRefusals(onLevel(steps, { format: 'view', encode, decode: codec.decode }), steps.length);
  });

  it('throws a TypeError as ever to a state machine that wraps it', async () => {
    const inner = onLevel([(_, db) => db.put('a', null)]);
    const node = await open({
      ...inner,
      apply: (step, meta) => Promise.resolve(inner.apply(step, meta)).catch((error) => error.name),
    });
    expect(await node.propose(0)).toBe('TypeError');
  });

  it('stops the replica for a stack overflow in an encoding', () =>
    expectStop(onLevel([(_, db) => db.put('a', { toJSON: overflow })]), 'call stack'));

  it('stops the replica for a TypeError of apply itself', () =>
    expectStop(onLevel([() => (null as never as string).length]), 'null'));
});
