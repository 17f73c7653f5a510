import { CommandRefused, cell, defineStateMachine, table } from 'kontiki';
import { fc, simulate, underFaults } from 'kontiki/lab';
import { describe, expect, it } from 'vitest';
import { withRelease } from '../../../lab/user-tests/search/replay-release.ts';
import { stepsBetweenTimers } from '../../../lab/user-tests/under-faults/timers/timer-stops.ts';

const [MINUTE_MS, DAY_MS] = [60_000, 86_400_000];
const replaying = (drawn: string) => ({ replay: withRelease(drawn) });

/** Each hold is released after `links` timers of 15 minutes in a row. */
function holds({ replicate = 'writes', links = 1, repeaters = 0, isDated = false, losesSeat = '' } = {}) {
  const set = (timers, name, id, ms, now) => timers.set(name, id, isDated ? new Date(now + ms) : ms);
  return defineStateMachine({
    replicate,
    tables: { holds: table((hold) => hold.seat), isTicking: cell(false) },
    commands: {
      hold(db, seat, { timers, stamp }) {
        db.holds.put({ seat, since: stamp.time, links });
        if (seat !== losesSeat) set(timers, 'release', seat, 15 * MINUTE_MS, stamp.time);
        if (db.isTicking.get()) return;
        db.isTicking.set(true);
        for (let id = 0; id < repeaters; id += 1) set(timers, 'tick', String(id), 1000 + id, stamp.time);
      },
    },
    timers: {
      tick: (_db, id, { timers, stamp }) => set(timers, 'tick', id, 1000, stamp.time),
      release(db, seat, { timers, stamp }) {
        const hold = db.holds.get(seat);
        if (hold.links === 1) return void db.holds.delete(seat);
        db.holds.put({ ...hold, links: hold.links - 1 });
        set(timers, 'release', seat, 15 * MINUTE_MS, stamp.time);
      },
    },
    queries: { count: (db) => db.holds.size },
  });
}

function test(stateMachine, more: object, ageMaxMs = DAY_MS) {
  return underFaults({
    stateMachine,
    commands: { hold: fc.constantFrom('a1', 'a2', 'a3') },
    invariant: (db) => db.holds.list().every(({ since }) => Date.now() - since < ageMaxMs),
    timeMs: 60_000,
    ...more,
  });
}

describe.each(['writes', 'commands'])("with replicate: '%s'", (replicate) => {
  it.each([
    ['single timers', {}],
    ['chains of timers', { links: 4 }],
    ['chains beside two repeating timers', { links: 4, repeaters: 2 }],
  ])('an invariant with a margin of a minute holds for %s', async (_name, shape) => {
    const stateMachine = holds({ replicate, ...shape });
    const ageMaxMs = (15 * (shape.links ?? 1) + 1) * MINUTE_MS;
    for (const drawn of ['long:1', 'large:1:100']) await test(stateMachine, replaying(drawn), ageMaxMs);
  });

  it('a lost timer still fails beside a repeating one', async () => {
    const run = test(holds({ replicate, repeaters: 1, losesSeat: 'a2' }), {
      ...replaying('long:1'),
      timeMs: 1,
    });
    await expect(run).rejects.toThrow(/hold\('a2'\).*tick\('0'\).*\(after \d+ more times\)/s);
  });

  it('a chain beyond the limit of stops fails with the timer that was late', async () => {
    await expect(
      test(holds({ replicate, links: 12 }), { ...replaying('long:1'), timeMs: 1 }),
    ).rejects.toThrow(
      /the timer release\('a\d'\) was \d+ days late, because the test stops the time for only so many timers/,
    );
  });
});

it('timers with dates are punctual too', async () => {
  await test(holds({ isDated: true, links: 3, repeaters: 2 }), replaying('long:1'), 46 * MINUTE_MS);
});

