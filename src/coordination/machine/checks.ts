import { Buffer } from 'node:buffer';
import { types } from 'node:util';
import { CommandRefused } from '../../common/errors.ts';
import type { CoordinationRefusal } from '../errors.ts';
import { LIMITS, type Stored } from '../protocol.ts';

/**
 * Any client can propose any value, and an error other than `CommandRefused` would stop every replica. The state
 * machine therefore checks each argument before it changes anything.
 */

export function refuse(reason: CoordinationRefusal, message: string): never {
  throw new CommandRefused(message, { coordination: reason });
}

export function check(isValid: boolean, expected: string): void {
  if (!isValid) refuse('invalid', `expected ${expected}`);
}

export function checkInteger(name: string, value: number, min = 0, max = Number.MAX_SAFE_INTEGER): void {
  if (Number.isInteger(value) && value >= min && value <= max) return;
  const range = max === Number.MAX_SAFE_INTEGER ? `of at least ${min}` : `from ${min} to ${max}`;
  refuse('invalid', `${name}: expected an integer ${range}`);
}

export function checkList(name: string, list: readonly unknown[], lengthMax: number): void {
  check(Array.isArray(list), 'a list');
  if (list.length > lengthMax)
    refuse('transaction-too-large', `${list.length} ${name} exceed the limit of ${lengthMax}`);
}

/** Checks a key, or the name of a lock. */
export function checkKey(key: string): void {
  check(typeof key === 'string' && key !== '', 'a non-empty string as the key or name');
  if (key.length * 3 > LIMITS.keyBytes && sizeOf(key) > LIMITS.keyBytes)
    refuse('key-too-large', `a key or name of ${sizeOf(key)} bytes exceeds the limit of ${LIMITS.keyBytes}`);
}

export function checkValue(value: Stored, bytesMax: number): void {
  check(typeof value === 'string' || Number.isFinite(value) || types.isUint8Array(value), 'an encoded value');
  if (sizeOf(value) > bytesMax)
    refuse('value-too-large', `a value of ${sizeOf(value)} bytes exceeds the limit of ${bytesMax}`);
}

export function sizeOf(value: Stored): number {
  if (typeof value === 'string') return Buffer.byteLength(value);
  return typeof value === 'number' ? 8 : value.length;
}
