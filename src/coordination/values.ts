import { storedValueCodec } from '../common/codec/command-codec.ts';
import { losesMark } from '../common/codec/value-packer.ts';
import { bufferOf } from '../platform/bytes/buffer-of.ts';
import type { Row, Stored } from './protocol.ts';

/** A key with its value and its revisions. */
export interface Entry<Value> {
  readonly key: string;
  readonly value: Value;
  /** The revision that created the key, after its latest deletion. */
  readonly createRevision: number;
  /** The revision of the key's latest put. */
  readonly modRevision: number;
  /** The number of puts since the key was created. */
  readonly version: number;
  /** The id of the lease that the key is attached to, or null. */
  readonly lease: number | null;
}

export interface Listing<Value> {
  readonly entries: readonly Entry<Value>[];
  /** The revision that the entries reflect. To follow their changes, watch from the next one. */
  readonly revision: number;
}

const codec = storedValueCodec();

/** @throws ValueRefused if the default codec cannot encode the value. */
export function encodeValue(value: unknown): Stored {
  if (typeof value === 'string' && losesMark(value)) return packedText(value);
  return typeof value === 'string' || Number.isFinite(value) ? (value as Stored) : codec.encode(value);
}

export function decodeValue<Value>(stored: Stored): Value {
  if (typeof stored !== 'object') return stored as Value;
  return (stored[0] === STR_32 ? bufferOf(stored).toString('utf8', 5) : codec.decode(stored)) as Value;
}

/** MessagePack's tag for a string, after which come four bytes of length. */
const STR_32 = 0xdb;

/** Replicas store bytes without decoding them, so the byte order mark survives on all of them. */
function packedText(text: string): Uint8Array {
  const bytes = Buffer.concat([Buffer.of(STR_32, 0, 0, 0, 0), Buffer.from(text)]);
  bytes.writeUInt32BE(bytes.length - 5, 1);
  return bytes;
}

export function entryOf<Value>([key, value, createRevision, modRevision, version, lease]: Row): Entry<Value> {
  return { key, value: decodeValue(value), createRevision, modRevision, version, lease: lease || null };
}
