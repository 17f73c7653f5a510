// The test that `npm run chaos` runs during the faults. Requests may fail then, but no acknowledged write may be lost.
// To see it fail, make server.mjs answer a POST without waiting for `node.propose`.
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';

const { LAB_URLS, LAB_DURATION_MS } = process.env;
assert.ok(LAB_URLS, 'run this test with `npm run chaos`');
const urls = LAB_URLS.split(',');
const endsAt = Date.now() + Number(LAB_DURATION_MS);
const acknowledged = [];

/** Returns the body of a successful response, or null if there was none in time. */
async function request(url, method) {
  try {
    const response = await fetch(url, { method, signal: AbortSignal.timeout(2000) });
    const body = await response.text();
    return response.ok ? body : null;
  } catch {
    return null;
  }
}

/** Each write goes to a counter of its own, so that a write whose outcome is unknown cannot hide the loss of another. */
async function write(url, server) {
  for (let count = 0; Date.now() < endsAt; count += 1) {
    const name = `load-${server}-${count}`;
    if ((await request(`${url}/${name}`, 'POST')) !== null) acknowledged.push(name);
    await sleep(100);
  }
}

/** Asks one server after another, because some may still be recovering. */
async function read(name) {
  for (let attempt = 0; attempt < 60; attempt += 1) {
    const body = await request(`${urls[attempt % urls.length]}/${name}`, 'GET');
    if (body !== null) return Number(body);
    await sleep(500);
  }
  throw new Error(`no server could read ${name}`);
}

await Promise.all(urls.map(write));
let wrong = 0;
for (const name of acknowledged) if ((await read(name)) !== 1) wrong += 1;
console.log(`${wrong} of ${acknowledged.length} acknowledged writes were lost or repeated`);
process.exitCode = wrong === 0 && acknowledged.length > 0 ? 0 : 1;