it('a timer that breaks an invariant with a date is blamed, although another is due too', async () => {
  const stateMachine = defineStateMachine({
    replicate: 'writes',
    tables: { isBroken: cell(false) },
    commands: {
      start(_db, _input, { timers }) {
        for (const name of ['breaks', 'bystander']) timers.set(name, '', 1000);
      },
    },
    timers: { breaks: (db) => void db.isBroken.set(true), bystander: () => {} },
    queries: {},
  });
  const invariant = (db) => Date.now() > 0 && !db.isBroken.get();
  await expect(
    underFaults({ stateMachine, commands: { start: fc.constant(undefined) }, invariant, runs: 0 }),
  ).rejects.toThrow(/broken .*, after the timer breaks\(''\)/);
});

it('an invariant with a date must also hold between two timers that are due together', async () => {
  const stateMachine = defineStateMachine({
    replicate: 'writes',
    tables: { total: cell(0) },
    commands: {
      move(_db, _input, { timers }) {
        for (const name of ['debit', 'credit']) timers.set(name, '', 1000);
      },
    },
    timers: {
      debit: (db) => void db.total.set(db.total.get() - 1),
      credit: (db) => void db.total.set(db.total.get() + 1),
    },
    queries: {},
  });
  const invariant = (db) => Date.now() > 0 && db.total.get() === 0;
  await expect(
    underFaults({ stateMachine, commands: { move: fc.constant(undefined) }, invariant, runs: 0 }),
  ).rejects.toThrow("after the timer debit('')");
});

it('a timer that uses its index, and refuses in the end, passes beside an invariant with a date', async () => {
  const stateMachine = defineStateMachine({
    replicate: 'commands',
    tables: { holds: table((hold) => hold.seat), bills: table((bill) => bill.index), billed: cell(0) },
    commands: {
      hold(db, seat, { timers, stamp }) {
        db.holds.put({ seat, since: stamp.time, tries: 0 });
        timers.set('bill', seat, MINUTE_MS);
        timers.set('release', seat, 15 * MINUTE_MS);
      },
    },
    timers: {
      release: (db, seat) => void db.holds.delete(seat),
      bill(db, seat, { timers, index }) {
        const hold = db.holds.get(seat);
        if (hold === undefined || hold.tries === 3) throw new CommandRefused('given up');
        db.holds.put({ ...hold, tries: hold.tries + 1 });
        db.bills.put({ index: `${index} ${seat}` });
        db.billed.set(db.billed.get() + 1);
        timers.set('bill', seat, MINUTE_MS);
      },
    },
    queries: {},
  });
  const invariant = (db) =>
    db.holds.list().every(({ since }) => Date.now() - since < DAY_MS) && db.bills.size === db.billed.get();
  await test(stateMachine, { ...replaying('long:1'), invariant });
});

it('timers that repeat under new names get at most 500 stops', () => {
  let count = 0;
  const deadlinesWithin = () => [{ name: `round ${count++}`, inMs: 1000 }];
  const late: unknown[] = [];
  const steps = [...stepsBetweenTimers(DAY_MS, { deadlinesWithin, onLate: (timer) => late.push(timer) })];
  expect(steps).toEqual([...Array(500).fill(1000), DAY_MS - 500_000]);
  expect(late).toEqual([{ name: 'round 500', lateMs: DAY_MS - 501_000 }]);
});

describe.each([
  ['a delay', { replicate: 'writes' }],
  ['a date', { isDated: true }],
  ['a replayed delay', { replicate: 'commands' }],
])('in a cluster, with %s', (_name, shape) => {
  const run = (stateMachine, outage: string | null) =>
    simulate(
      {
        stateMachine,
        runs: 1,
        invariant: (db) => db.holds.list().every(({ since }) => Date.now() - since < 15 * MINUTE_MS + 5000),
      },
      async (cluster) => {
        const client = stateMachine.bind(cluster.client());
        await client.hold('a1');
        await cluster.skip(1000);
        await client.hold('a2');
        await cluster.skip(15 * MINUTE_MS - 3000);
        if (outage !== null) cluster.inject({ crash: 'all', for: outage });
        await cluster.sleep(25_000);
        await client.hold('a3');
      },
    );

  it('a broken invariant says that an outage has delayed a timer', async () => {
    await expect(run(holds(shape), '20s')).rejects.toThrow(
      /the timer release\('a1'\) was (1\d|2\d)\.\d s late/,
    );
  });

  it('the same script passes without the outage', () => run(holds(shape), null));
});
