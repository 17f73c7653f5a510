import { once } from 'node:events';
import { RaftNode } from 'kontiki';
import { memoryStorage } from 'kontiki/storage';
import type { Transport } from 'kontiki/transport';
import { expect, it, onTestFinished } from 'vitest';
import { WebSocket } from 'ws';
import { freePorts } from '../../lab/worlds/world/processes/free-ports.ts';

// The program in docs/guide/storage-and-transports.md runs the conformance suite.
const { WebSocketTransport } = await import(
  new URL('../../examples/transport/websocket-transport.mjs', import.meta.url).href
);

it('three nodes replicate over WebSockets, and a restarted one catches up', async () => {
  const members = (await freePorts(3)).map((port, at) => ({
    id: `n${at}`,
    address: `ws://127.0.0.1:${port}`,
  }));
  const open = async (at: number, storage = memoryStorage()) => {
    let total = 0;
    const node = await RaftNode.open({
      id: `n${at}`,
      bootstrap: { members },
      storage,
      transport: new WebSocketTransport(members[at]?.address, { timeoutMs: 1000 }),
      stateMachine: { apply: (amount: number) => (total += amount), query: () => total },
      forwardProposals: true,
      requestTimeoutMs: 60_000,
    });
    onTestFinished(() => node.close());
    return node;
  };
  const storage = memoryStorage();
  const [first, second] = await Promise.all([open(0, storage), open(1), open(2)]);
  const session = await second.session();
  await session.propose(2);
  await first.close();
  await session.propose(3);
  expect(await (await open(0, storage)).read(null)).toBe(5);
});

it('web pages are refused, and connections that send garbage or stay silent are closed', async () => {
  const listen = async (timeoutMs: number): Promise<Transport> => {
    const transport: Transport = new WebSocketTransport('ws://127.0.0.1:0', { timeoutMs });
    const identity = { id: 'a', incarnation: '0'.repeat(16), boot: 1, clusterId: null };
    await transport.open({ identity, receive() {}, observe() {} });
    onTestFinished(() => transport.close());
    return transport;
  };
  const transport = await listen(600_000);
  await expect(once(new WebSocket(transport.address, { origin: 'null' }), 'open')).rejects.toThrow('401');
  const garbled = new WebSocket(transport.address).once('open', () => garbled.send('hello'));
  await once(garbled, 'close');
  expect(transport.stats()).toMatchObject({ badFrames: 1, messagesReceived: 0 });
  await once(new WebSocket((await listen(20)).address, { autoPong: false }), 'close');
});
