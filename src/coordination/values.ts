import { untrustedMsgpackCodec } from '../index.ts';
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

const codec = untrustedMsgpackCodec<unknown>();

/** @throws ValueRefused if the default codec cannot encode the value. */
export function encodeValue(value: unknown): Stored {
  return typeof value === 'string' || Number.isFinite(value) ? (value as Stored) : codec.encode(value);
}

export function decodeValue<Value>(stored: Stored): Value {
  return (typeof stored === 'object' ? codec.decode(stored) : stored) as Value;
}

export function entryOf<Value>([key, value, createRevision, modRevision, version, lease]: Row): Entry<Value> {
  return { key, value: decodeValue(value), createRevision, modRevision, version, lease: lease || null };
}
