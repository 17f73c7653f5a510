import { describe, expect, it } from 'vitest';
import { StorageFailed } from '../../../src/storage/errors.ts';
import { memoryStorage, type Storage } from '../../../src/storage/index.ts';
import type { Transport } from '../../../src/transport/index.ts';
import { VirtualCluster } from '../../support/virtual-cluster.ts';
import { gate, nextTurn, until } from '../../support/waiting.ts';
import { Nodes, next } from '../nodes.ts';
import { wrapInstance } from '../wrap-instance.ts';

const nodes = Nodes.perTest();

const bootstrap = { members: [{ id: 'a', address: 'a' }] };

/**
 * Creates a storage whose reopening waits for `reopening`. Setting `seen.fails` makes the next log write
 * fail.
 */
function storageOf(reopening: Promise<void>) {
  const inner = memoryStorage();
  const seen = { openCalls: 0, opened: 0, closed: 0, fails: false };
  const storage: Storage = {
    async open(request) {
      seen.openCalls += 1;
      if (seen.openCalls > 1) await reopening;
      const instance = await inner.open(request);
      seen.opened += 1;
      return wrapInstance(instance, {
        onClose: () => {
          seen.closed += 1;
        },
        log: (log) => ({
          write: (write) => {
            if (!seen.fails) return log.write(write);
            seen.fails = false;
            return Promise.reject(new StorageFailed('planted'));
          },
        }),
      });
    },
  };
  return { inner, storage, seen };
}

/** Wraps a transport so that `close` waits for `closing`. */
function slowToClose(transport: Transport, closing: Promise<void>): Transport {
  return {
    get address() {
      return transport.address;
    },
    open: (local) => transport.open(local),
    setIdentity: (identity) => transport.setIdentity(identity),
    setPeers: (peers) => transport.setPeers(peers),
    send: (envelope) => transport.send(envelope),
    stats: () => transport.stats(),
    close: () => closing.then(() => transport.close()),
  };
}

describe('a node that is closed while its storage is being reopened', () => {
  it('leaves no storage open, whether the transport or the storage finishes first', async () => {
    for (const isTransportFirst of [true, false]) {
      const [[reopening, finishReopening], [closing, finishClosing]] = [gate(), gate()];
      const { inner, storage, seen } = storageOf(reopening);
      const transport = slowToClose(nodes.network.transport('a'), closing);
      const node = await nodes.open({ id: 'a', bootstrap, storage, transport });
      await node.waitForLeader();
      const events: string[] = [];
      node.on('storage-reopened', () => events.push('reopened'));
      node.on('stopped', () => events.push('stopped'));
      const failed = next(node, 'storage-failed');
      seen.fails = true;
      node.propose(1).catch(() => {});
      await failed;
      await until(() => seen.openCalls === 2);
      const closed = node.close();
      const [first, second] = isTransportFirst
        ? [finishClosing, finishReopening]
        : [finishReopening, finishClosing];
      first();
      for (let turns = 0; turns < 10; turns += 1) await nextTurn();
      expect(events).toEqual([]);
      second();
      await closed;
      expect([seen.opened, seen.closed, events]).toEqual([2, 2, ['stopped']]);
      await (await inner.open({ id: 'a' })).close();
    }
  });
});

it.each([
  [9000, []],
  [11_000, ['transport']],
])('a node whose transport takes %i ms to close leaves %j behind', (ms, leftBehind) =>
  VirtualCluster.play(async (cluster) => {
    const [closing, finishClosing] = gate();
    const transport = slowToClose(cluster.network.transport('a'), closing);
    const node = await cluster.open('a', { bootstrap, transport });
    const stopped = next(node, 'stopped');
    await Promise.all([node.close(), cluster.sleep(ms).then(finishClosing)]);
    expect(await stopped).toEqual({ error: null, leftBehind });
  }),
);
