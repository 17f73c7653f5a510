import { expect, it, onTestFinished } from 'vitest';
import { tcpTransport } from '../../src/transport/index.ts';
import type { NewCallers } from '../../src/transport/node-hooks.ts';

async function opened(id: string, clusterId: string | null) {
  const transport = tcpTransport({ listen: '127.0.0.1:0' });
  await transport.open({
    identity: { id, incarnation: 'a'.repeat(16), boot: 1, clusterId },
    receive() {},
    observe() {},
  });
  onTestFinished(() => transport.close());
  return transport as typeof transport & NewCallers;
}

it('a TCP endpoint reports when it was last called, but never again once a cluster has called it', async () => {
  const own = await opened('own', null);
  const callFrom = async (id: string, clusterId: string | null) => {
    const caller = await opened(id, clusterId);
    caller.setPeers([{ id: 'own', incarnation: null, address: own.address }]);
    await expect.poll(() => own.callers?.().some((one) => one.id === id), { timeout: 30_000 }).toBe(true);
    await caller.close();
  };
  expect(own.lastCallMsAgo).toBe(Infinity);
  await callFrom('empty', null);
  expect(own.lastCallMsAgo).toBeLessThan(Infinity);
  await callFrom('member', 'c'.repeat(16));
  await callFrom('later', null);
  expect(own.lastCallMsAgo).toBeUndefined();
});
