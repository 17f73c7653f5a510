import type { GroupId } from '../raft/identity.ts';
import type { ClientHello, ClientRefusal, ClientWelcome } from './client-channel.ts';
import type { HandshakeRefusal } from './contract.ts';
import { MalformedFrame } from './errors.ts';
import {
  checkCount,
  checkEnd,
  encodeRefusal,
  type OtherVersion,
  type Refusal,
  readPreamble,
  writePreamble,
} from './handshake.ts';

/**
 * The newest protocol version in the handshake between a client and a replica. This handshake starts with the magic
 * string and a version, like the one between replicas, but client versions start at 1001. A release without
 * client support therefore treats a client's hello as an unknown version, and sends a refusal in its own
 * version.
 */
export const clientProtocolVersion = 1002;

/** The version of release 0.1.0, and of a channel that does not state its version. */
export const firstClientProtocolVersion = 1001;

/**
 * Encodes the hello that names a group. In version 1001 it opens the connection, and in later versions it
 * opens a channel.
 */
export function encodeClientHello(
  { group }: ClientHello,
  version: number = firstClientProtocolVersion,
): Uint8Array {
  return writePreamble(version).name('group', group).pack();
}

/** Encodes the hello that opens a connection for the channels of any number of groups. */
export function encodeSharedHello(): Uint8Array {
  return writePreamble(clientProtocolVersion).pack();
}

/**
 * Decodes the first handshake message (hello) of a client. The group is null if the client opens its channels
 * later. Returns null if the message's protocol version shows that the sender is not a client.
 *
 * @throws MalformedFrame
 */
export function decodeClientHello(
  body: Uint8Array,
): { readonly group: GroupId | null } | OtherVersion | null {
  const { reader, count, version } = readPreamble(body);
  if (version < firstClientProtocolVersion) return null;
  if (version > clientProtocolVersion) return { otherVersion: version };
  if (version === firstClientProtocolVersion) return decodeChannelHello(body);
  checkCount('handshake', count, 2);
  checkEnd(reader, body);
  return { group: null };
}

/** @throws MalformedFrame */
export function decodeChannelHello(body: Uint8Array): ClientHello {
  const { reader, count } = readPreamble(body);
  const group = reader.name('group');
  checkCount('handshake', count, 3);
  checkEnd(reader, body);
  return { group };
}

export function encodeClientWelcome({ id, clusterId, messageBytesMax, version }: ClientWelcome): Uint8Array {
  return writePreamble(version ?? firstClientProtocolVersion)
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
      readonly needsFirstVersion: boolean;
    } {
  const { reader, count, version } = readPreamble(body);
  const answer = reader.text('answer');
  if (answer === 'refused') {
    const reason = reader.text('refusal reason');
    const message = reader.text('refusal message');
    checkCount('handshake', count, 5);
    checkEnd(reader, body);
    const needsFirstVersion = version === firstClientProtocolVersion && reason === OTHER_VERSION;
    const refusal = needsFirstVersion ? null : lastingRefusal(version, reason);
    return { refused: explainRefusal(version, reason, message), refusal, needsFirstVersion };
  }
  if (answer !== 'welcome' || version < firstClientProtocolVersion || version > clientProtocolVersion) {
    throw new MalformedFrame(
      `unexpected response ${JSON.stringify(answer)} (version ${version}) to a client hello`,
    );
  }
  const welcome = {
    id: reader.name('id'),
    clusterId: reader.hexIdOrNull('clusterId'),
    messageBytesMax: reader.integer('messageBytesMax', 1),
    version,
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
function lastingRefusal(version: number, reason: string): ClientRefusal | null {
  if (reason === 'not-trusted' || reason === 'other-version') return reason;
  // Version 1001 also answers `not-served` for a group that a host is about to open.
  return reason === 'not-served' && version > firstClientProtocolVersion ? reason : null;
}

export function otherClientVersion(version: number): Refusal {
  return {
    reason: 'other-version',
    message: `the client uses protocol version ${version}, but this replica supports only ${firstClientProtocolVersion} to ${clientProtocolVersion}: upgrade the replica`,
  };
}

const OTHER_VERSION: HandshakeRefusal = 'other-version';

/**
 * Returns the message to report when a replica refuses a client's handshake. If the replica refused the
 * client's version and replied in the replica-to-replica protocol, its release has no client support.
 */
function explainRefusal(version: number, reason: string, message: string): string {
  return version < firstClientProtocolVersion && reason === OTHER_VERSION
    ? 'the replica runs a release of kontiki without client support: upgrade it'
    : message;
}
