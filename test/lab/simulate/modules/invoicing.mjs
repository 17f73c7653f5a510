// A test with a missing fence. As a program, it prints the failure for the `replay` string in its argument.
import { setTimeout as sleep } from 'node:timers/promises';
import { cell, defineStateMachine } from 'kontiki';
import { simulate } from 'kontiki/lab';

const stateMachine = defineStateMachine({ tables: { unused: cell(0) }, commands: {}, queries: {} });

async function invoice({ locks }, { world, outside, signal }) {
  for (; !signal.aborted; await sleep(2000))
    await locks.request('invoice', ({ token }) =>
      outside('printer', () => {
        if (!world.isFenced || token >= (world.tokens.at(-1) ?? 0)) world.tokens.push(token);
      }),
    );
}

export function testInvoicing(isFenced, options) {
  return simulate({ stateMachine, replicas: 1, ...options }, async (cluster) => {
    const world = { isFenced, tokens: [] };
    for (let count = 0; count < 2; count += 1) cluster.worker(invoice, world);
    cluster.always(() => !(world.tokens.at(-1) < world.tokens.at(-2)));
    await cluster.sleep(40_000);
    const printed = world.tokens.length;
    await cluster.eventually(() => world.tokens.length > printed + 1);
  });
}

if (import.meta.main)
  await testInvoicing(false, process.argv[2] ? { replay: process.argv[2] } : { seed: 1 }).catch(
    ({ message }) => console.log(message),
  );
