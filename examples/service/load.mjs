// The test that `npm run chaos` runs during the faults. Requests may fail then, but no confirmed order may be lost.
// To see it fail, make app.mjs confirm an order without waiting for its INSERT.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';

const { LAB_URLS, LAB_DURATION_MS } = process.env;
assert.ok(LAB_URLS, 'run this test with `npm run chaos`');
const urls = LAB_URLS.split(',');
const endsAt = Date.now() + Number(LAB_DURATION_MS);
const confirmed = [];

/** Returns the status of the response, or null if there was none in time. */
async function request(url, options) {
  try {
    const response = await fetch(url, { ...options, signal: AbortSignal.timeout(2000) });
    await response.text();
    return response.status;
  } catch {
    return null;
  }
}

async function placeOrders(url) {
  const order = { method: 'PUT', headers: { 'content-type': 'application/json' }, body: '{"item":"tea"}' };
  while (Date.now() < endsAt) {
    const id = randomUUID();
    if ((await request(`${url}/orders/${id}`, order)) === 200) confirmed.push(id);
    await sleep(200);
  }
}

/** Asks one instance after another, because some may still be recovering. */
async function isStored(id) {
  for (let attempt = 0; attempt < 60; attempt += 1) {
    const status = await request(`${urls[attempt % urls.length]}/orders/${id}`);
    if (status === 200 || status === 404) return status === 200;
    await sleep(500);
  }
  throw new Error(`no instance could read order ${id}`);
}

await Promise.all(urls.map(placeOrders));
let lost = 0;
for (const id of confirmed) if (!(await isStored(id))) lost += 1;
console.log(`${lost} of ${confirmed.length} confirmed orders were lost`);
process.exitCode = lost === 0 && confirmed.length > 0 ? 0 : 1;
