import { Assert, AssertionError } from 'node:assert/strict';
import { inspect } from 'node:util';

/** The contract describes fields. A storage may return them in an instance of a class, or in the row of a driver, which has no prototype. */
const assert: Assert = new Assert({ skipPrototype: true, strict: false });

export function sameData(found: unknown, expected: unknown): void {
  assert.deepStrictEqual(found, expected);
}

/** @param what - Names the value in the terms of the contract, as in "`recovered.lastIndex`". */
export function sameValue(what: string, found: unknown, expected: unknown): void {
  if (Object.is(found, expected)) return;
  const message = `${what} is ${inspect(found)}, but must be ${inspect(expected)}`;
  throw new AssertionError({ message, actual: found, expected, operator: 'strictEqual' });
}
