// Fills two members with small heaps until the guard refuses, and then takes them through all that needs extra memory. A worker
// that runs out of memory ends this process with an error.
// Usage: node full-heap.mjs FILLING DIRECTORY ENDPOINT ENDPOINT
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { connectAdmin } from 'kontiki/client';
import { start } from 'kontiki/service';
import { machine } from './notes.mjs';

const [filling, directory, ...endpoints] = process.argv.slice(2);
const IDS = ['a', 'b'];
const PATIENT = { timeoutMs: 120_000 };
const admin = connectAdmin({ members: endpoints });
const ofMachine = admin.group('machine');
let services = [];
let app;

async function restart(query = '') {
  await Promise.all(services.map((service) => service.close()));
  const options = {
    endpoints,
    module: new URL(`notes.mjs${query}`, import.meta.url),
    // On a busy machine, the collection of a full heap can take longer than the default election timeout.
    node: { raft: { electionTimeoutMinMs: 2000, electionTimeoutMaxMs: 3000 } },
    resourceLimits: { maxOldGenerationSizeMb: 96 },
  };
  services = await Promise.all(IDS.map((id) => start({ ...options, id, directory: join(directory, id) })));
  app = machine.bind(services[0].machine());
}

async function snapshotAndElect() {
  for (const group of [admin.group('default'), ofMachine]) {
    for (const member of IDS) await group.snapshot({ member, ...PATIENT });
    await group.transferLeadership(null, PATIENT);
  }
}

const FILLINGS = {
  rows: [2, () => app.rows(undefined, PATIENT)],
  delays: [2, () => app.delays(undefined, PATIENT)],
  dates: [2, () => app.dates(undefined, PATIENT)],
  records: [128, () => app.records(undefined, { idempotencyKey: randomUUID().padEnd(200), ...PATIENT })],
  keys: [256, () => services[0].kv.put(randomUUID(), 'x'.repeat(200), PATIENT)],
};

async function fill() {
  const [callers, call] = FILLINGS[filling];
  const untilRefused = async () => {
    for (;;) await call();
  };
  await Promise.all(
    Array.from({ length: callers }, () => assert.rejects(untilRefused, /is short of memory/)),
  );
}

async function surviveFilling() {
  await fill();
  await snapshotAndElect();
  const size = await app.size(undefined, PATIENT);
  await restart('?migration');
  await ofMachine.activateVersion(2, PATIENT);
  await snapshotAndElect();
  await restart('?migration');
  assert.equal(await app.size(undefined, PATIENT), size);
  await fill();
}

async function surviveEnlarging() {
  const failingTimers = async () => (await ofMachine.status()).members[0].status?.definition.failingTimers;
  for (let left = 100; left > 0; left -= 1) await app.rows(undefined, PATIENT);
  await app.enlarge();
  while ((await failingTimers()) === undefined) await sleep(100);
  await snapshotAndElect();
  await restart('?migration');
  await assert.rejects(
    ofMachine.activateVersion(2, PATIENT),
    /that every member can hold beside the old rows/,
  );
  assert.match((await failingTimers()).example.message, /short of memory/);
  assert.equal(await app.size(undefined, PATIENT), 20_000);
  await app.clear(undefined, PATIENT);
  await ofMachine.activateVersion(2, PATIENT);
}

await restart();
await (filling === 'enlarging' ? surviveEnlarging() : surviveFilling());
await Promise.all([admin, ...services].map((one) => one.close()));
console.log('survived');
