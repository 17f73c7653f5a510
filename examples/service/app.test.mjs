import assert from 'node:assert/strict';
import { test } from 'node:test';
import Fastify from 'fastify';
import { serviceUnderFaults } from 'kontiki/lab';
import { start } from 'kontiki/service';
import { setUp } from './app.mjs';
import { sql } from './database.mjs';
import faults from './faults.mjs';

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

// This test runs three instances in simulated time, through crashes, pauses and partitions. It takes about a minute.
// To see it fail, remove `ifLock` from the visits in app.mjs.
test('the service keeps flags, runs its job and counts each visit under faults', async () => {
  // Each fault outlasts the leases and timeouts, so short ones make the test faster.
  const short = { durationMs: 8000, coordinator: { ttlMs: 3000 }, node: { requestTimeoutMs: 3000 } };
  await serviceUnderFaults({ ...faults, ...short });
});
