// The default codec encodes an instance without `toJSON` as its own enumerable fields. The rules here find the instances
// that have other data. They read the class, and never call its getters, which may have side effects.
import { classesOf } from './instance-kind.ts';

/** Names the data of an instance that its fields lack, or returns null. */
export type HiddenDataRule = (instance: object, prototype: object) => string | null;

/**
 * For stored values. A getter or a method beside public fields is taken to work on those, so that nothing is lost. Without such
 * fields, its data must be elsewhere, as in the WeakMap to which a compiler moves private fields.
 */
export const hiddenInValue: HiddenDataRule = (instance, prototype) => {
  const { privateField, getter, method } = membersOf(prototype);
  if (privateField !== null || Object.keys(instance).length > 0) return privateField;
  return nonEnumerableIn(instance) ?? getter ?? method;
};

/** For commands and queries. A state machine would read any getter as undefined, and compute a wrong result from that. */
export const hiddenInCall: HiddenDataRule = (instance, prototype) => {
  const { privateField, getter } = membersOf(prototype);
  return privateField ?? (Object.keys(instance).length > 0 ? null : nonEnumerableIn(instance)) ?? getter;
};

/** Names a private field of the instances that have this prototype, or returns null. */
export function privateFieldOf(prototype: object): string | null {
  return membersOf(prototype).privateField;
}

function nonEnumerableIn(instance: object): string | null {
  const [field] = Object.getOwnPropertyNames(instance);
  return field === undefined ? null : `the non-enumerable field ${field}`;
}

interface Members {
  readonly privateField: string | null;
  readonly getter: string | null;
  readonly method: string | null;
}

/**
 * Only the source of a class shows its private fields: as `this.#name` other than in a call, or as the helper with which
 * TypeScript, Babel and esbuild assign one for an older target.
 */
const PRIVATE_FIELD =
  /\bthis\.(#[\p{ID_Continue}$]+)(?![\p{ID_Continue}$(])|[pP]rivate(?:Field)?Set\d*\)?\(this\b/gu;
const STATIC_FIELD = /(?<=\bstatic\s*)#[\p{ID_Continue}$]+/gu;
const known = new WeakMap<object, Members>();

function membersOf(prototype: object): Members {
  return known.getOrInsertComputed(prototype, () => findMembers(prototype));
}

function findMembers(prototype: object): Members {
  const descriptors = classesOf(prototype).flatMap((one) =>
    Object.entries(Object.getOwnPropertyDescriptors(one)),
  );
  const sources = descriptors.flatMap(([name, { value }]) =>
    name === 'constructor' && typeof value === 'function' ? Function.prototype.toString.call(value) : [],
  );
  const source = sources.join('\n');
  const statics = new Set<string | undefined>(source.match(STATIC_FIELD));
  const [use, field] = [...source.matchAll(PRIVATE_FIELD)].find(([, name]) => !statics.has(name)) ?? [];
  const [getter] = descriptors.find(([, { get }]) => get !== undefined) ?? [];
  const [method] =
    descriptors.find(([name, { value }]) => name !== 'constructor' && typeof value === 'function') ?? [];
  return {
    privateField: use === undefined ? null : field ? `the private field ${field}` : 'private fields',
    getter: getter === undefined ? null : `the getter ${getter}`,
    method: method === undefined ? null : `the method ${method} but no public field`,
  };
}
