import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { formatFoundEntry } from '../../../cli/operate/offline/entry-line.ts';
import { CommandRefused, hooks, type StateMachineHooks, type TimedMeta } from '../../../src/index.ts';
import { encodePrefix } from '../../../src/node/snapshots/table-prefix.ts';
import { TimedState } from '../../../src/node/time/timed-state.ts';
import { TimerQueue } from '../../../src/node/time/timer-queue.ts';
import { AppliedVersions } from '../../../src/node/versions/applied-versions.ts';
import { validateVersioning } from '../../../src/node/versions/support.ts';
import { runAtOnce } from '../../../src/platform/steps.ts';
import { encodeTimeRecord, parseTimeRecord, type TimeRecord } from '../../../src/storage/time-record.ts';
import golden from '../../fixtures/time/golden.json' with { type: 'json' };

const position = { index: 9, term: 1 };
const active = { format: 3, stateMachine: 1, index: 3 };
const first: TimeRecord = { elapsedMs: 256, settings: { cluster: 'c1', streams: [['s', 2, 64]] } };
const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');

/** Returns the state after the first time record, and functions that apply entries to it. */
function started(more: StateMachineHooks = {}) {
  const given: StateMachineHooks = { timers: { fire() {} }, events: { s: {} }, ...more };
  const versions = new AppliedVersions(given);
  versions.adopt(active);
  const state = new TimedState(given, versions);
  const rows = [state.timers, state.events].map((table) => {
    const tracked = new Map<string, Uint8Array>();
    table.track((key, bytes) => (bytes === null ? tracked.delete(key) : tracked.set(key, bytes)));
    return tracked;
  });
  state.applyRecord(position, first);
  return {
    state,
    rows,
    run: (apply: (meta: TimedMeta) => unknown) =>
      state.apply({ apply: (_, meta) => apply(meta as TimedMeta) }, null, position),
    advance: (elapsedMs: number) => state.applyRecord(position, { elapsedMs, settings: null }),
    sequences: () =>
      state.events
        .history('s')
        ?.content()
        .events.map(({ sequence }) => sequence),
  };
}

function prefixOf({ timers, events }: TimedState): string {
  const tables = new Map([timers, events].map((table) => [table.number, table.freeze()]));
  return hex(Buffer.concat([...encodePrefix(active, tables)].filter((part) => part !== undefined)));
}

// The golden bytes follow the layouts that the sources document. Never change them: add a new format instead.
describe('format 3', () => {
  it('has the golden time records, which `kontiki inspect` describes', () => {
    for (const [record, bytes] of [
      [first, golden.firstRecord],
      [{ elapsedMs: 256, settings: null }, golden.record],
    ] as const) {
      const payload = Buffer.from(bytes, 'hex');
      expect(hex(encodeTimeRecord(record))).toBe(bytes);
      expect(parseTimeRecord(payload)).toEqual(record);
      const entry = { kind: 'session', ...position, payload } as const;
      expect(formatFoundEntry({ kind: 'entry', entry, block: 1 })[0]).toContain(
        'advances the time by 256 ms',
      );
    }
  });

  it.each([
    golden.record.slice(0, -2),
    `${golden.record}5b5d`,
    '0201000000000000f0bf',
    golden.firstRecord.replace('2c322c', '2c302c'),
  ])('does not take %s for a time record', (bytes) =>
    expect(parseTimeRecord(Buffer.from(bytes, 'hex'))).toBeNull(),
  );

  it('has the golden tables', () => {
    const { state, run } = started();
    run(({ timers, emit }) => {
      timers.set('é', 256);
      for (const sequence of [1, 2, 10]) emit('s', 7, { sequence, keys: sequence === 2 ? [] : ['k', 'é'] });
    });
    expect(prefixOf(state)).toBe(golden.snapshotPrefix);
  });
});

it('the tracked rows, the frozen rows and a state loaded from them all agree', async () => {
  const name = fc.constantFrom('a', 'b', 'clock', '\ud800', '');
  const step = fc.tuple(fc.nat(4), name, fc.nat(40));
  await fc.assert(
    fc.property(fc.array(step, { minLength: 10, maxLength: 40 }), (steps) => {
      const { state, rows, run, advance } = started();
      const frozen = state.timers.freeze();
      for (const [kind, text, number] of steps) {
        if (kind === 0) advance(number);
        else if (kind === 1) run(({ timers }) => timers.cancel(text));
        else if (kind === 2) run(({ emit }) => emit('s', 'x'.repeat(number), { keys: [text] }));
        else run(({ timers }) => timers.set(text, number));
      }
      expect([...frozen]).toHaveLength(1);
      const loaded = started();
      runAtOnce(loaded.state.timers.load(new Map([...(rows[0] ?? [])].reverse())));
      runAtOnce(loaded.state.events.load(new Map([...(rows[1] ?? [])].reverse())));
      expect(prefixOf(loaded.state)).toBe(prefixOf(state));
      expect(loaded.state.timers.first).toEqual(state.timers.first);
      expect(loaded.state.events.bytes).toBe(state.events.bytes);
    }),
    { numRuns: 50 },
  );
});

it('a snapshot makes the rows of timers as it writes them, in the order of their keys as text', () => {
  const { state, run } = started();
  for (let at = 0; at < 1200; at += 1) run(({ timers }) => timers.set(`${at % 700}`, (at * 7919) % 1000));
  const frozen = state.timers.freeze();
  const all = [...frozen];
  const encode = (rows) =>
    hex(Buffer.concat([...encodePrefix(active, new Map([[1, rows]]))].filter((part) => part !== undefined)));
  expect(encode({ sorted: frozen.sorted })).toBe(encode(all));
});

