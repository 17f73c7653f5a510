/**
 * Checks one option, and returns one message per problem.
 *
 * @param name - The option's name for messages, with the path to it if it is nested.
 * @param options - The object that has the option. Its other options may be invalid too.
 */
export type Check<Options = unknown> = (name: string, value: unknown, options: Options) => string[];

/** A check that runs even if its option is absent. */
interface RequiredCheck<Options> {
  readonly required: Check<Options>;
}

/** A check for every option of a type. A missing or surplus name is a compile error. */
export type OptionTable<Options> = {
  readonly [Name in keyof Options]-?:
    | RequiredCheck<Options>
    | (undefined extends Options[Name] ? Check<Options> : never);
};

/**
 * Returns every problem of an options object: first the unknown options, and then the others in the order of the table.
 * An option that is set to undefined counts as absent.
 *
 * @param path - The name of the option that holds this object, if it is nested.
 */
export function validateOptions<Options>(given: unknown, table: OptionTable<Options>, path = ''): string[] {
  if (!isOptions(given))
    return [`${path && `${path}: `}expected an object of options, found ${formatValue(given)}`];
  const prefix = path && `${path}.`;
  const problems = unknownOptions(given, Object.keys(table), prefix);
  for (const [name, check] of Object.entries<Check<Options> | RequiredCheck<Options>>(table)) {
    const value = given[name];
    if (typeof check !== 'function') problems.push(...check.required(prefix + name, value, given as Options));
    else if (value !== undefined) problems.push(...check(prefix + name, value, given as Options));
  }
  return problems;
}

export function required<Options>(check: Check<Options>): RequiredCheck<Options> {
  return { required: check };
}

/** Returns a check that accepts the values for which `isValid` is true, and describes them as `expected`. */
export function expecting(expected: string, isValid: (value: unknown) => boolean): Check {
  return (name, value) =>
    isValid(value) ? [] : [`${name}: expected ${expected}, found ${formatValue(value)}`];
}

/** Returns a check that runs `second` only on a value that passes `first`. */
export function andThen<Options>(first: Check<Options>, second: Check<Options>): Check<Options> {
  return (name, value, options) => {
    const problems = first(name, value, options);
    return problems.length > 0 ? problems : second(name, value, options);
  };
}

/** Returns a check for an option that is itself an object of options. */
export function nested<Options>(expected: string, table: OptionTable<Options>): Check {
  return andThen(expecting(expected, isOptions), (name, value) => validateOptions(value, table, name));
}

/** The check for an option that may have any value, or that other code validates. */
export const unchecked: Check = () => [];
export const aBoolean = expecting('true or false', (value) => typeof value === 'boolean');
export const aFunction = expecting('a function', (value) => typeof value === 'function');

export function anInteger(min: number, max = Number.MAX_SAFE_INTEGER): Check {
  return expecting(`an integer from ${min} to ${max}`, (value) => isIntegerIn(value, min, max));
}

export function isIntegerIn(value: unknown, min: number, max = Number.MAX_SAFE_INTEGER): value is number {
  return Number.isSafeInteger(value) && Number(value) >= min && Number(value) <= max;
}

export function isText(value: unknown): value is string {
  return typeof value === 'string' && value !== '';
}

/** Formats any option value briefly for use in an error message. */
export function formatValue(value: unknown): string {
  // PEM text in the wrong option may be a private key.
  if (typeof value === 'string' && value.includes('-----BEGIN '))
    return `PEM text${value.includes('PRIVATE KEY') ? ' with a private key' : ''}`;
  if (typeof value === 'string')
    return JSON.stringify(value.length > 80 ? `${value.slice(0, 80)}...` : value);
  if (typeof value === 'symbol' || typeof value === 'function') return `a ${typeof value}`;
  if (Array.isArray(value)) return 'a list';
  return typeof value === 'object' && value !== null ? 'an object' : String(value);
}

/** Returns whether the value can be an options object: an object that is not null or an array. */
export function isOptions(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/**
 * Returns one error message for each unknown property, so that a misspelled option is not silently ignored.
 */
export function unknownOptions(given: object, known: readonly string[], prefix = ''): string[] {
  return Object.keys(given)
    .filter((name) => !known.includes(name))
    .map((name) => `${prefix}${name}: no such option; valid options are ${known.join(', ')}`);
}
