import { deepStrictEqual, strictEqual } from 'node:assert/strict';
import { heartbeat } from './messages.ts';
import { endOfTurn, type Replica, type TestCase } from './world.ts';

/** Registers the conformance tests which check that a transport delivers each message to the right peer. */
export function addressingCases(it: TestCase): void {
  it('drops and counts a message to an unknown peer', async (world) => {
    const [a, b] = await world.openPair();
    a.transport.setPeers([]);
    const before = a.transport.stats();
    a.transport.send(a.envelope(b, heartbeat(1)));
    strictEqual(a.transport.stats().droppedUnknownPeer, before.droppedUnknownPeer + 1);
    strictEqual(a.transport.stats().messagesSent, before.messagesSent);
  });

  it("does not deliver to a different replica that listens at the recipient's address", async (world) => {
    const [a, b] = await world.openPair();
    const other = await world.open('other');
    a.setPeers([b, { id: 'astray', incarnation: null, address: other.address }]);
    for (let round = 1; round <= 5; round += 1) {
      a.transport.send(a.envelope({ id: 'astray', incarnation: null }, heartbeat(round)));
      await world.reach(a, b);
    }
    strictEqual(other.received.length, 0);
    a.setPeers([b, other]);
    await world.reach(a, other);
  });

  it('is reachable at the address that it reports', async (world) => {
    const [a, b] = await world.openPair();
    const at = b.transport.address;
    strictEqual(at === a.transport.address, false);
    a.transport.setPeers([{ id: b.id, incarnation: null, address: at }]);
    await world.reach(a, b);
    strictEqual(b.transport.address, at);
  });

  it("sends to a peer's new address after it moves, and no longer to the old one", async (world) => {
    const [a, b] = await world.openPair();
    const moved = await world.open(b.id);
    a.setPeers([moved]);
    await world.reach(a, moved);
    strictEqual(b.received.length, 0);
    a.setPeers([b]);
    await world.reach(a, b);
    strictEqual(moved.received.length, 0);
  });

  it('delivers to the addressed incarnation when two peers share an id', async (world) => {
    const a = await world.open('a');
    const [b, duplicate] = [await world.open('b'), await world.open('b', { incarnation: OTHER })];
    a.setPeers([b, duplicate]);
    await world.reach(a, b);
    await world.reach(a, duplicate);
    await sendSome(a, b);
    await world.until(() => b.received.length > 0, 'a message to arrive at the addressed incarnation');
    strictEqual(duplicate.received.length, 0);
  });

  it('falls back to the peer listed without an incarnation when no incarnation matches', async (world) => {
    const a = await world.open('a');
    const [b, duplicate] = [await world.open('b'), await world.open('b', { incarnation: OTHER })];
    a.setPeers([b, { id: 'b', incarnation: null, address: duplicate.address }]);
    await world.reach(a, duplicate, { id: 'b', incarnation: UNLISTED });
    await world.reach(a, b);
    strictEqual(duplicate.received.length, 0);
  });

  it('treats the recipient as unknown when its id is listed only with other incarnations', async (world) => {
    const [a, b] = await world.openPair();
    const before = a.transport.stats();
    a.transport.send(a.envelope({ id: b.id, incarnation: UNLISTED }, heartbeat(1)));
    strictEqual(a.transport.stats().droppedUnknownPeer, before.droppedUnknownPeer + 1);
    strictEqual(a.transport.stats().messagesSent, before.messagesSent);
    a.setPeers([b, { id: b.id, incarnation: UNLISTED, address: b.address }]);
    await world.reach(a, b, { id: b.id, incarnation: UNLISTED });
  });

  it('sends to the first peer with the id when the envelope has no incarnation', async (world) => {
    const a = await world.open('a');
    const [b, duplicate] = [await world.open('b'), await world.open('b', { incarnation: OTHER })];
    const anyB = { id: 'b', incarnation: null };
    a.setPeers([b, duplicate]);
    await world.reach(a, b, anyB);
    strictEqual(duplicate.received.length, 0);
    a.setPeers([duplicate, b]);
    await world.reach(a, duplicate, anyB);
    strictEqual(b.received.length, 0);
  });

  it('reaches one process through two peer entries that differ only in incarnation', async (world) => {
    const [a, b] = await world.openPair();
    a.setPeers([{ id: b.id, incarnation: OTHER, address: b.address }, b]);
    for (let round = 0; round < 5; round += 1) {
      await world.reach(a, b);
      await world.reach(a, b, { id: b.id, incarnation: OTHER });
    }
    deepStrictEqual(disconnectReasons(a), []);
    deepStrictEqual(disconnectReasons(b), []);
  });

  it('receives from two processes with the same id without disconnecting either', async (world) => {
    const c = await world.open('c');
    const [b, duplicate] = [await world.open('b'), await world.open('b', { incarnation: OTHER })];
    for (const one of [b, duplicate]) one.setPeers([c]);
    for (let round = 0; round < 5; round += 1) {
      await world.reach(b, c);
      await world.reach(duplicate, c);
    }
    deepStrictEqual([...disconnectReasons(b), ...disconnectReasons(duplicate), ...disconnectReasons(c)], []);
  });

  it('lets two incarnations of one id reach each other', async (world) => {
    const [b, successor] = [await world.open('b'), await world.open('b', { incarnation: OTHER })];
    for (const one of [b, successor]) one.setPeers([b, successor]);
    await world.reach(b, successor);
    await world.reach(successor, b);
  });

  it('keeps its connections when setPeers() is called repeatedly with the same peers', async (world) => {
    const [a, b] = await world.openPair();
    for (let round = 1; round <= 100; round += 1) {
      a.setPeers([b]);
      a.transport.send(a.envelope(b, heartbeat(round)));
    }
    await world.until(() => b.received.length >= 100, '100 heartbeats to arrive');
    strictEqual(b.received.length, 100);
    deepStrictEqual(disconnectReasons(a), []);
  });

  it('is unaffected by later changes to the array passed to setPeers()', async (world) => {
    const [a, b] = await world.openPair();
    const peers = [{ id: b.id, incarnation: b.incarnation, address: b.address }];
    a.transport.setPeers(peers);
    peers.length = 0;
    await world.reach(a, b);
    a.transport.setPeers(peers);
    const before = a.transport.stats().droppedUnknownPeer;
    a.transport.send(a.envelope(b, heartbeat(1)));
    strictEqual(a.transport.stats().droppedUnknownPeer, before + 1);
  });
}

async function sendSome(from: Replica, to: Replica): Promise<void> {
  for (let round = 1; round <= 20; round += 1) {
    from.transport.send(from.envelope(to, heartbeat(round)));
    await endOfTurn();
  }
}

/** Returns the reasons of the replica's `disconnected` events. */
const disconnectReasons = ({ events }: Replica): string[] =>
  events.flatMap((event) => (event.kind === 'disconnected' ? [event.reason] : []));

const OTHER = '00000000000000bb';
const UNLISTED = '00000000000000cc';