it('the timer queue agrees with a sorted list', async () => {
  await fc.assert(
    fc.property(fc.array(fc.tuple(fc.nat(30), fc.nat(12)), { minLength: 80, maxLength: 120 }), (steps) => {
      const queue = new TimerQueue();
      const model = new Map<string, number>();
      for (const [ordinal, [number, dueAt]] of steps.entries()) {
        const name = dueAt === 0 ? (queue.first?.name ?? '') : String(number);
        queue.remove(name);
        model.delete(name);
        if (dueAt > 2) {
          queue.add({ name, dueAt, ordinal });
          model.set(name, dueAt);
        }
        expect(queue.first?.name).toBe([...model].sort((a, b) => a[1] - b[1])[0]?.[0]);
      }
    }),
    { numRuns: 20 },
  );
});

describe('an event history', () => {
  it("keeps the leader's limits and the newest event, and tells a reader that it has missed some", () => {
    const { state, run, sequences } = started();
    const history = state.events.history('s');
    const changes: string[] = [];
    history?.listen((change) => changes.push(change));
    expect(
      run(({ emit }) => [emit('s', 0), emit('s', 0, { sequence: 5 }), emit('s', 0), emit('s', 0)]),
    ).toEqual([1, 5, 6, 7]);
    expect([4, 5, 6, 7].map((after) => history?.after(after)?.length)).toEqual([undefined, 2, 1, 0]);
    run(({ emit }) => emit('s', 'x'.repeat(100)));
    expect(sequences()).toEqual([8]);
    runAtOnce(state.events.load(new Map()));
    expect(history?.lastSequence).toBe(0);
    expect(changes).toEqual([...Array(5).fill('appended'), 'restored']);
  });

  it('gets nothing from a command that is refused after a pause', async () => {
    const { run, sequences } = started();
    const refused = run(async ({ emit }) => {
      emit('s', 0);
      await null;
      throw new CommandRefused('no');
    });
    await expect(refused).rejects.toThrow(CommandRefused);
    await run(async ({ emit }) => emit('s', await 0));
    expect(sequences()).toEqual([1]);
  });
});

describe('`fire`', () => {
  it('can be asynchronous and cancel a due timer, and a timer that it sets waits for a later record', async () => {
    const fired: string[] = [];
    const { run, advance } = started({
      timers: {
        async fire({ name }, { timers }) {
          fired.push(await name);
          timers.cancel('b');
          timers.set(name, 0);
        },
      },
    });
    for (const name of 'abc') run(({ timers }) => timers.set(name, 4.5));
    await advance(14);
    expect(fired).toEqual([]);
    await advance(1);
    expect(fired).toEqual(['a', 'c']);
  });

  it.each([
    () => Promise.reject(new Error('bug')),
    () => {
      throw new Error('bug');
    },
  ])('stops the replica if it fails (%#)', async (fire) => {
    const { run, advance } = started({ timers: { fire } });
    run(({ timers }) => timers.set('a', 0));
    await expect(async () => advance(10)).rejects.toThrow(/timers.fire\(\) failed at entry 9: bug/);
  });
});

it.each<[RegExp, (meta: TimedMeta) => unknown]>([
  [/expected a delay/, ({ timers }) => timers.set('a', Number.NaN)],
  [/expected a delay/, ({ timers }) => timers.set('a', Number.POSITIVE_INFINITY)],
  [/timer name must be a string/, ({ timers }) => timers.cancel(1 as never)],
  [/"other" is not declared/, ({ emit }) => emit('other', 0)],
  [/sequence above 1/, ({ emit }) => emit('s', emit('s', 0), { sequence: 1 })],
  [/list of keys/, ({ emit }) => emit('s', 0, { keys: 'k' as never })],
])('`meta` refuses a wrong argument: %s', (message, apply) => {
  expect(() => started().run(apply)).toThrow(message);
});

it('`meta` cannot be used after the call has ended', () => {
  const meta = started().run((given) => given) as TimedMeta;
  expect(() => meta.timers.set('a', 1)).toThrow(/only while apply/);
});

it('invalid hooks are all reported', () => {
  const given = {
    timers: () => {},
    clusterChanged: 1,
    timedSince: 2,
    events: { 'a/b': {}, c: 1, d: { historyEvents: 0, size: 1 } },
  };
  const problems = validateVersioning({ stateMachine: { [hooks]: given } });
  expect(problems.map((problem) => problem.split(':')[0]?.replace('stateMachine[hooks].', ''))).toEqual([
    'events',
    'events.c',
    'events.d.size',
    'events.d.historyEvents',
    'timers',
    'clusterChanged',
    'timedSince',
  ]);
});

it('the longest delay is half of the largest safe integer', () => {
  const set = (delayMs: number) => () => started().run(({ timers }) => timers.set('a', delayMs));
  expect(set(Number.MAX_SAFE_INTEGER / 2)).not.toThrow();
  expect(set(2 ** 52)).toThrow('expected a delay');
});

it('stored timers are loaded in one step each, so that many do not block the event loop', () => {
  const { state, run } = started();
  run(({ timers }) => {
    for (let number = 0; number < 10; number += 1) timers.set(`timer ${number}`, 1000);
  });
  const { timers } = started().state;
  expect([...timers.load(state.timers.freeze())].length).toBeGreaterThanOrEqual(10);
  expect(timers.size).toBe(10);
});
