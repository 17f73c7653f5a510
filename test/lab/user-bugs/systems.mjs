import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { checkHistory, History, registers, seeded, simulate } from './build.mjs';
import * as election from './systems/election.mjs';
import * as shipping from './systems/log-shipping.mjs';
import * as settings from './systems/mirror.mjs';
import * as register from './systems/quorum-register.mjs';
import * as commit from './systems/two-phase-commit.mjs';
import * as lease from './systems/witness-lease.mjs';

async function registerClient(_self, { world }) {
  for (;;) {
    await sleep(Math.random() * 400);
    const url = `http://w${1 + Math.floor(Math.random() * 3)}.test:3000/value`;
    async function call(init) {
      const response = await fetch(url, { ...init, signal: AbortSignal.timeout(1000) });
      if (!response.ok) throw new Error(`status ${response.status}`);
      return (await response.json()).value;
    }
    const value = ++world.values;
    const put = {
      method: 'PUT',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ value }),
    };
    await (Math.random() < 0.3
      ? world.history.record({ op: 'write', key: 'x', value }, () => call(put))
      : world.history.record({ op: 'read', key: 'x' }, () => call())
    ).catch(() => {});
  }
}

/** Returns a test that starts `workers` with one world, lets them run for ten seconds, and calls `check`. */
function system({ workers, world: create, always, check }) {
  return (fixed, seed, options) =>
    simulate({ ...seeded(seed), ...options }, async (lab) => {
      const world = { fixed, ...create() };
      for (const worker of workers) lab.worker(worker, world);
      if (always) lab.always(() => always(world));
      await lab.sleep(10_000);
      await check(world, lab);
    });
}

// Each module in `systems` describes its bug.
export const bugs = {
  'read-without-write-back': system({
    workers: [register.app, register.app, register.app, registerClient, registerClient],
    world: () => ({ values: 0, history: new History() }),
    check: ({ history }) => checkHistory(history, registers),
  }),

  'vote-not-stored': system({
    workers: [election.app, election.app, election.app],
    world: () => ({ elected: [] }),
    always: ({ elected }) => new Set(elected.map(({ term }) => term)).size === elected.length,
    check: ({ elected }, lab) => lab.eventually(() => elected.length > 0),
  }),

  'offset-stored-apart': system({
    workers: [shipping.primary, shipping.follower, shipping.follower],
    world: () => ({ balances: {} }),
    check: ({ balances }, lab) =>
      lab.eventually(() =>
        assert.deepEqual(balances, { w2: 10 * shipping.DEPOSITS, w3: 10 * shipping.DEPOSITS }),
      ),
  }),

  'abort-presumed-too-early': system({
    workers: [commit.coordinator, commit.participant, commit.participant],
    world: () => ({ begun: 0, states: {} }),
    check: (world, lab) =>
      lab.eventually(() => {
        const committed = (states) => Object.keys(states).filter((id) => states[id] === 'committed');
        assert.equal(world.begun, 15);
        assert.deepEqual(committed(world.states.w2).sort(), committed(world.states.w3).sort());
      }),
  }),

  'lease-counted-from-answer': system({
    workers: [lease.witness, lease.server, lease.server],
    world: () => ({ uses: [] }),
    check({ uses }) {
      for (const use of uses) {
        const other = uses.find(({ id, from, to }) => id !== use.id && from < use.to && use.from < to);
        assert.equal(other, undefined, `two primaries at ${use.from}`);
      }
    },
  }),

  'overtaken-retry': system({
    workers: [settings.primary, settings.mirror],
    world: () => ({}),
    check: (world, lab) =>
      lab.eventually(() => {
        assert.equal(world.primary.version, settings.CHANGES);
        assert.deepEqual(world.mirror, world.primary.settings);
      }),
  }),
};
