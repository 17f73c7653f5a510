// How to run the application in simulated time, and what must hold. app.test.mjs uses it, and so can any scenario:
//
//   npx kontiki run partition-leader --app faults.mjs
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import Fastify from 'fastify';
import { setUp } from './app.mjs';
import { sql } from './database.mjs';

export default {
  sql,
  // The world holds what the service's users have seen. It survives the crashes.
  world: () => ({ counts: [], flags: null }),

  // Each instance runs this function, and runs it again after a restart.
  async app(cluster, { world, signal }) {
    const app = Fastify();
    await setUp(app, cluster);
    await cluster.kv.put('flags/dark-mode', 'on');
    while (!signal.aborted) {
      await sleep(Math.random() * 4000);
      const response = await app.inject({ method: 'POST', url: '/visits/ada' });
      if (response.statusCode === 200) world.counts.push(response.json().visits);
    }
    world.flags = (await app.inject('/flags')).json();
  },

  // This function runs after the faults have ended.
  async check(cluster, { counts, flags }) {
    assert.ok(counts.length > 0, 'no visit was counted');
    assert.ok(new Set(counts).size === counts.length, 'two visits got the same count');
    assert.deepEqual(flags, { 'flags/dark-mode': 'on' });
    assert.ok(await cluster.kv.get('report'), 'the job did not run');
  },
};
