import { sizes } from '../platform/sizes.ts';
import type { Envelope } from '../raft/message.ts';
import { HeaderReader } from './wire/header-reader.ts';
import { HeaderWriter } from './wire/header-writer.ts';
import { readMessage, writeMessage } from './wire/message.ts';
import { checkedRoute, readRoute, routeValueCount } from './wire/route.ts';

export { protocolVersion } from './wire/route.ts';

/**
 * The wire format of an envelope. The header is one MessagePack array: the wire version, the route, the
 * message kind, and that kind's fields by position. Bulk data follows the header as raw, concatenated bytes:
 * the payloads of entries, or a snapshot's configuration and data. Each envelope has exactly one encoding,
 * and the same rules are checked when encoding and decoding.
 */

/**
 * Encodes an envelope. The result shares no memory with the envelope.
 *
 * @param headroomBytes - The number of uninitialized bytes to reserve at the start, for a frame header.
 *   Default 0.
 * @throws MalformedFrame if the envelope violates the format.
 */
export function encodeEnvelope(envelope: Envelope, headroomBytes = 0): Uint8Array {
  const { header, payloads } = encodeHeader(envelope);
  return header.pack(payloads, headroomBytes);
}

/**
 * Like `encodeEnvelope`, but returns consecutive pieces. Large payloads are returned as separate pieces
 * without being copied. The same payloads go to every peer, and in a large cluster a copy per peer would
 * dominate the cost of sending. The caller must not modify them until they are sent.
 *
 * @throws MalformedFrame if the envelope violates the format.
 */
export function encodeInPieces(envelope: Envelope, headroomBytes: number): [Uint8Array, ...Uint8Array[]] {
  const { header, payloads } = encodeHeader(envelope);
  let bytes = 0;
  for (const payload of payloads) bytes += payload.length;
  const areLarge = bytes > payloads.length * sizes.separatePayloadBytes;
  return areLarge ? [header.pack([], headroomBytes), ...payloads] : [header.pack(payloads, headroomBytes)];
}

function encodeHeader(envelope: Envelope): {
  readonly header: HeaderWriter;
  readonly payloads: readonly Uint8Array[];
} {
  const header = new HeaderWriter(checkedRoute(envelope));
  return { header, payloads: writeMessage(envelope.message, header) };
}

/**
 * Decodes an envelope. Its payloads are views of `bytes`, which the caller must not modify afterwards.
 *
 * @throws MalformedFrame, and no other error, if `bytes` is not a valid envelope. Its `reason` describes the
 *   problem.
 */
export function decodeEnvelope(bytes: Uint8Array): Envelope {
  // Make payloads plain Uint8Arrays even if `bytes` is a Buffer, so that all envelopes compare and clone the
  // same way.
  const plain = new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
  const reader = new HeaderReader(plain);
  const valueCount = reader.arrayLength('header');
  const { clusterId, group, from, to } = readRoute(reader);
  const message = readMessage(reader, valueCount - routeValueCount, plain);
  return { clusterId, group, from, to, message };
}
