import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import Fastify from 'fastify';
import { serviceUnderFaults } from 'kontiki/lab';
import { setUp } from './app.mjs';

// Runs three instances in simulated time. To see it fail, remove `ifLock` from the visits in app.mjs.
test('the service keeps flags, runs its job and counts each visit under faults', async () => {
  await serviceUnderFaults({
    runs: 12,
    world: () => ({ counts: [] }),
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
    async check(cluster, { counts, flags }) {
      assert.ok(counts.length > 0, 'no visit was counted');
      assert.ok(new Set(counts).size === counts.length, 'two visits got the same count');
      assert.deepEqual(flags, { 'flags/dark-mode': 'on' });
      assert.ok(await cluster.kv.get('report'), 'the job did not run');
    },
  });
});
