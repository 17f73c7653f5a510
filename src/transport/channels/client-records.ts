import { MalformedFrame } from '../errors.ts';
import { frameHeadBytes, readUint32, sealFrame, writeUint32 } from '../frame.ts';

/**
 * From version 1002 of the client protocol, the body of a frame is a sequence of records. A record consists
 * of its kind (uint8), its channel (uint32), the length of its payload (uint32) and the payload. These are
 * the kinds.
 */
export const recordKinds = {
  /** A client opens a channel. The payload is a hello that names the group. */
  open: 1,
  /** The replica's response to `open`. The payload is a welcome, or a refusal, which ends the channel. */
  answer: 2,
  /** A whole message, or the last piece of one. */
  message: 3,
  /** Exactly `pieceBytes` of a message that continues in the channel's next record. */
  piece: 4,
  /** The sender has closed the channel. The payload is the reason, in UTF-8. */
  close: 5,
  /** A client reports that it is reading from the connection. The channel is 0 and the payload is empty. */
  progress: 6,
} as const;

export interface ChannelRecord {
  readonly kind: number;
  readonly channel: number;
  readonly payload: Uint8Array;
}

export const recordHeadBytes = 9;

/** The largest payload of a record. A frame takes no further record once it has reached this size. */
export const pieceBytes = 64 * 1024;

/** The size limit for the body of a frame of records. */
export const recordFrameBytesMax = 2 * pieceBytes + recordHeadBytes;

export function encodeRecords(records: readonly ChannelRecord[]): Uint8Array {
  let bytes = frameHeadBytes;
  for (const { payload } of records) bytes += recordHeadBytes + payload.length;
  const frame = Buffer.allocUnsafe(bytes);
  let at = frameHeadBytes;
  for (const { kind, channel, payload } of records) {
    frame[at] = kind;
    writeUint32(frame, at + 1, channel);
    writeUint32(frame, at + 5, payload.length);
    frame.set(payload, at + recordHeadBytes);
    at += recordHeadBytes + payload.length;
  }
  sealFrame(frame);
  return frame;
}

/**
 * Calls `receive` with each record in the body of a frame, in order.
 *
 * @throws MalformedFrame
 */
export function eachRecord(
  body: Uint8Array,
  receive: (kind: number, channel: number, payload: Uint8Array) => void,
): void {
  const { buffer, byteOffset } = body;
  let at = 0;
  while (at < body.length) {
    const from = at + recordHeadBytes;
    const to = from + readUint32(body, at + 5);
    if (to > body.length) throw new MalformedFrame('a record extends past the end of its frame');
    receive(body[at] ?? 0, readUint32(body, at + 1), new Uint8Array(buffer, byteOffset + from, to - from));
    at = to;
  }
}
