import { CommandRefused } from '../../common/errors.ts';

/** The arguments of a date function, as lowercase text. Only `timediff` has two times. */
interface DateArguments {
  readonly times: readonly string[];
  readonly modifiers: readonly string[];
}

/** A kind of call whose result SQLite has changed. */
interface Change {
  /** The versions that have changed the result. */
  readonly versions: readonly string[];
  readonly expression: string;
  affects(call: DateArguments): boolean;
}

/** These come from comparing the sources and the results of SQLite 3.53 to 3.55.0. docs/reference/sqlite.md lists them too. */
const CHANGES: readonly Change[] = [
  { versions: ['3.54.0'], expression: "'end of ...'", affects: hasModifier(/^end of (day|month|year)$/) },
  { versions: ['3.54.0'], expression: "'weekday -N'", affects: hasModifier(/^weekday [^-]*-/) },
  {
    versions: ['3.54.0', '3.54.1'],
    expression: 'the hour 24',
    affects: ({ times }) => times.some((time) => /^(-?\d{4}-\d\d-\d\d[\st]*)?24:/.test(time)),
  },
  {
    versions: ['3.54.0', '3.55.0'],
    expression: "a shift by '24:MM'",
    affects: hasModifier(/(^[+-]?|\s)24:/),
  },
  {
    versions: ['3.55.0'],
    expression: 'a shift with a time zone',
    affects: hasModifier(/:\d\d(\.\d+)?\s*[z+-]/),
  },
  {
    versions: ['3.55.0'],
    expression: "'floor' after a keyword or a shift by 'HH:MM'",
    affects: ({ modifiers }) =>
      modifiers.some((one, at) => modifiers[at + 1] === 'floor' && /^([a-z]|[+-]?\d\d:)/.test(one)),
  },
  {
    versions: ['3.55.0'],
    expression: 'a modifier on a day that its month lacks',
    affects: ({ times: [time = ''], modifiers }) => modifiers.length > 0 && isBeyondMonth(time),
  },
];

const VERSIONS = [...new Set(CHANGES.flatMap(({ versions }) => versions))];
const before = (since: string): string => `dates before ${since}`;
const from = (since: string): string => `dates from ${since}`;

/** Every name that `dateRulesOf` can return. */
export const DATE_RULES: readonly string[] = VERSIONS.flatMap((since) => [before(since), from(since)]);

/**
 * Names the side of each change on which a version of SQLite lies. A member reports these names among its functions, so
 * a member on the other side lacks one of them. See `SharedFunctions`.
 */
export function dateRulesOf(version: string): string[] {
  return VERSIONS.map((since) => (numberOf(version) < numberOf(since) ? before(since) : from(since)));
}

/** @param lacking - See `ChangedDates.refuseIn`. */
export function datesDiffer(lacking: ReadonlyMap<string, string>): boolean {
  return DATE_RULES.some((name) => lacking.has(name));
}

/**
 * Refuses, in a trial, each call of a date function that could have another result on another member. The check sees the
 * values of a call, so it covers parameters, columns, defaults, triggers and indexes. Up to the first such call all
 * members compute the same, so a trial without one predicts them all. Committed entries are never checked.
 */
export class ChangedDates {
  /** The message of the latest refusal of the latest trial, which the trial may have caught. */
  refusal: string | null = null;
  #disputed: readonly (Change & { readonly since: string; readonly member: string })[] = [];

  /** @param lacking - Maps the names of functions and of date rules to a member that lacks them. */
  refuseIn<T>(lacking: ReadonlyMap<string, string>, trial: () => T): T {
    this.refusal = null;
    this.#disputed = CHANGES.flatMap((change) =>
      change.versions.flatMap((since) => {
        const member = lacking.get(before(since)) ?? lacking.get(from(since));
        return member === undefined ? [] : { ...change, since, member };
      }),
    );
    try {
      return trial();
    } finally {
      this.#disputed = [];
    }
  }

  /**
   * @param words - The call's times and modifiers.
   * @throws CommandRefused
   */
  check(name: string, words: readonly string[]): void {
    if (this.#disputed.length === 0) return;
    const times = name === 'timediff' ? 2 : 1;
    const call = { times: words.slice(0, times), modifiers: words.slice(times) };
    const change = this.#disputed.find(({ affects }) => affects(call));
    if (change === undefined) return;
    this.refusal =
      `SQLite ${change.since} has changed the result of ${name}() with ${change.expression}, and ${change.member} has not ` +
      "reported the leader's version of SQLite: finish updating the members, or compute the date in your program";
    throw new CommandRefused(this.refusal);
  }
}

function numberOf(version: string): number {
  const [major = 0, minor = 0, patch = 0] = version.split('.').map(Number);
  return 1_000_000 * major + 1000 * minor + patch;
}

function hasModifier(pattern: RegExp): Change['affects'] {
  return ({ modifiers }) => modifiers.some((modifier) => pattern.test(modifier));
}

function isBeyondMonth(time: string): boolean {
  const [, year, month, day] = /^-?(\d{4})-(\d\d)-(29|3[01])/.exec(time) ?? [];
  // The calendar repeats after 400 years, and `Date.UTC` would read a year below 100 as one of the 20th century.
  const date = new Date(Date.UTC(400 + Number(year), Number(month) - 1, Number(day)));
  return day !== undefined && date.getUTCDate() !== Number(day);
}
