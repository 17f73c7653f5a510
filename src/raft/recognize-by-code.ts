/**
 * Makes `instanceof` of one of the core's error classes accept the errors of another copy of Kontiki. The core imports
 * nothing, so it cannot use `src/platform/copies.ts`, which does this for all other errors.
 */
export function recognizeByCode(type: new (message: string) => Error, code: string): void {
  function hasInstance(this: unknown, value: unknown): boolean {
    if (Function.prototype[Symbol.hasInstance].call(this, value)) return true;
    return this === type && value instanceof Error && 'code' in value && value.code === code;
  }
  Object.defineProperty(type, Symbol.hasInstance, { value: hasInstance });
}
