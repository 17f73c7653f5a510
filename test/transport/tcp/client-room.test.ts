import { describe, expect, it } from 'vitest';
import { heapWithLimit } from '../../../lab/worlds/world/simulated/engine/heap.ts';
import { ADMIN_CHANNEL } from '../../../src/common/admin/protocol.ts';
import { simulatedHeap } from '../../../src/platform/heap.ts';
import { nodeClock } from '../../../src/platform/system/node-clock.ts';
import { BACKUP_CHANNEL } from '../../../src/transport/channels/member-channel.ts';
import { credential } from '../../callers/support.ts';
import { SECRET } from '../secrets.ts';
import { dialOf, newWorld, serveEcho, TestChannel } from './client-world.ts';
import { until } from './world.ts';

/** This heap has room for 20 clients. */
const smallHeap = () => ({ platform: { [simulatedHeap]: heapWithLimit(700_000) } });

async function serving(options) {
  const replica = await newWorld().open('a', options);
  for (const group of ['g', ADMIN_CHANNEL, BACKUP_CHANNEL])
    serveEcho(replica.transport, group, ({ caller }) => caller);
  return replica;
}

/** Opens channels until one is refused. Returns the open ones, and the reason of the refusal. */
async function fill(replica, dialFor = () => dialOf(), group = 'g') {
  const open: TestChannel[] = [];
  for (;;) {
    const next = await new TestChannel(replica, group, dialFor()).settled;
    if (next.closeReasons.length > 0 || open.length === 100) return { open, why: next.closeReasons[0] };
    open.push(next);
  }
}

async function closeAll(replica, channels: TestChannel[], left = 0): Promise<void> {
  for (const { channel } of channels) channel.close('done');
  await until(() => replica.transport.stats().clients === left, 'the channels to close');
}

describe("a member's clients", () => {
  it('are limited by the heap that the transports of a thread share, which the member reports', async () => {
    const heap = smallHeap();
    const [a, b] = [await serving(heap), await serving(heap)];
    const { open, why } = await fill(a);
    expect([open.length, why]).toEqual([20, expect.stringMatching(/no room for more than 20 .* close/)]);
    expect(a.events).toMatchObject([{ kind: 'refused', reason: 'overloaded' }]);
    expect((await fill(b)).open).toHaveLength(0);
    await closeAll(a, open.slice(5), 5);
    expect((await fill(b)).open).toHaveLength(15);
    await a.transport.close();
    await until(() => a.transport.stats().clients === 0, 'the connection to end');
    expect((await fill(b)).open).toHaveLength(5);
  });

  it('may be any number, if each is closed', async () => {
    const a = await serving(smallHeap());
    const lasting = await new TestChannel(a).settled;
    for (let count = 0; count < 200; count += 1) {
      const { channel, closeReasons } = await new TestChannel(a).settled;
      expect(closeReasons).toEqual([]);
      channel.close('done');
    }
    expect(lasting.closeReasons).toEqual([]);
  });

  it('leave room for operators and backups, which is limited too', async () => {
    const a = await serving(smallHeap());
    await fill(a);
    expect((await new TestChannel(a, BACKUP_CHANNEL).settled).closeReasons).toEqual([]);
    expect((await fill(a, undefined, ADMIN_CHANNEL)).open).toHaveLength(63);
  });
});

describe('a named caller', () => {
  const refusal = (things: string) =>
    expect.stringContaining(`the caller greedy holds most of the ${things}`);

  it('gets nine tenths of the clients, and leaves the rest', async () => {
    const a = await serving({ ...smallHeap(), secret: SECRET });
    const [greedy, shop] = await Promise.all(
      ['greedy', 'shop'].map(async (name) => dialOf({ secret: await credential(name, ['call:*']) })),
    );
    const { open, why } = await fill(a, () => greedy);
    expect([open.length, why]).toEqual([18, refusal('clients')]);
    const others = (await fill(a, () => shop)).open;
    expect(others).toHaveLength(2);
    await closeAll(a, [...open, ...others]);
    expect((await fill(a, () => greedy)).open).toHaveLength(18);
  });

  it('gets nine tenths of the connections, and leaves the rest', async () => {
    const a = await serving({ clientConnectionsMax: 10, secret: SECRET });
    const [greedy, shop] = await Promise.all(['greedy', 'shop'].map((name) => credential(name, ['call:*'])));
    // Only clients with the same clock share a connection.
    const apart = (secret: string) => () => dialOf({ secret, platform: { clock: nodeClock() } });
    const { open, why } = await fill(a, apart(greedy));
    expect([open.length, why]).toEqual([9, refusal('connections')]);
    const others = (await fill(a, apart(shop))).open;
    expect(others).toHaveLength(1);
    await closeAll(a, [open[0], ...others], 8);
    await until(() => a.transport.stats().clientConnections === 8, 'the connections to close');
    expect((await fill(a, apart(greedy))).open).toHaveLength(1);
  });
});
