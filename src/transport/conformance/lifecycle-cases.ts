import { rejects, strictEqual } from 'node:assert/strict';
import { TransportFailed } from '../errors.ts';
import { heartbeat } from './messages.ts';
import { endOfTurn, identityOf, type TestCase } from './world.ts';

/** Conformance cases for opening and closing an endpoint. */
export function lifecycleCases(it: TestCase): void {
  it('reaches a peer that restarts at the same address', async (world) => {
    const [a, b] = await world.openPair();
    await b.close();
    const again = await world.open(b.id, { at: b.address });
    again.setPeers([a]);
    await world.reach(a, again);
    await world.reach(again, a);
  });

  it('delivers nothing to a closed endpoint', async (world) => {
    const [a, b] = await world.openPair();
    a.transport.send(a.envelope(b, heartbeat(1)));
    await b.close();
    const count = b.received.length;
    for (let round = 0; round < 20; round += 1) {
      a.transport.send(a.envelope(b, heartbeat(1)));
      await endOfTurn();
    }
    strictEqual(b.received.length, count);
  });

  it('never throws from send(), even before open, after close or when sending to itself', async (world) => {
    const [a, b] = await world.openPair();
    a.setPeers([a, b]);
    a.transport.send(a.envelope(a, heartbeat(1)));
    const unopened = world.fixture.endpoint();
    unopened.setPeers([{ id: b.id, incarnation: null, address: b.address }]);
    unopened.send(a.envelope(b, heartbeat(1)));
    strictEqual(unopened.stats().messagesSent, 0);
    await a.close();
    a.transport.send(a.envelope(b, heartbeat(1)));
    strictEqual(b.received.length, 0);
  });

  it('can be opened only once, and closed any number of times', async (world) => {
    const [a] = await world.openPair();
    const local = { identity: identityOf('again'), receive: () => {}, observe: () => {} };
    await rejects(a.transport.open(local), TransportFailed);
    await a.close();
    await a.close();
    await rejects(a.transport.open(local), TransportFailed);
  });

  it('fails to open with `TransportFailed` when the address is taken', async (world) => {
    const [a] = await world.openPair();
    const second = world.fixture.endpoint(a.address);
    const local = { identity: identityOf('second'), receive: () => {}, observe: () => {} };
    await rejects(second.open(local), TransportFailed);
    await second.close();
  });
}
