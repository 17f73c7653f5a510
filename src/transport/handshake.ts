import { type NodeId, sameMember } from '../raft/identity.ts';
import type { HandshakeRefusal, TransportIdentity } from './contract.ts';
import { MalformedFrame } from './errors.ts';
import type { Lane } from './lane.ts';
import { HeaderReader } from './wire/header-reader.ts';
import { HeaderWriter } from './wire/header-writer.ts';
import { protocolVersion } from './wire.ts';

/**
 * The first frame that the dialling side sends on a connection. It carries the protocol version, the cluster
 * id, the sender and the intended receiver. The response is either a welcome, which identifies the accepting
 * side, or a refusal with a reason. Every protocol version starts its handshake with the magic string and the
 * version number, so that incompatible versions can still report a clear error.
 */

export interface Hello {
  readonly sender: TransportIdentity;
  /** The id of the replica that the dialling side intends to reach. */
  readonly receiver: NodeId;
  readonly lane: Lane;
}

export interface Refusal {
  readonly reason: HandshakeRefusal;
  readonly message: string;
  /** True if the cause may pass by itself. For `not-served`, the group may yet be opened on this endpoint. */
  readonly isTemporary?: boolean;
}

export interface OtherVersion {
  readonly otherVersion: number;
}

/** The size limit in bytes for the body of a handshake frame. */
export const handshakeBytesMax = 1024;

export function encodeHello(hello: Hello): Uint8Array {
  const writer = writePreamble();
  writeIdentity(writer, hello.sender);
  writer.name('receiver', hello.receiver);
  // Only the handshake of the second connection to a peer, which carries urgent messages such as heartbeats,
  // has this extra field.
  if (hello.lane === 'urgent') writer.text(URGENT);
  return writer.pack();
}

/** @throws MalformedFrame if `body` is not a valid hello. */
export function decodeHello(body: Uint8Array): Hello | OtherVersion {
  const { reader, count, version } = readPreamble(body);
  if (version !== protocolVersion) return { otherVersion: version };
  const isUrgent = count === 8;
  if (!isUrgent) checkCount('hello', count, 7);
  const sender = readIdentity(reader);
  const receiver = reader.name('receiver');
  if (isUrgent) readUrgent(reader);
  const hello: Hello = { sender, receiver, lane: isUrgent ? 'urgent' : 'data' };
  checkEnd(reader, body);
  return hello;
}

/**
 * Checks the first handshake message (hello) of an inbound connection. Returns the refusal to send, or null
 * to accept the connection.
 */
export function checkHello(hello: Hello | OtherVersion, local: TransportIdentity): Refusal | null {
  if ('otherVersion' in hello) return otherVersion(hello.otherVersion);
  const { sender, receiver } = hello;
  if (receiver !== local.id) {
    return {
      reason: 'other-receiver',
      message: `${sender.id} tried to connect to ${receiver}, but reached ${local.id}: check the addresses of ${receiver} and ${local.id}`,
    };
  }
  // Refuse a connection from this very replica, meaning the same id and the same incarnation. A peer with the
  // same id but another incarnation (different storage) is a different server, and one of the two may be
  // replacing the other.
  if (sameMember(sender, local)) {
    return {
      reason: 'other-receiver',
      message: `both ends of the connection are ${local.id} with incarnation ${local.incarnation}: check the address of ${local.id}, and give each replica its own data directory`,
    };
  }
  return checkCluster(sender, local);
}

export function encodeWelcome(local: TransportIdentity): Uint8Array {
  const writer = writePreamble().text('welcome');
  writeIdentity(writer, local);
  return writer.pack();
}

export function encodeRefusal(
  { reason, message }: { readonly reason: string; readonly message: string },
  version: number = protocolVersion,
): Uint8Array {
  return writePreamble(version).text('refused').text(reason).text(message).pack();
}

/**
 * Checks the response to a hello on the dialling side. Returns null if it is a welcome from the intended
 * receiver, and otherwise the refusal.
 *
 * @throws MalformedFrame if `body` is not a valid handshake response.
 */
