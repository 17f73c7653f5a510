import { CommandRefused, defineStateMachine, hooks, stream } from 'kontiki';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { VERSION_MAX } from '../../src/storage/library-format.ts';
import { LoneReplica, refusalOf } from './lone-replica.ts';

const define = (options = {}) =>
  defineStateMachine({ replicate: 'commands', tables: {}, commands: {}, queries: {}, ...options });
const throwing = (error: unknown) => () => {
  throw error;
};

/** Starts a replica whose command `run` passes its third parameter and its input to `run`. */
function replicaWith(run, options = {}): Promise<LoneReplica> {
  const commands = { run: (_db, input, meta) => run(meta, input) };
  return LoneReplica.start(
    define({ commands, timers: { ring() {} }, events: { seen: stream() }, ...options }),
  );
}

describe('the third parameter of a handler', () => {
  it('cannot be used after the handler has returned', async () => {
    const kept = [];
    (await replicaWith((meta) => kept.push(meta))).call('run');
    expect(() => kept[0].time).toThrow('only while the handler runs');
  });

  it('takes a delay of up to 2^51 ms', async () => {
    const replica = await replicaWith(({ timers }, delayMs) => timers.set('ring', 'a', delayMs));
    for (const delayMs of [2 ** 51 + 1, Number.NaN, '1'])
      expect(refusalOf(() => replica.call('run', delayMs)).field).toBe('ring.delayMs');
    replica.call('run', 2 ** 51);
    expect(replica.timed.timers.size).toBe(1);
  });

  it('takes only a list of strings as the keys of an event', async () => {
    const replica = await replicaWith(({ emit }, keys) => emit('seen', 1, { keys }));
    expect(refusalOf(() => replica.call('run', 'a')).field).toBe('seen.keys');
    expect(refusalOf(() => replica.call('run', ['a', 1])).field).toBe('seen.keys[1]');
  });

  it('has another seed for each timer that fires at one entry', async () => {
    const seeds = new Set();
    const timers = { ring: (_db, _id, { stamp }) => void seeds.add(stamp.seed) };
    const replica = await replicaWith((meta, id) => meta.timers.set('ring', id, 1), { timers });
    for (const id of ['a', 'b']) replica.call('run', id);
    replica.advance(100);
    expect(seeds.size).toBe(2);
  });
});

describe('a handler that throws', () => {
  it('is named in the failure if it is a timer', async () => {
    const timers = { ring: throwing(new Error('a bug')) };
    const replica = await replicaWith((meta) => meta.timers.set('ring', 'a', 1), { timers });
    replica.call('run');
    expect(() => replica.advance(100)).toThrow(/the timer ring threw: a bug.*No data is lost/);
  });

  it('a refusal whose details are not data is refused for those', async () => {
    const refuse = throwing(new CommandRefused('no', { ids: new Set() }));
    const replica = await replicaWith(refuse, { queries: { refuse } });
    expect(refusalOf(() => replica.call('run')).field).toBe('details.ids');
    expect(replica.machine.query([1, 'refuse', null])[2].field).toBe('details.ids');
  });

  it('a refusal whose details cannot be read fails with that error', async () => {
    const details = Object.defineProperty({}, 'a', { enumerable: true, get: throwing(new Error('a bug')) });
    const replica = await replicaWith(throwing(new CommandRefused('no', details)));
    expect(() => replica.call('run')).toThrow('a bug');
  });
});

describe('versions', () => {
  it('a query gets `minVersion` before the first activation', () => {
    const machine = define({
      minVersion: 3,
      queries: { version: (_db, _input, meta) => meta.version },
    }).create();
    expect(machine.query([1, 'version', null])).toEqual([1, 3]);
  });

  it('an activation needs a manifest of a known format', () => {
    const { internals } = new LoneReplica(define());
    expect(() => internals.prepare(1, undefined)).toThrow('the log was not written for');
    expect(() => internals.prepare(1, '3')).toThrow('version 1 has format 3');
  });

  it('an activation runs the migrations up to its version, in order', async () => {
    const ran: number[] = [];
    const versions = Object.fromEntries([2, 3, 4].map((to) => [to, { migrate: () => void ran.push(to) }]));
    await (await LoneReplica.start(define({ versions }), 1)).activate(3);
    expect(ran).toEqual([2, 3]);
  });

  it('the highest version that the log can hold is the last', () => {
    const upTo = (max: number) => define({ minVersion: max - 1, versions: { [max]: {} } });
    expect(upTo(VERSION_MAX).create()[hooks].versions.max).toBe(VERSION_MAX);
    expect(() => upTo(VERSION_MAX + 1)).toThrow('versions: expected');
  });
});

it('bind says what it takes', () => {
  for (const target of [undefined, { propose() {} }])
    expect(() => define().bind(target)).toThrow('bind: expected a node');
});

describe('a call with an idempotency key', () => {
  const recordsOf = (replica: LoneReplica): number => replica.internals.database.store('#calls').size;

  it("is recognized by the schema's output if its input is not data", async () => {
    const inputs = { run: z.instanceof(Set).transform((set) => [...set]) };
    const replica = await replicaWith(({ index }) => index, { inputs });
    expect(replica.call('run', new Set([1]), 'k')).toBe(replica.call('run', new Set([1]), 'k'));
    expect(refusalOf(() => replica.call('run', new Set([2]), 'k')).reason).toBe('key-reused');
  });

  it('does not run again after an outcome that was too large to remember', async () => {
    let runs = 0;
    const replica = await replicaWith(() => {
      runs += 1;
      throw new CommandRefused('no', 'x'.repeat(2 ** 20));
    });
    for (const _ of ['first', 'retry']) refusalOf(() => replica.call('run', null, 'k'));
    expect(runs).toBe(1);
  });

  it('runs again at the end of its lifetime, even if its record is still there', async () => {
    const replica = await replicaWith(({ time }) => time, { idempotencyMs: 100 });
    const times = [0, 109, 1].map((ms) => {
      replica.advance(ms);
      return replica.call('run', null, 'k');
    });
    expect(times).toEqual([0, 0, 110]);
  });

  it('has its record deleted on time, although other commands keep coming', async () => {
    const replica = await replicaWith(() => 1, { idempotencyMs: 1000 });
    replica.call('run', null, 'k');
    replica.advance(900);
    replica.call('run');
    replica.advance(200);
    expect(recordsOf(replica)).toBe(0);
  });

  it('has a large record deleted in steps of about 1 MiB', async () => {
    const replica = await replicaWith(() => 'x'.repeat(2 ** 19), { idempotencyMs: 1000 });
    for (const key of 'abc') replica.call('run', null, key);
    replica.advance(2000);
    expect(recordsOf(replica)).toBe(1);
  });
});
