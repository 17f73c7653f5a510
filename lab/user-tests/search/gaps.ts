// Whatever the lab notices fails the test, unless the option `gaps` names it.
import { inspect } from 'node:util';
import { TestUndecided } from '../../support/undecided.ts';

/** A handler or a call that a test has not exercised. */
export interface Gap {
  /** The name by which the option `gaps` declares it. */
  readonly name: string;
  readonly message: string;
  /** Whether a longer search could close the gap. */
  readonly isByChance: boolean;
}

/** Returns the sentence with which a failure ends that the user can declare as intended. */
export function gapAdvice(names: readonly string[]): string {
  const list = [...new Set(names)].map((name) => inspect(name)).join(', ');
  return `If that is intended, add the option gaps: [${list}]`;
}

export function undecidedFor(
  test: string,
  gaps: readonly Gap[],
  seed: number,
  advice: readonly string[] = [],
  subject: 'handler' | 'call' = 'handler',
): TestUndecided {
  return new TestUndecided(
    [
      `${test} is undecided with seed ${seed}, because it has not tested every ${subject}:`,
      ...gaps.map(({ message }) => `  ${message}`),
      ...advice,
      gapAdvice(gaps.map(({ name }) => name)),
    ].join('\n'),
  );
}
