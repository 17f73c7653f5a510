// Sorts the outcomes of a call site into classes, such as a granted and a denied request. The application takes another path after
// each, so each is a target of its own. Most calls may lose, and a fault at a random one would then never follow a call that wins.

/** If a level of detail gives a site more classes than this, it shows data instead of decisions. */
const CLASSES_MAX = 4;
/** Matches a status such as `sold-out`, and hardly any random id. */
const WORD = /^([a-z][a-z_ -]{0,23}|[A-Z_]{1,24})$/;

/** The class of an outcome at each level of detail: with its words, with its flags, and with neither. */
export type OutcomeClasses = readonly string[];

/** Returns the classes of an outcome that has no further details. */
export const classesNamed = (name: string): OutcomeClasses => levels(name, name, name);

const levels = (...names: string[]): OutcomeClasses => names.map((name, level) => `${level} ${name}`);

/** @param hasWords - Whether the application's own code has made the result, so that a string in it may be a status. */
export function classesOfResult(result: unknown, hasWords: boolean): OutcomeClasses {
  const type = typeOf(result);
  const hasFields = type === 'object' && !ArrayBuffer.isView(result);
  // The descriptors are read, because a getter may throw.
  const fields: [string, unknown][] = hasFields
    ? Object.entries(Object.getOwnPropertyDescriptors(result)).map(([name, { value }]) => [name, value])
    : [['', result]];
  const isFlag = (value: unknown): boolean => value === null || typeof value === 'boolean';
  const isWord = (value: unknown): boolean => hasWords && typeof value === 'string' && WORD.test(value);
  const detailed = (shows: (value: unknown) => boolean): string =>
    `${type} ${fields.map(([name, value]) => (shows(value) ? `${name}=${value}` : name))}`;
  return levels(
    detailed((value) => isFlag(value) || isWord(value)),
    detailed(isFlag),
    type,
  );
}

/** @param reason - The reason or the code of the error, if it has one. */
export function classesOfError(name: unknown, reason: unknown): OutcomeClasses {
  return levels(`threw ${String(name)} ${String(reason)}`, `threw ${String(name)}`, 'threw');
}

function typeOf(result: unknown): string {
  if (!result || result === true) return String(result);
  if (Array.isArray(result)) return result.length === 0 ? 'empty' : 'list';
  return typeof result;
}

/** Groups calls that have ended, at the finest level that gives few classes. */
export function groupByOutcome<
  Call extends { readonly outcome: { readonly classes?: OutcomeClasses } | null },
>(calls: readonly Call[]): Map<string, Call[]> {
  const at = (level: number): Map<string, Call[]> =>
    Map.groupBy(calls, ({ outcome }) => outcome?.classes?.[level] ?? '');
  return [at(0), at(1)].find(({ size }) => size <= CLASSES_MAX) ?? at(2);
}
