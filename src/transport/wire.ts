import type { Envelope } from '../raft/message.ts';
import { HeaderReader } from './header-reader.ts';
import { HeaderWriter } from './header-writer.ts';
import { readMessage, writeMessage } from './wire-message.ts';
import { readRoute, routeValues, writtenRoute } from './wire-route.ts';

export { protocolVersion } from './wire-route.ts';

/**
 * The bytes of an envelope: one msgpack array as header (wire version, who to whom, message kind, the
 * fields of that kind by position), and after it what is large, raw and end to end: the payloads of the
 * entries, or a snapshot's configuration and data.
 * One envelope has one encoding. The same facts are checked when encoding and when decoding.
 */

/**
 * The envelope as bytes of its own, sharing nothing with it.
 *
 * @param headroomBytes bytes left unset before the first one, for a frame's head. Default 0.
 * @throws MalformedFrame when the envelope breaks a rule of the format.
 */
export function encodeEnvelope(envelope: Envelope, headroomBytes = 0): Uint8Array {
  const { header, payloads } = written(envelope);
  return header.pack(payloads, headroomBytes);
}

/**
 * The same in pieces, one behind the other. Payloads that are large are pieces by themselves, and the envelope's own: the same
 * go to every peer, and a copy for each would cost a large cluster more than all the rest. They must not change before they have left.
 *
 * @throws MalformedFrame as `encodeEnvelope` does.
 */
export function encodeInPieces(envelope: Envelope, headroomBytes: number): [Uint8Array, ...Uint8Array[]] {
  const { header, payloads } = written(envelope);
  let bytes = 0;
  for (const payload of payloads) bytes += payload.length;
  const areLarge = bytes > payloads.length * LARGE_BYTES;
  return areLarge ? [header.pack([], headroomBytes), ...payloads] : [header.pack(payloads, headroomBytes)];
}

/** On average. A piece costs about as much as a copy of this. */
const LARGE_BYTES = 16 * 1024;

function written(envelope: Envelope): {
  readonly header: HeaderWriter;
  readonly payloads: readonly Uint8Array[];
} {
  const header = new HeaderWriter(writtenRoute(envelope));
  return { header, payloads: writeMessage(envelope.message, header) };
}

/**
 * The envelope that `bytes` hold. Payloads are views of `bytes`, which must not change afterwards.
 *
 * @throws MalformedFrame, and nothing else, when they hold none; `reason` says why.
 */
export function decodeEnvelope(bytes: Uint8Array): Envelope {
  // Payloads are plain Uint8Arrays wherever the bytes came from, so envelopes compare and clone alike.
  const plain = new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
  const reader = new HeaderReader(plain);
  const valueCount = reader.arrayLength('header');
  const { clusterId, group, from, to } = readRoute(reader);
  const message = readMessage(reader, valueCount - routeValues, plain);
  return { clusterId, group, from, to, message };
}