export function judgeAnswer(body: Uint8Array, receiver: NodeId, local: TransportIdentity): Refusal | null {
  const { reader, count, version } = readPreamble(body);
  if (version !== protocolVersion) return otherVersion(version);
  const answer = reader.text('answer');
  if (answer === 'refused') {
    checkCount('refusal', count, 5);
    const refusal = { reason: readReason(reader), message: reader.text('refusal message') };
    checkEnd(reader, body);
    return refusal;
  }
  const other = decodeWelcome(body);
  if (other.id !== receiver) {
    return {
      reason: 'other-receiver',
      message: `expected ${receiver} at this address, but ${other.id} answered: check the address of ${receiver}`,
    };
  }
  return checkCluster(other, local);
}

/** @throws MalformedFrame if `body` is not a valid welcome. */
export function decodeWelcome(body: Uint8Array): TransportIdentity {
  const { reader, count } = readPreamble(body);
  const answer = reader.text('answer');
  if (answer !== 'welcome')
    throw new MalformedFrame(`unexpected response ${JSON.stringify(answer)} to a hello`);
  checkCount('welcome', count, 7);
  const identity = readIdentity(reader);
  checkEnd(reader, body);
  return identity;
}

/**
 * Refuses a peer from a different cluster. A replica has no cluster id before bootstrap, so null matches any
 * cluster.
 */
function checkCluster(other: TransportIdentity, local: TransportIdentity): Refusal | null {
  if (other.clusterId === null || local.clusterId === null || other.clusterId === local.clusterId) {
    return null;
  }
  return {
    reason: 'other-cluster',
    message: `${other.id} belongs to cluster ${other.clusterId}, but ${local.id} belongs to ${local.clusterId}: check the addresses and data directories`,
  };
}

function otherVersion(version: number): Refusal {
  return {
    reason: 'other-version',
    message: `the peer uses protocol version ${version}, but this replica uses ${protocolVersion}: run releases of kontiki with the same protocol version`,
  };
}

const MAGIC = 'kontiki';
const URGENT = 'urgent';

const reasons: readonly HandshakeRefusal[] = [
  'other-cluster',
  'other-version',
  'other-receiver',
  'not-kontiki',
  'timeout',
  'overloaded',
  'not-trusted',
];

/**
 * Starts a handshake frame with the fixed string that identifies the Kontiki protocol, followed by a protocol
 * version.
 */
export function writePreamble(version: number = protocolVersion): HeaderWriter {
  return new HeaderWriter().text(MAGIC).integer('protocol version', version);
}

/**
 * Reads the start of a handshake frame: the fixed string that identifies the protocol, and the protocol
 * version. `count` is the number of MessagePack values in the entire frame.
 */
export function readPreamble(body: Uint8Array): { reader: HeaderReader; count: number; version: number } {
  const reader = new HeaderReader(body);
  const count = reader.arrayLength('handshake');
  if (reader.text('magic string') !== MAGIC) throw new MalformedFrame(`does not begin with "${MAGIC}"`);
  return { reader, count, version: reader.integer('protocol version', 1) };
}

function writeIdentity(writer: HeaderWriter, identity: TransportIdentity): void {
  writer
    .hexIdOrNull('clusterId', identity.clusterId)
    .name('id', identity.id)
    .hexId('incarnation', identity.incarnation)
    .integer('boot', identity.boot, 1);
}

function readIdentity(reader: HeaderReader): TransportIdentity {
  const clusterId = reader.hexIdOrNull('clusterId');
  return {
    clusterId,
    id: reader.name('id'),
    incarnation: reader.hexId('incarnation'),
    boot: reader.integer('boot', 1),
  };
}

function readUrgent(reader: HeaderReader): void {
  const lane = reader.text('lane');
  if (lane !== URGENT) throw new MalformedFrame(`unknown lane ${JSON.stringify(lane)}`);
}

function readReason(reader: HeaderReader): HandshakeRefusal {
  const text = reader.text('refusal reason');
  const reason = reasons.find((known) => known === text);
  if (reason === undefined) throw new MalformedFrame(`unknown refusal reason ${JSON.stringify(text)}`);
  return reason;
}

export function checkCount(label: string, count: number, expected: number): void {
  if (count !== expected) throw new MalformedFrame(`${label} has ${count} values, expected ${expected}`);
}

export function checkEnd(reader: HeaderReader, body: Uint8Array): void {
  if (reader.position !== body.length) {
    throw new MalformedFrame(`${body.length - reader.position} trailing bytes after the handshake`);
  }
}
