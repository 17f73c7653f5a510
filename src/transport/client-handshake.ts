import type { ClientHello, ClientRefusal, ClientWelcome } from './client-channel.ts';
import { MalformedFrame } from './errors.ts';
import {
  checkCount,
  checkEnd,
  encodeRefusal,
  type Refusal,
  readPreamble,
  writePreamble,
} from './handshake.ts';

/**
 * The protocol version in the handshake between a client and a replica. This handshake starts with the magic string and a
 * version, like the one between replicas, so a replica tells the two apart by the size of that number.
 */
export const clientProtocolVersion = 1002;
const MEMBER_VERSION_MAX = 1000;

/** Encodes the hello that opens the channel of a group. */
export function encodeChannelHello({ group }: ClientHello): Uint8Array {
  return writePreamble(clientProtocolVersion).name('group', group).pack();
}

/** Encodes the hello that opens a connection for the channels of any number of groups. */
export function encodeClientHello(): Uint8Array {
  return writePreamble(clientProtocolVersion).pack();
}

/**
 * Returns the protocol version in the first handshake message (hello) of a client, or null if the sender is not a client.
 *
 * @throws MalformedFrame
 */
export function decodeClientHello(body: Uint8Array): number | null {
  const { reader, count, version } = readPreamble(body);
  if (version <= MEMBER_VERSION_MAX) return null;
  if (version !== clientProtocolVersion) return version;
  checkCount('handshake', count, 2);
  checkEnd(reader, body);
  return version;
}

/** @throws MalformedFrame */
export function decodeChannelHello(body: Uint8Array): ClientHello {
  const { reader, count } = readPreamble(body);
  const group = reader.name('group');
  checkCount('handshake', count, 3);
  checkEnd(reader, body);
  return { group };
}

export function encodeClientWelcome({ id, clusterId, messageBytesMax }: ClientWelcome): Uint8Array {
  return writePreamble(clientProtocolVersion)
    .text('welcome')
    .name('id', id)
    .hexIdOrNull('clusterId', clusterId)
    .integer('messageBytesMax', messageBytesMax)
    .pack();
}

/**
 * Decodes the replica's response to a client's hello: a welcome, or the message of a refusal.
 *
 * @throws MalformedFrame if `body` is neither.
 */
export function decodeClientAnswer(body: Uint8Array):
  | ClientWelcome
  | {
      readonly refused: string;
      readonly refusal: ClientRefusal | null;
    } {
  const { reader, count, version } = readPreamble(body);
  const answer = reader.text('answer');
  if (answer === 'refused') {
    const reason = reader.text('refusal reason');
    const message = reader.text('refusal message');
    checkCount('handshake', count, 5);
    checkEnd(reader, body);
    return { refused: message, refusal: lastingRefusal(reason) };
  }
  if (answer !== 'welcome' || version !== clientProtocolVersion) {
    throw new MalformedFrame(
      `unexpected response ${JSON.stringify(answer)} (version ${version}) to a client hello`,
    );
  }
  const welcome = {
    id: reader.name('id'),
    clusterId: reader.hexIdOrNull('clusterId'),
    messageBytesMax: reader.integer('messageBytesMax', 1),
  };
  checkCount('handshake', count, 6);
  checkEnd(reader, body);
  return welcome;
}

/** Encodes the refusal of one channel on a shared connection. */
export function encodeChannelRefusal({ reason, message, isTemporary }: Refusal): Uint8Array {
  return encodeRefusal({ reason: isTemporary ? 'not-open' : reason, message }, clientProtocolVersion);
}

/** Returns the reason of a refusal if it will not pass by itself, and otherwise null. */
function lastingRefusal(reason: string): ClientRefusal | null {
  return reason === 'not-trusted' || reason === 'other-version' || reason === 'not-served' ? reason : null;
}

/** Returns the refusal of a client with another protocol version, and otherwise null. */
export function checkClientVersion(version: number): Refusal | null {
  if (version === clientProtocolVersion) return null;
  const older = version < clientProtocolVersion ? 'client' : 'replica';
  return {
    reason: 'other-version',
    message: `the client uses protocol version ${version}, but this replica uses ${clientProtocolVersion}: upgrade the ${older}`,
  };
}
