import { validateMethods } from '../../common/option-checks.ts';
import type { Support, VersionRange } from '../../common/status/node-status.ts';
import { formatValue, isOptions, unknownOptions } from '../../raft/option-validation.ts';
import { TABLES_FORMAT, TIME_FORMAT, VERSION_MAX, type Versions } from '../../storage/library-format.ts';
import { hooks, type StateMachineHooks } from '../base/state-machine.ts';
import { hasTimedHooks, validateTimedHooks } from '../time/hook-validation.ts';

export const onlyFirst: VersionRange = { min: 1, max: 1 };

/** A state machine without `TimedHooks` could not fire timers, so its replica does not support their format. */
export function supportOf(given: StateMachineHooks): Support {
  const { min, max } = given.versions ?? onlyFirst;
  return {
    format: { min: 1, max: hasTimedHooks(given) ? TIME_FORMAT : TABLES_FORMAT },
    stateMachine: { min, max },
  };
}

/**
 * Returns null if `support` covers `versions`. Otherwise returns a phrase that names both, to follow the name
 * of a replica.
 *
 * @param support - The support in the command format of `versions`, or null if the replica lacks that format.
 * @param countsMigrations - Whether a version is a number of migrations.
 */
export function whyUnsupported(
  support: Support | null,
  versions: Versions,
  countsMigrations = false,
): string | null {
  if (support === null) return `does not support format ${versions.commandFormat} of SQL commands`;
  if (countsMigrations && versions.stateMachine > support.stateMachine.max)
    return `lacks migration ${support.stateMachine.max + 1}, or cannot run it`;
  if (versions.stamped && !support.stamps) return 'does not support stamps (with SQLite, the second rules)';
  const why = whyOutside("Kontiki's replicated format", support.format, versions.format);
  if (why === null) return whyOutside('the state machine', support.stateMachine, versions.stateMachine);
  return versions.format === TIME_FORMAT
    ? `${why}, which needs a state machine with a \`timers\`, \`events\` or \`clusterChanged\` hook`
    : why;
}

function whyOutside(what: string, { min, max }: VersionRange, version: number): string | null {
  if (version >= min && version <= max) return null;
  const supported = min === max ? `only version ${min}` : `versions ${min} to ${max}`;
  return `supports ${supported} of ${what}, not version ${version}`;
}

/** Returns the problems of a value that must be a version. */
export function validateVersion(name: string, version: unknown): string[] {
  const isValid =
    typeof version === 'number' && Number.isInteger(version) && version >= 1 && version <= VERSION_MAX;
  return isValid
    ? []
    : [`${name}: expected an integer from 1 to ${VERSION_MAX}, found ${formatValue(version)}`];
}

/** Validates the state machine's hooks. */
export function validateVersioning({ stateMachine }: { readonly stateMachine: unknown }): string[] {
  const given = (stateMachine as { readonly [hooks]?: unknown } | null | undefined)?.[hooks];
  if (given === undefined) return [];
  const at = 'stateMachine[hooks]';
  if (!isOptions(given)) return [`${at}: expected an object, found ${formatValue(given)}`];
  const problems = ['digest', 'migrate', 'tryMigrate', 'environment']
    .filter((name) => given[name] !== undefined && typeof given[name] !== 'function')
    .map((name) => `${at}.${name}: expected a function, found ${formatValue(given[name])}`);
  if (!['undefined', 'boolean', 'function'].includes(typeof given.longQueries))
    problems.push(
      `${at}.longQueries: expected true, false or a function, found ${formatValue(given.longQueries)}`,
    );
  if (given.stamps !== undefined && !['optional', 'required', 'off'].includes(Object(given.stamps).mode))
    problems.push(
      `${at}.stamps: expected { mode: 'optional' | 'required' | 'off' }, found ${formatValue(given.stamps)}`,
    );
  if (given.persistence !== undefined)
    problems.push(
      ...validateMethods(`${at}.persistence`, given.persistence, [
        'open',
        'commit',
        'sync',
        'discard',
        'close',
      ]),
    );
  if (given.versions !== undefined) problems.push(...validateRange(`${at}.versions`, given.versions));
  else if (given.migrate !== undefined) problems.push(`${at}.migrate: would never run without \`versions\``);
  if (given.tryMigrate !== undefined && given.migrate === undefined)
    problems.push(`${at}.tryMigrate: would never run without \`migrate\``);
  return [...problems, ...validateTimedHooks(at, given)];
}

function validateRange(at: string, range: unknown): string[] {
  if (!isOptions(range)) return [`${at}: expected { min, max }, found ${formatValue(range)}`];
  const problems = [
    ...unknownOptions(range, ['min', 'max'], `${at}.`),
    ...validateVersion(`${at}.min`, range.min),
    ...validateVersion(`${at}.max`, range.max),
  ];
  if (problems.length > 0 || Number(range.min) <= Number(range.max)) return problems;
  return [`${at}: min ${range.min} is greater than max ${range.max}`];
}
