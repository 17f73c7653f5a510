import { expect, it } from 'vitest';
import { closedLater } from './0.3.0-workloads.ts';
import * as billing from './programs/0.4.0/billing.ts';
import { DurableCounter } from './programs/0.4.0/durable-counter.ts';

// `npm run check` compiles the programs for 0.4.0, and this test runs them (docs/reference/compatibility.md). It also
// passes in a checkout of that release.

it('a temporary service runs a job by hand, lists it, and takes a backup', async () => {
  const service = closedLater(await billing.startTemporary());
  const last = { result: 'succeeded', isManual: true };
  expect(await billing.bill(service)).toMatchObject([last, [{ name: 'billing', last }], 500]);
  expect(await billing.backupBytes(service)).toBeGreaterThan(0);
});

it('an application passes its test under faults', async () => {
  expect(await billing.chargesOnce()).toMatchObject({ runs: 1, seed: 1 });
});

it('a counter on the core adds, takes a snapshot, restarts and reads', () => {
  const files = new Map<string, Uint8Array>();
  const member = { id: 'a', incarnation: 'a'.repeat(16) };
  const totals: number[] = [];
  let now = 0;
  for (const additions of [25, 1]) {
    const counter = new DurableCounter(
      {
        now: () => now,
        send() {},
        readFile: (name) => files.get(name),
        replaceFile: (name, data) => files.set(name, data),
      },
      { ...member, clusterId: 'c1'.repeat(8), bootstrap: [{ ...member, address: 'a' }], random: () => 0 },
    );
    const run = (): void => {
      for (const end = now + 5000; now < end; now += 50) {
        counter.core.tick(now);
        for (const effect of counter.core.takeEffects()) counter.perform(effect);
      }
    };
    run();
    for (let count = 0; count < additions; count += 1) counter.add(2, () => {});
    run();
    counter.read((total) => totals.push(total));
    run();
  }
  expect([totals, files.has('snapshot')]).toEqual([[50, 52], true]);
});
