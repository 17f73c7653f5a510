import { types } from 'node:util';
import { weightOfCopy } from '../../../common/codec/answer-scale.ts';
import { shallowCopyOf } from '../../../platform/index-keys.ts';
import { copyData } from '../../base/data.ts';

/** The type of a value of a watch. It is frozen, because equal watches share it. */
export type Frozen<Value> = Value extends
  | Date
  | Uint8Array
  | string
  | number
  | bigint
  | boolean
  | null
  | undefined
  ? Value
  : unknown extends Value
    ? Value
    : // The compiler maps an array eagerly, which would never end for a recursive type. So only a tuple is mapped.
      Value extends readonly (infer Item)[]
      ? Item[] extends Value
        ? readonly Frozen<Item>[]
        : { readonly [At in keyof Value]: Frozen<Value[At]> }
      : { readonly [Name in keyof Value]: Frozen<Value[Name]> };

/**
 * The key of a watch's internal method that is like `next`, but yields a function that decodes the result. All viewers of a result
 * get the same function, so it identifies that result. Other copies of Kontiki use this key too. An event stream must use it from its
 * watch's first value on.
 */
export const nextShared: unique symbol = Symbol.for('kontiki.nextShared');

/**
 * The key of an internal method that is like `nextShared`, but yields a `VersionedResult`. An activation then counts as a change.
 * A watch must use it from its first value on.
 */
export const nextVersioned: unique symbol = Symbol.for('kontiki.nextVersioned');

export interface VersionedResult {
  readonly result: () => unknown;
  /** The size of the encoded result, if it is known. */
  readonly bytes?: number;
  /** The query's refusal, which `result` throws. It is the last result of its watch. */
  readonly refusal?: Error;
  /** The version that was active when the query ran. Only a watch that has asked for it gets one. */
  readonly version?: number | undefined;
  /** Each group has its own versions. */
  readonly clusterId?: string | null | undefined;
}

export interface SharedValue {
  /** Gives one viewer its value. */
  readonly take: () => unknown;
  /** The weight of the parts that `take` copies. */
  readonly copyWeight: number;
}

/**
 * Freezes data for its viewers. JavaScript cannot freeze a date or bytes, so each viewer gets a copy of those, and of the objects
 * and lists around them. All other parts are shared.
 */
export function share(data: unknown): SharedValue {
  const copies = { weight: 0 };
  const take = copierOf(data, copies) ?? (() => data);
  return { take, copyWeight: Math.ceil(copies.weight) };
}

/** Returns null if the value can be shared as it is. Otherwise it adds the weight of a copy to `copies`. */
function copierOf(value: unknown, copies: { weight: number }): (() => unknown) | null {
  if (typeof value !== 'object' || value === null) return null;
  if (ArrayBuffer.isView(value) || types.isDate(value)) {
    copies.weight += weightOfCopy(value);
    return () => copyData(value, 'result');
  }
  const copiers: (readonly [name: string, copy: () => unknown])[] = [];
  for (const name of Object.keys(value)) {
    const copier = copierOf(Reflect.get(value, name), copies);
    if (copier !== null) copiers.push([name, copier]);
  }
  if (copiers.length === 0) {
    Object.freeze(value);
    return null;
  }
  copies.weight += weightOfCopy(value);
  return () => {
    const copy = Array.isArray(value) ? [...value] : shallowCopyOf(value);
    for (const [name, copier] of copiers) Reflect.set(copy, name, copier());
    return Object.freeze(copy);
  };
}
