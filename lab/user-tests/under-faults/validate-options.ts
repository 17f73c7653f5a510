import { didYouMean } from '../../../src/common/did-you-mean.ts';
import { InvalidOptions } from '../../../src/common/errors.ts';
import { faultsOf } from '../search/vocabulary.ts';
import type { AnyStateMachine, UnderFaultsOptions } from './options.ts';

interface Expected {
  readonly what: string;
  readonly isValid: (value: unknown) => boolean;
  readonly isRequired?: boolean;
}

export const aFunction = { what: 'a function', isValid: (value: unknown) => typeof value === 'function' };
export const anArbitrary = {
  what: 'a fast-check arbitrary',
  isValid: (value: unknown) => typeof (value as { generate?: unknown } | null)?.generate === 'function',
};
const anObject = {
  what: 'an object',
  isValid: (value: unknown) => typeof value === 'object' && value !== null,
};
export const integer = (min: number, max = Number.MAX_SAFE_INTEGER): Expected => ({
  what: `an integer from ${min}${max === Number.MAX_SAFE_INTEGER ? '' : ` to ${max}`}`,
  isValid: (value) => Number.isSafeInteger(value) && Number(value) >= min && Number(value) <= max,
});

export const someOf = (names: readonly string[]): Expected => ({
  what: `a list of ${names.join(', ')}`,
  isValid: (value) => Array.isArray(value) && value.every((name) => names.includes(name)),
});

const usual: Readonly<Record<keyof UnderFaultsOptions<AnyStateMachine>, Expected>> = {
  stateMachine: { ...aFunction, isRequired: true },
  commands: { ...anArbitrary, isRequired: true },
  previous: aFunction,
  invariant: aFunction,
  queries: anArbitrary,
  model: aFunction,
  codec: anObject,
  state: aFunction,
  gaps: {
    what: 'a list of names',
    isValid: (value) => Array.isArray(value) && value.every((name) => typeof name === 'string'),
  },
  timeMs: integer(1),
  runs: integer(0),
  seed: integer(0),
  replicas: integer(1, 9),
  faults: someOf(faultsOf('node')),
  scenario: { ...anObject, what: 'a scenario returned by parseScenario' },
  replay: { what: 'a string', isValid: (value) => typeof value === 'string' },
};

/**
 * Validates the options of `underFaults`.
 *
 * @param changes - The options that another function adds, or checks differently.
 * @throws InvalidOptions listing every problem found.
 */
export function validateOptions(given: unknown, changes: Readonly<Record<string, Expected>> = {}): void {
  const options = { ...usual, ...changes };
  if (typeof given !== 'object' || given === null) {
    const required = Object.entries(options).flatMap(([name, { isRequired }]) =>
      isRequired ? `\`${name}\`` : [],
    );
    throw new InvalidOptions([`expected an object with at least ${required.join(' and ')}`]);
  }
  const values = new Map(Object.entries(given));
  const problems = Object.entries(options).flatMap(([name, { what, isValid, isRequired = false }]) => {
    const value = values.get(name);
    const isAccepted = value === undefined ? !isRequired : isValid(value);
    return isAccepted ? [] : [`${name}: expected ${what}`];
  });
  for (const name of values.keys()) {
    if (Object.hasOwn(options, name)) continue;
    const suggestion = didYouMean(name, Object.keys(options));
    problems.push(`${name} is not an option${suggestion === null ? '' : `; did you mean ${suggestion}?`}`);
  }
  if (problems.length > 0) throw new InvalidOptions(problems);
}
