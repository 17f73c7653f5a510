import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import Fastify from 'fastify';
import { serviceUnderFaults } from 'kontiki/lab';
import { start } from 'kontiki/service';
import { setUp } from './app.mjs';
import { sql } from './database.mjs';

// An ordinary test uses a temporary member, which starts empty and deletes its data when it is closed.
test('an order can be read back', async (context) => {
  const cluster = await start({ temporary: true, sql });
  context.after(() => cluster.close());
  const app = Fastify();
  await setUp(app, cluster);

  await app.inject({ method: 'PUT', url: '/orders/1', body: { item: 'tea' } });
  const response = await app.inject('/orders/1');
  assert.deepEqual(response.json(), { id: '1', item: 'tea' });
});

// This test runs three instances in simulated time, through crashes, pauses and partitions. To see it fail, remove
// `ifLock` from the visits in app.mjs.
test('the service keeps flags, runs its job and counts each visit under faults', async () => {
  await serviceUnderFaults({
    runs: 12,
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
  });
});
