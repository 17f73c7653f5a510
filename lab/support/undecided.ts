import { printableBlock } from '../../src/platform/printable.ts';

/**
 * Thrown by `underFaults`, `simulate` and `serviceUnderFaults` if a test has found no bug, but has tried too little to pass.
 * The message names what was left out, and the remedy.
 */
export class TestUndecided extends Error {
  override readonly name = 'TestUndecided';
  readonly code = 'KONTIKI_TEST_UNDECIDED';

  constructor(message: string) {
    super(printableBlock(message, ''));
  }
}

/** A history without an answer is linearizable, but shows nothing. Any other undecided history may hide a violation. */
export class NothingToCheck extends TestUndecided {}

/** Returns the error for a `timeMs` that has ended a search before its minimum, such as `one full round`. */
export function outOfTime(test: string, minimum: string): TestUndecided {
  return new TestUndecided(
    `${test} is undecided: \`timeMs\` ended the search before its minimum of ${minimum}. Raise \`timeMs\``,
  );
}
