import { textMemoryBytes } from '../../platform/bytes/text-memory.ts';
import { sortKey } from '../key-order.ts';
import type { Row, Stored } from '../protocol.ts';
import { sizeOf } from './checks.ts';
import { hashRow } from './row-hash.ts';

/**
 * A version of a key, as the store keeps it. It is never modified. It has its size and hash, so that the write that
 * replaces it need not read its value, which has usually left the processor's cache by then.
 */
export interface Item {
  readonly key: string;
  readonly value: Stored;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  readonly lease: number;
  /** The size of the key and the value. */
  readonly bytes: number;
  /** The memory that they take. Unlike `bytes`, it must never decide the result of a command. */
  readonly memoryBytes: number;
  readonly hash: number;
}

export function itemOf(row: Row): Item {
  const [key, value, createRevision, modRevision, version, lease] = row;
  const keyBytes = sizeOf(key);
  const valueBytes = sizeOf(value);
  const bytes = keyBytes + valueBytes;
  const keyCopies = keyBytes === key.length || sortKey(key) === key ? 1 : 2;
  const memoryBytes = keyCopies * memorySizeOf(key, keyBytes) + memorySizeOf(value, valueBytes);
  return { key, value, createRevision, modRevision, version, lease, bytes, memoryBytes, hash: hashRow(row) };
}

function memorySizeOf(stored: Stored, bytes: number): number {
  const mayBeWide = typeof stored === 'string' && bytes > stored.length;
  return mayBeWide ? Math.max(bytes, textMemoryBytes(stored)) : bytes;
}

/** Returns a row for a snapshot, which only encodes it. */
export function rowOf(item: Item, value = item.value): Row {
  return [item.key, value, item.createRevision, item.modRevision, item.version, item.lease];
}

/** Returns a row for a caller, who may modify it. */
export const answerOf = (item: Item): Row => rowOf(item, copyOf(item.value));

export const copyOf = (value: Stored): Stored =>
  typeof value === 'object' ? Uint8Array.prototype.slice.call(value) : value;
