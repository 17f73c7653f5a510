import { setTimeout as sleep } from 'node:timers/promises';
import { CommandRefused, cell, defineStateMachine } from 'kontiki';
import { serviceUnderFaults } from 'kontiki/lab';
import { expect, it } from 'vitest';
import { ROUND, SMALL } from './small-runs.ts';

const machine = defineStateMachine({
  tables: { count: cell(0) },
  commands: {
    ping: () => {},
    refund2: () => {},
    draw(db, [won, lost]) {
      db.count.set(db.count.get() + 1);
      return db.count.get() === 17 ? won : lost;
    },
    refuse() {
      throw new CommandRefused('never');
    },
  },
  queries: {
    missing() {
      throw new CommandRefused('never');
    },
  },
});
const options = { ...ROUND, module: { machine } };

it('each command behind one line is a target of its own', async () => {
  async function app(cluster) {
    const calls = machine.bind(cluster.machine());
    for (const name of [...Array(20).fill('ping'), 'refund2'])
      await calls[name]().catch(() => expect(name).toBe('ping'));
  }
  await expect(serviceUnderFaults({ ...options, app, faults: ['lost-answer'] })).rejects.toThrow(
    /held back.*refund2/,
  );
});

it.each([
  [5, null],
  [{ ok: true }, { ok: false }],
  ['won', 'sold-out'],
])('a pause follows the one call that returns %j instead of %j', async (won, lost) => {
  async function app(cluster) {
    for (let count = 0; count < 20; count += 1) {
      const beganAt = performance.now();
      const result = await machine
        .bind(cluster.machine())
        .draw([won, lost])
        .catch(() => lost);
      if (performance.now() - beganAt > 1000) expect(result).toEqual(lost);
    }
  }
  const { faults } = await serviceUnderFaults({ ...options, app, faults: ['pause'] }).catch((error) => error);
  expect(faults).toEqual([expect.stringContaining('was paused')]);
});

it('the one call that wins loses its answer', async () => {
  async function app(cluster) {
    for (let count = 1; count <= 20; count += 1)
      await machine
        .bind(cluster.machine())
        .draw([true, false])
        .catch(() => expect(count).not.toBe(17));
  }
  await expect(serviceUnderFaults({ ...options, app, faults: ['lost-answer'] })).rejects.toThrow('held back');
});

it('results that differ only in their data add no runs', async () => {
  const runsWith = async (names) => {
    async function app(cluster) {
      for (const name of names) {
        await machine
          .bind(cluster.machine())
          .draw([{ name }, { name }])
          .catch(() => {});
        await sleep(10);
      }
    }
    return (await serviceUnderFaults({ ...options, app, faults: ['pause'] })).runs;
  };
  expect(await runsWith(['ada', 'bob', 'eve', 'ian', 'joy'])).toBe(await runsWith(['ada']));
});

it('a command or a query that is always refused is a gap, beside others that succeed', async () => {
  async function app(cluster) {
    const calls = machine.bind(cluster.machine());
    for (const name of ['ping', 'refuse', 'missing']) await calls[name]().catch(() => {});
  }
  const small = { ...SMALL, durationMs: 4000, module: { machine }, app };
  await expect(serviceUnderFaults(small)).rejects.toThrow("gaps: ['refuse', 'missing']");
  await serviceUnderFaults({ ...small, gaps: ['refuse', 'missing'] });
});
