import { expect, it } from 'vitest';
import { Closed, type Observer } from '../../src/index.ts';
import type { Node } from '../node/nodes.ts';
import { Emitter, Reader } from '../node/subscriptions/streams.ts';
import { SimulatedHosts } from '../support/simulated-hosts.ts';

it('an idle subscription lets a hosted group become quiescent, and ends with the host', async () => {
  const world = new SimulatedHosts();
  const hosts = [await world.host('a'), await world.host('b'), await world.host('c')];
  const bootstrap = { members: hosts.map(({ id }) => ({ id, address: id })) };
  let sent = 0;
  const observer: Observer = ({ kind }) => {
    if (kind === 'sent') sent += 1;
  };
  const nodes: Node[] = await world.settle(
    Promise.all(
      hosts.map((host) =>
        host.open<number, number, string, number>('g', { stateMachine: new Emitter(), bootstrap, observer }),
      ),
    ),
  );
  const subscriptions = nodes.map((node) => node.subscribe<{ value: number }>('numbers'));
  await world.settle(Promise.all(subscriptions.map((subscription) => subscription.ready())));
  const readers = subscriptions.map((subscription) => new Reader(subscription));
  for (const value of [1, 2]) {
    await world.settle((nodes[0] as Node).propose(value, { forward: true }));
    await world.advance(3000);
    sent = 0;
    await world.advance(3000);
    expect(sent).toBe(0);
  }
  await world.settle(Promise.all(hosts.map((host) => host.close())));
  for (const reader of readers) expect(reader).toMatchObject({ values: [1, 2], error: expect.any(Closed) });
});
