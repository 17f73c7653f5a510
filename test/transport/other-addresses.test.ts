import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { incarnationIn } from '../../src/raft/identity.ts';
import { World } from '../../src/transport/conformance/world.ts';
import type { Transport } from '../../src/transport/contract.ts';
import { memoryNetwork } from '../../src/transport/memory.ts';
import { tcpTransport } from '../../src/transport/tcp/transport.ts';

const reconnect = { fromMs: 1, toMs: 10 };
const endpointsOf: Readonly<Record<string, () => (at?: string) => Transport>> = {
  memory: () => {
    const network = memoryNetwork();
    let made = 0;
    return (at) => {
      made += 1;
      return network.transport(at ?? `endpoint ${made}`);
    };
  },
  TCP:
    () =>
    (at = '127.0.0.1:0') =>
      tcpTransport({ listen: at, reconnect }),
};
const OTHER = '00000000000000bb';

describe.each(Object.entries(endpointsOf))(
  'a peer with several addresses, over the %s transport,',
  (_name, make) => {
    let world: World;
    beforeEach(() => {
      world = new World({ endpoint: make() });
    });
    afterEach(() => world.close());

    /** Returns an address at which an endpoint was open but no longer is. */
    const vacatedAddress = async (): Promise<string> => {
      const gone = await world.open('gone');
      await gone.close();
      return gone.address;
    };

    it('is reached at the first address where it responds, also after it moves to another', async () => {
      const [a, b, empty] = [await world.open('a'), await world.open('b'), await vacatedAddress()];
      const { id, incarnation } = b;
      const addresses = { address: empty, otherAddresses: [await vacatedAddress(), b.address] };
      a.transport.setPeers([{ id, incarnation, ...addresses }]);
      await world.reach(a, b);
      await b.close();
      const moved = await world.open('b', { at: empty });
      await world.reach(a, moved);
    });

    it('is reached at a fallback address if it is a hosted replica with an incarnation of its own', async () => {
      const [a, b] = [await world.open('a'), await world.open('b')];
      const hosted = { id: b.id, incarnation: incarnationIn(b.incarnation, '0123456789abcdef') };
      a.transport.setPeers([{ ...hosted, address: await vacatedAddress(), otherAddresses: [b.address] }]);
      await world.reach(a, b, hosted);
    });

    it('is not confused with a different replica at one of its addresses', async () => {
      const [a, b, c] = [await world.open('a'), await world.open('b'), await world.open('c')];
      const { id, incarnation } = b;
      a.transport.setPeers([{ id, incarnation, address: c.address, otherAddresses: [b.address] }]);
      await world.reach(a, b);
      expect(c.received).toEqual([]);
    });

    it('is not confused with another incarnation at a fallback address while it is briefly down', async () => {
      const [a, b, duplicate] = [
        await world.open('a'),
        await world.open('b'),
        await world.open('b', { incarnation: OTHER }),
      ];
      const { id, incarnation, address } = b;
      a.transport.setPeers([{ id, incarnation, address, otherAddresses: [duplicate.address] }]);
      await world.reach(a, b);
      await b.close();
      for (let round = 0; round < 20; round += 1) {
        a.transport.send(a.envelope(b, { kind: 'BootstrapAnswer', empty: true, otherMembers: null }));
        await new Promise((resolve) => setTimeout(resolve, 1));
      }
      const back = await world.open('b', { at: address });
      await world.reach(a, back);
      expect(duplicate.received).toEqual([]);
    });
  },
);
