import assert from 'node:assert/strict';
import { cell, defineStateMachine } from 'kontiki';
import { fc, parseScenario, simulate, underFaults } from 'kontiki/lab';
import { describe, expect, it } from 'vitest';
import { playOnMachine } from '../../../lab/user-tests/under-faults/under-faults.ts';

const HOUR_MS = 3_600_000;
const NOTE = /The clock went back by [\d.]+ s on n\d.*, and the state machine read it afterwards/;

const clocks = () => ({
  date: Date.now(),
  temporal: Temporal.Now.instant().epochMilliseconds,
  monotonic: [performance.now(), process.uptime() * 1000, Number(process.hrtime.bigint()) / 1e6],
});

const diary = defineStateMachine({
  replicate: 'writes',
  tables: { written: cell({ first: 0, last: 0 }) },
  commands: {
    write(db, _input, { stamp }) {
      db.written.set({ first: Math.max(db.written.get().first, Date.now()), last: Date.now() });
      return { ...clocks(), stamp: stamp.time };
    },
  },
  queries: { clocks },
});

/** With one replica, no other leader's clock can explain an earlier date. */
const ordered = {
  stateMachine: diary,
  commands: { write: fc.constant(undefined) },
  invariant: (db) => db.written.get().first <= db.written.get().last,
  replicas: 1,
};

const scenarioWith = (offset, rest = '') =>
  parseScenario({
    file: 'clock.yaml',
    text: `duration: 2s\ncluster: {replicas: 1}\ntimeline: [{at: 500ms, clock: {on: all, offset: ${offset}}${rest}}]`,
  });

describe('a clock fault of a script', () => {
  it.each([-HOUR_MS, -4000, HOUR_MS])(
    'moves the date by %i ms and back, but no monotonic clock back',
    (offsetMs) =>
      simulate(
        { stateMachine: diary, invariant: (db) => db.written.get().first <= Date.now(), seed: 1, runs: 1 },
        async (cluster) => {
          const calls = diary.bind(cluster.client());
          const seen = { write: [], clocks: [] };
          const expectOffset = async (expectedMs) => {
            await cluster.sleep(1000);
            for (const name of ['write', 'clocks']) {
              const { date, temporal, monotonic, stamp = date } = await calls[name]();
              assert(
                Math.abs(date - Date.now() - expectedMs) < 100,
                `${name}: the date is off by ${date - Date.now()}`,
              );
              assert(Math.abs(date - stamp) < 100);
              assert(Math.abs(date - temporal) <= 1, `${name}: Temporal.Now is off by ${temporal - date}`);
              // A query gets the real values from `process`.
              seen[name].push(name === 'write' ? monotonic : monotonic.slice(0, 1));
            }
          };
          await expectOffset(0);
          const fault = cluster.inject({ clock: { on: 'all', offset: `${offsetMs}ms` } });
          await expectOffset(offsetMs);
          fault.heal();
          await expectOffset(0);
          for (const [before, during, after] of Object.values(seen))
            for (const at of before.keys())
              assert(before[at] + 900 < during[at] && during[at] + 900 < after[at]);
        },
      ),
  );

  const failing = (offset, call) =>
    simulate({ stateMachine: diary, seed: 1, runs: 1 }, async (cluster) => {
      cluster.inject({ clock: { on: 'all', offset } });
      await call(diary.bind(cluster.client()));
      throw new Error('a slip');
    }).catch(({ message }) => message);

  it('is named by a failure only if the state machine has read a clock that went back', async () => {
    expect(await failing('-2s', (calls) => calls.write())).toMatch(
      /a slip\n {2}The clock went back by 2 s on n\d,/,
    );
    expect(await failing('-2s', (calls) => calls.clocks())).toMatch(NOTE);
    expect(await failing('-2s', () => {})).not.toMatch(NOTE);
    expect(await failing('2s', (calls) => calls.write())).not.toMatch(NOTE);
  });
});

describe('underFaults', () => {
  it.each([
    ['the default faults', { runs: 12 }],
    ['`faults`', { faults: ['clock'] }],
    ['a scenario', { replicas: undefined, scenario: scenarioWith('-2s') }],
    [
      'the end of a fault in a scenario',
      { replicas: undefined, scenario: scenarioWith('2s', ', for: 500ms') },
    ],
  ])('sets the date back for %s, says so, and replays that', async (_, options) => {
    const { message } = await underFaults({ ...ordered, seed: 1, runs: 5, ...options }).catch(
      (error) => error,
    );
    expect(message).toMatch(NOTE);
    const [, replay] = /replay: '(.*)'/.exec(message);
    await expect(underFaults({ ...ordered, ...options, replay })).rejects.toThrow(NOTE);
  });
});

it('the scenario of `kontiki run --machine` sets the date back, and its violation says so', async () => {
  const options = { ...ordered, replicas: undefined, scenario: scenarioWith('-2s') };
  expect((await playOnMachine(options, { seed: 1 })).violation.message).toMatch(NOTE);
});
