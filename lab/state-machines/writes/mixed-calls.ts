import fc from 'fast-check';
import { CommandRefused } from '../../../src/common/errors.ts';
import { print, printedAsCall } from '../instance/print.ts';

/** The result of each definition's schema for one input: a call, or a `CommandRefused`. */
export interface CallsOfBoth {
  readonly current: unknown;
  readonly previous: unknown;
}

/**
 * Generates the calls of one handler during a deploy, when old and new callers each apply their own schema. An input that
 * only one schema accepts comes from a caller with that schema.
 */
export function mixedCalls(
  inputs: fc.Arbitrary<unknown>,
  callsFor: (input: unknown) => CallsOfBoth,
  inputOf: (call: unknown) => unknown,
): fc.Arbitrary<unknown> {
  const choose = ([input, isOldCaller]: [unknown, boolean]): unknown => {
    const { current, previous } = callsFor(input);
    if (previous instanceof CommandRefused) return current;
    const isOld = current instanceof CommandRefused || (isOldCaller && print(previous) !== print(current));
    return isOld ? printedAsCall(previous, ' from a caller with the previous schema') : current;
  };
  return fc.tuple(inputs, fc.boolean()).map(choose, (call) => [inputOf(call), true]);
}
