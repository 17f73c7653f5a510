import { InvalidOptions } from '../../src/node/errors.ts';
import { didYouMean } from '../scenario/did-you-mean.ts';
import { type AnyStateMachine, faultFamilies, type UnderFaultsOptions } from './options.ts';

interface Expected {
  readonly what: string;
  readonly isRight: (value: unknown) => boolean;
  readonly isNeeded?: boolean;
}

const aFunction = { what: 'a function', isRight: (value: unknown) => typeof value === 'function' };
const anArbitrary = {
  what: 'a fast-check arbitrary',
  isRight: (value: unknown) => typeof (value as { generate?: unknown } | null)?.generate === 'function',
};
const anObject = {
  what: 'an object',
  isRight: (value: unknown) => typeof value === 'object' && value !== null,
};
const wholeNumber = (least: number, most = Number.MAX_SAFE_INTEGER): Expected => ({
  what: `an integer from ${least}${most === Number.MAX_SAFE_INTEGER ? '' : ` to ${most}`}`,
  isRight: (value) => Number.isSafeInteger(value) && Number(value) >= least && Number(value) <= most,
});

const options: Readonly<Record<keyof UnderFaultsOptions<AnyStateMachine>, Expected>> = {
  stateMachine: { ...aFunction, isNeeded: true },
  commands: { ...anArbitrary, isNeeded: true },
  invariant: aFunction,
  queries: anArbitrary,
  model: aFunction,
  codec: anObject,
  state: aFunction,
  timeMs: wholeNumber(1),
  runs: wholeNumber(0),
  seed: wholeNumber(0),
  replicas: wholeNumber(1, 9),
  faults: {
    what: `a list of ${faultFamilies.join(', ')}`,
    isRight: (value) =>
      Array.isArray(value) && value.every((one) => faultFamilies.some((family) => family === one)),
  },
  scenario: { ...anObject, what: 'a scenario returned by parseScenario' },
  replay: { what: 'a string', isRight: (value) => typeof value === 'string' },
};

/**
 * Validates the options of `underFaults`.
 *
 * @throws InvalidOptions listing every problem found.
 */
export function checkOptions(given: unknown): void {
  if (typeof given !== 'object' || given === null) {
    throw new InvalidOptions(['expected an object with at least `stateMachine` and `commands`']);
  }
  const values = new Map(Object.entries(given));
  const mistakes = Object.entries(options).flatMap(([name, { what, isRight, isNeeded = false }]) => {
    const value = values.get(name);
    const isFine = value === undefined ? !isNeeded : isRight(value);
    return isFine ? [] : [`${name}: expected ${what}`];
  });
  for (const name of values.keys()) {
    if (Object.hasOwn(options, name)) continue;
    const meant = didYouMean(name, Object.keys(options));
    mistakes.push(`${name} is not an option${meant === null ? '' : `; did you mean ${meant}?`}`);
  }
  if (mistakes.length > 0) throw new InvalidOptions(mistakes);
}
