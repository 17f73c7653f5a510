// A process can hold several copies of Kontiki: the installed one, one in an application's bundle, a loader's own, or two
// versions. A state machine may then come from one copy, and the node that runs it from another.

/** Returns the value that the first copy has stored under this name. Its shape is a promise to other releases. */
export function sharedByCopies<Value>(name: string, initial: Value): Value {
  const key = Symbol.for(`kontiki.${name}`);
  if (!(key in globalThis)) Reflect.defineProperty(globalThis, key, { value: initial });
  return Reflect.get(globalThis, key) ?? initial;
}

type ErrorClass = abstract new (...args: never[]) => Error;

/**
 * Names each class after its key. A minifier renames classes but not keys, and the name of an error class gives its errors
 * their `name`, and identifies them in other copies and threads. A subclass keeps its own name.
 */
export function keepNames(classes: Readonly<Record<string, ErrorClass>>): void {
  for (const [name, type] of Object.entries(classes)) Object.defineProperty(type, 'name', { value: name });
}

const isOwnInstance = (type: ErrorClass, value: unknown): boolean =>
  Object.prototype.isPrototypeOf.call(type.prototype, value as object);

/**
 * Makes `instanceof` of an error class, and of its subclasses, accept the errors of another copy. It relies only on
 * the `code` and the name of the class.
 */
export function recognizeAcrossCopies(base: ErrorClass, codes = /^KONTIKI_/): void {
  function hasInstance(this: ErrorClass, value: unknown): boolean {
    if (isOwnInstance(base, value)) return isOwnInstance(this, value);
    if (!(value instanceof Error && 'code' in value && typeof value.code === 'string')) return false;
    return codes.test(value.code) && extendsNamed(value, this.name);
  }
  Object.defineProperty(base, Symbol.hasInstance, { value: hasInstance });
}

function extendsNamed(value: object, name: string): boolean {
  const prototype: object | null = Object.getPrototypeOf(value);
  // A minifier gives the same short name to unrelated classes.
  if (prototype === null || name.length < 5) return false;
  return prototype.constructor?.name === name || extendsNamed(prototype, name);
}
