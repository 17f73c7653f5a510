import { type Definition, RaftNode } from 'kontiki';
import { fileStorage } from 'kontiki/storage';
import { memoryNetwork } from 'kontiki/transport';
import { expect, it } from 'vitest';
import { temporaryFolder } from '../support/folders.ts';
import { closedLater } from './0.3.0-workloads.ts';
import { bakery, deployed } from './programs/0.9.0/bakery.ts';
import * as tests from './programs/0.9.0/bakery-tests.ts';

// `npm run check` compiles the programs for 0.9.0, and this test runs them (docs/reference/compatibility.md). It also
// passes in a checkout of that release.

async function open(definition: Definition, directory = temporaryFolder()) {
  const node = await RaftNode.open({
    id: 'a',
    bootstrap: { members: [{ id: 'a', address: 'a' }] },
    storage: fileStorage({ directory }),
    transport: memoryNetwork().transport('a'),
    stateMachine: definition.create(),
  });
  await closedLater(node).ready();
  return node;
}

it('a watch gets the changes of its query, until a refusal or its signal ends it', async () => {
  const node = await open(bakery);
  const shop = bakery.bind(node);
  await shop.order({ id: 1, customer: 'Ada' });
  const controller = new AbortController();
  const [orders, customer] = [
    shop.ordersOf.watch('Ada', { signal: controller.signal }),
    shop.customerOf.watch(1),
  ];
  const { value } = await orders.next();
  expect([value, Object.isFrozen(value)]).toEqual([[{ id: 1, customer: 'Ada', state: 'open' }], true]);
  expect((await customer.next()).value).toBe('Ada');
  expect(node.metrics().raft_watches).toBe(2);

  await shop.cancel(1);
  expect((await orders.next()).value).toEqual([]);
  await expect(customer.next()).rejects.toMatchObject({ name: 'CommandRefused' });
  const next = orders.next();
  controller.abort();
  await expect(next).rejects.toMatchObject({ name: 'ReadFailed', reason: 'aborted' });
});

it("a migration's timer converts a table page by page, and the status gives its memory", async () => {
  const directory = temporaryFolder();
  const first = await open(deployed, directory);
  for (const id of [1, 2, 3, 4, 5]) await deployed.bind(first).order({ id, customer: 'Ada' });
  await first.close();

  const second = await open(bakery, directory);
  const shop = bakery.bind(second);
  await second.activateVersion(2);
  for await (const isConverting of shop.isConverting.watch()) if (!isConverting) break;
  expect((await shop.ordersOf('Ada')).map(({ state }) => state)).toEqual(Array(5).fill('baked'));
  await expect.poll(() => second.status().memory?.usedBytes).toBeGreaterThan(0);
});

it('a script with late answers watches a query through a crash', async () => {
  const { clusters, faults, warnings } = await tests.watchesThroughCrash();
  expect({ clusters, warnings }).toEqual({ clusters: 1 });
  expect(faults).toBeGreaterThan(1);
});

it("underFaults fires a migration's timer", async () => {
  expect(await tests.convertsEveryOrder()).toMatchObject({ seed: 1, clusters: 1 });
});

it('a saved replay string repeats its failure under a clock fault', async () => {
  await expect(tests.replaysPostdatedTicket()).rejects.toThrow(
    /the ticket is postdated.* 0\.355 s {2}clock: n1 backwards by 1521 ms\n.*replay: 'cluster:1\/c2:1:1'/s,
  );
});
