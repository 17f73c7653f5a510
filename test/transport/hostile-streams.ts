import { encodeClientRequest } from '../../src/common/client-protocol/client-request.ts';
import { encodeRecords, recordKinds } from '../../src/transport/channels/client-records.ts';
import { encodeChannelHello, encodeClientHello } from '../../src/transport/client-handshake.ts';
import { encodeFrame, frameHeadBytes } from '../../src/transport/frame.ts';
import { encodeHello } from '../../src/transport/handshake.ts';
import { encodeEnvelope } from '../../src/transport/wire.ts';
import { append, envelope, identityOf } from './tcp/world.ts';

/** The role that a sender of garbage claims. */
export type Role = 'peer' | 'client';

export const FRAMES_PER_CONNECTION = 500;

type RandomBelow = (below: number) => number;

/** A seeded random number generator (Mulberry32), so that the garbage is reproducible. */
export function generator(seed: number): RandomBelow {
  let state = seed;
  return (below) => {
    state = (state + 0x6d2b79f5) | 0;
    let mixed = Math.imul(state ^ (state >>> 15), 1 | state);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed);
    return ((mixed ^ (mixed >>> 14)) >>> 0) % below;
  };
}

/** Returns a valid hello and valid frame bodies that the sender `id` could send to `target`. */
function validTraffic(role: Role, id: string, target: string): { hello: Uint8Array[]; bodies: Uint8Array[] } {
  if (role === 'peer') {
    const vote = { term: 9, lastLogIndex: 4, lastLogTerm: 2, leadershipTransfer: false };
    return {
      hello: [encodeHello({ sender: identityOf(id), receiver: target, lane: 'data' })],
      bodies: [
        envelope(id, target, append(30)),
        envelope(id, target, { kind: 'RequestVote', ...vote }),
        envelope(id, target, { kind: 'Heartbeat', term: 9, round: 1, leaderCommit: 3, freshness: null }),
        envelope(id, target),
      ].map((one) => encodeEnvelope(one)),
    };
  }
  const head = { id: 7, timeoutMs: 500 };
  const session = { index: 3, salt: '0123456789abcdef' };
  const command = Buffer.from([0xde, 0, 1, 0xa1, 0x61, 5]);
  return {
    hello: [encodeClientHello(), recordBody(recordKinds.open, encodeChannelHello({ group: 'default' }))],
    bodies: [
      encodeClientRequest(head, { kind: 'open-session' }),
      encodeClientRequest(head, { kind: 'command', session, sequence: 2, lowestUnanswered: 1, command }),
      encodeClientRequest(head, { kind: 'close-session', session }),
      encodeClientRequest(head, { kind: 'read', consistency: null, maxStalenessMs: null, query: command }),
    ].map((request) => recordBody(recordKinds.message, request)),
  };
}

/** Returns the body of a frame with one record of the client's first channel. */
function recordBody(kind: number, payload: Uint8Array): Uint8Array {
  return encodeRecords([{ kind, channel: 1, payload }]).subarray(frameHeadBytes);
}

/**
 * Returns a generator of the bytes that one connection sends: raw noise, framed noise, and valid messages
 * with one byte changed. A connection closes at its first bad frame, so half of the streams start with a
 * valid handshake and stay valid up to a random point.
 */
export function hostileStreams(
  randomBelow: RandomBelow,
  role: Role,
  target: string,
): (sender: number) => Uint8Array {
  const genuine = new Map<number, ReturnType<typeof validTraffic>>();
  const randomBytes = (length: number): Uint8Array => Uint8Array.from({ length }, () => randomBelow(256));
  const oneOf = (bodies: readonly Uint8Array[]): Uint8Array =>
    bodies[randomBelow(bodies.length)] ?? randomBytes(1);
  const damaged = (body: Uint8Array): Uint8Array => {
    const copy = Uint8Array.from(body);
    copy[randomBelow(copy.length)] = randomBelow(256);
    return copy;
  };
  return (sender) => {
    const { hello, bodies } = genuine.get(sender) ?? validTraffic(role, `g${sender}`, target);
    genuine.set(sender, { hello, bodies });
    const startsValid = randomBelow(2) === 0;
    const turnsBadAt = startsValid ? randomBelow(2 * FRAMES_PER_CONNECTION) : 0;
    const frames: Uint8Array[] = startsValid ? hello.map((body) => encodeFrame(body)) : [];
    while (frames.length < FRAMES_PER_CONNECTION) {
      if (frames.length < turnsBadAt) frames.push(encodeFrame(oneOf(bodies)));
      else if (randomBelow(3) === 0) frames.push(randomBytes(1 + randomBelow(40)));
      else
        frames.push(
          encodeFrame(randomBelow(2) === 0 ? randomBytes(randomBelow(40)) : damaged(oneOf(bodies))),
        );
    }
    return Buffer.concat(frames);
  };
}
