// A session stores a result that the default codec refuses in a lossy form, to answer retries. Snapshots contain those bytes,
// and replicas compare their snapshots, so the form is fixed: it is what msgpackr 2.1.3 wrote for earlier releases.

import { Buffer } from 'node:buffer';
import { ByteWriter } from '../../transport/wire/byte-writer.ts';
import { hasCircularReference } from './circular-reference.ts';
import {
  BINARY_TYPES,
  bytesOf,
  Extension,
  writeBigint,
  writeBinary,
  writeBuffer,
  writeDate,
  writeMarker,
} from './extensions.ts';
import { unpackValue } from './value-unpacker.ts';

/**
 * Encodes a value with plain data in the place of whatever the default codec refuses. A `Map` decodes to an object, and a
 * function to `undefined`.
 *
 * @throws if the value is circular, or cannot be encoded or decoded even with loss.
 */
export function packLossy(value: unknown): Uint8Array {
  if (hasCircularReference(value)) throw new RangeError('the value contains a circular reference');
  const writer = new ByteWriter();
  write(writer, value);
  const bytes = writer.copy();
  unpackValue(bytes, false);
  return bytes;
}

function write(writer: ByteWriter, value: unknown): void {
  if (typeof value === 'symbol') throw new TypeError('the value contains a symbol');
  if (typeof value === 'string') writeText(writer, value);
  else if (typeof value === 'number') writer.number(value);
  else if (typeof value === 'boolean') writer.uint8(value ? 0xc3 : 0xc2);
  else if (typeof value === 'bigint')
    writeBigint(writer, value, BigInt.asIntN(WORDWISE_BITS_MAX, value) === value ? 8 : 1);
  else if (value === undefined) writeMarker(writer, Extension.undefined);
  else if (value === null) writer.uint8(0xc0);
  else writeObject(writer, value);
}

/** A short string keeps a lone surrogate, as the three bytes that UTF-8 would give its code. */
function writeText(writer: ByteWriter, text: string): void {
  if (text.length >= 64 || text.isWellFormed()) {
    writer.text(text.toWellFormed());
    return;
  }
  const bytes = Buffer.concat(
    Array.from(text, (character) => {
      if (character.isWellFormed()) return Buffer.from(character);
      const code = character.charCodeAt(0);
      return Buffer.of(0xed, 0x80 | ((code >> 6) & 0x3f), 0x80 | (code & 0x3f));
    }),
  );
  if (bytes.length < 0x20) writer.uint8(0xa0 | bytes.length);
  else writer.tagged8(0xd9, bytes.length);
  writer.bytes(bytes);
}

function writeObject(writer: ByteWriter, value: { toJSON?: () => unknown }): void {
  const type: unknown = value.constructor;
  if (type === Object) writeFields(writer, value);
  else if (type === Map) writeMap(writer, value as Map<unknown, unknown>);
  else if (type !== Array && isWrittenAsBuiltIn(value)) writeBuiltIn(writer, value);
  else if (type === Array || Array.isArray(value)) writeArray(writer, value as unknown[]);
  else {
    const json = value.toJSON ? value.toJSON() : value;
    if (json !== value) write(writer, json);
    else if (typeof value === 'function') write(writer, undefined);
    else writeFields(writer, value);
  }
}

/** The `toJSON` of a subclass takes precedence. */
function isWrittenAsBuiltIn(value: { toJSON?: unknown }): boolean {
  const builtIn = BUILT_IN_TYPES.find((type) => value instanceof type);
  if (builtIn === undefined) return false;
  const inherited: unknown[] = [undefined, Date.prototype.toJSON, Buffer.prototype.toJSON];
  return value.constructor === builtIn || inherited.includes(value.toJSON);
}

function writeBuiltIn(writer: ByteWriter, value: object): void {
  if (value instanceof Date) writeDate(writer, value);
  else if (value instanceof Set) writePrefixed(writer, Extension.set, Array.from(value));
  else if (value instanceof Error)
    writePrefixed(writer, Extension.error, [value.name, value.message, value.cause]);
  else if (value instanceof RegExp) writePrefixed(writer, Extension.regExp, [value.source, value.flags]);
  else if (value.constructor === Buffer) writeBuffer(writer, value as Buffer);
  else {
    const { name } = [ArrayBuffer, DataView].find((type) => value instanceof type) ?? value.constructor;
    const code = BINARY_TYPES.get(name);
    if (code === undefined) throw new TypeError(`the value contains an instance of ${name}`);
    writeBinary(writer, bytesOf(value as ArrayBufferView | ArrayBuffer), code);
  }
}

function writePrefixed(writer: ByteWriter, type: number, parts: readonly unknown[]): void {
  writeMarker(writer, type);
  writeArray(writer, parts);
}

function writeArray(writer: ByteWriter, items: readonly unknown[]): void {
  const { length } = items;
  writer.array(length);
  for (let at = 0; at < length; at += 1) write(writer, items[at]);
}

function writeMap(writer: ByteWriter, map: Map<unknown, unknown>): void {
  if (map.size < 0x10) writer.uint8(0x80 | map.size);
  else if (map.size <= 0xffff) writer.tagged16(0xde, map.size);
  else writer.tagged32(0xdf, map.size);
  for (const entry of map) for (const part of entry) write(writer, part);
}

function writeFields(writer: ByteWriter, value: object): void {
  const keys = Object.keys(value);
  if (keys.length > 0xffff) throw new RangeError('the value contains an object with more than 65,535 fields');
  writer.tagged16(0xde, keys.length);
  for (const key of keys) {
    writeText(writer, key);
    write(writer, Reflect.get(value, key));
  }
}

/** A larger bigint is not padded to whole words. */
const WORDWISE_BITS_MAX = 65_537;
const TypedArray: Uint8ArrayConstructor = Object.getPrototypeOf(Uint8Array);
const BUILT_IN_TYPES = [Date, Set, Error, RegExp, ArrayBuffer, TypedArray, DataView];
