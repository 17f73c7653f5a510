import { deepStrictEqual, ok, strictEqual } from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';
import type { Envelope } from '../../raft/message.ts';
import type { Transport } from '../contract.ts';
import { COMMAND_BYTES_MAX, MESSAGE_OVERHEAD_BYTES } from '../wire/message-sizes.ts';
import { append, heartbeat, oneOfEachKind, pattern, query } from './messages.ts';
import type { TestCase } from './world.ts';

/** Conformance cases for delivery: a message either arrives unchanged, or is dropped and counted. */
export function deliveryCases(it: TestCase): void {
  it('delivers every kind of message unchanged', async (world) => {
    const [a, b] = await world.openPair();
    for (const message of oneOfEachKind) {
      const sent = a.envelope(b, message);
      a.transport.send(sent);
      await world.until(() => b.received.length > 0, `a ${message.kind} to arrive`);
      deepStrictEqual(b.received.shift(), sent);
    }
  });

  it('delivers asynchronously, and shares no memory with the sender', async (world) => {
    const [a, b] = await world.openPair();
    const payload = new Uint8Array([1, 2, 3]);
    a.transport.send(a.envelope(b, append([payload])));
    strictEqual(b.received.length, 0, 'send() called receive() synchronously');
    payload.fill(9);
    await world.until(() => b.received.length > 0, 'the append to arrive');
    deepStrictEqual(b.received[0]?.message, append([new Uint8Array([1, 2, 3])]));
  });

  it('delivers an envelope with a null cluster id and a null incarnation', async (world) => {
    const [a, b] = await world.openPair();
    const sent: Envelope = {
      ...a.envelope(b, query),
      clusterId: null,
      to: { id: b.id, incarnation: null },
    };
    a.transport.send(sent);
    await world.until(() => b.received.length > 0, 'the query to arrive');
    deepStrictEqual(b.received[0], sent);
  });

  it('delivers and counts each message of a burst exactly once', async (world) => {
    const [a, b] = await world.openPair();
    const before = {
      sent: a.transport.stats().messagesSent,
      received: b.transport.stats().messagesReceived,
    };
    for (let round = 1; round <= 1000; round += 1) a.transport.send(a.envelope(b, heartbeat(round)));
    await world.until(() => b.received.length >= 1000, '1000 heartbeats to arrive');
    const rounds = b.received.map(({ message }) => (message.kind === 'Heartbeat' ? message.round : 0));
    deepStrictEqual(
      rounds.sort((x, y) => x - y),
      Array.from({ length: 1000 }, (_, i) => i + 1),
    );
    strictEqual(a.transport.stats().messagesSent - before.sent, 1000);
    strictEqual(b.transport.stats().messagesReceived - before.received, 1000);
    await world.until(() => a.transport.stats().queuedBytes === 0, 'the queue to empty');
  });

  it('delivers large messages intact, in both directions at once', async (world) => {
    const [a, b] = await world.openPair();
    const bytes = Math.min(1_300_000, payloadBytesMaxOf(a.transport));
    const large = append([pattern(Math.floor(0.75 * bytes)), pattern(1), pattern(Math.floor(0.25 * bytes))]);
    a.transport.send(a.envelope(b, large));
    b.transport.send(b.envelope(a, large));
    await world.until(() => a.received.length > 0 && b.received.length > 0, 'both appends to arrive');
    deepStrictEqual(a.received[0]?.message, large);
    deepStrictEqual(b.received[0]?.message, large);
  });

  it('delivers the largest message that a node would give it', async (world) => {
    const [a, b] = await world.openPair();
    const bytes = payloadBytesMaxOf(a.transport);
    const largest = append([pattern(bytes)]);
    const advice =
      a.transport.messageBytesMax === undefined
        ? 'If the transport has a size limit, declare it as `messageBytesMax`'
        : 'If the transport cannot carry that much, lower its `messageBytesMax`';
    a.transport.send(a.envelope(b, largest));
    await world.until(() => b.received.length > 0, `a command of ${bytes} bytes to arrive. ${advice}`);
    // A failed `deepStrictEqual` would print all of the bytes.
    ok(isDeepStrictEqual(b.received[0]?.message, largest), `a command of ${bytes} bytes arrived changed`);
  });

  it('drops and counts a message to a peer that has closed', async (world) => {
    const [a, b] = await world.openPair();
    await b.close();
    const before = a.transport.stats().droppedDisconnected;
    await world.until(() => {
      a.transport.send(a.envelope(b, heartbeat(1)));
      return a.transport.stats().droppedDisconnected > before;
    }, 'a message to the closed peer to be dropped');
  });

  it('drops a message that the wire format forbids, and reports why', async (world) => {
    const [a, b] = await world.openPair();
    a.transport.send(
      a.envelope(b, { kind: 'Heartbeat', term: -1, round: 1, leaderCommit: 0, freshness: null }),
    );
    strictEqual(a.transport.stats().badFrames, 1);
    ok(a.events.some((event) => event.kind === 'bad-frame' && event.reason.startsWith('not sent: ')));
  });
}

/** A test sends no more than this, whatever limit a transport declares. */
const TESTED_BYTES_MAX = 64 * 1024 * 1024;

/** Returns the size of the largest command that a node accepts with this transport: by default, or up to its declared limit. */
function payloadBytesMaxOf({ messageBytesMax }: Transport): number {
  if (messageBytesMax === undefined) return COMMAND_BYTES_MAX;
  return Math.max(1, Math.min(messageBytesMax, TESTED_BYTES_MAX) - MESSAGE_OVERHEAD_BYTES);
}
