import { formatValue, isOptions, unknownOptions } from '../../raft/option-validation.ts';
import { namePattern } from '../../transport/wire/header-writer.ts';
import type { TimedHooks } from '../base/timed-hooks.ts';

const LIMITS = ['historyEvents', 'historyBytes'];

export function hasTimedHooks({ timers, events, clusterChanged }: TimedHooks<never>): boolean {
  return timers !== undefined || events !== undefined || clusterChanged !== undefined;
}

/** Returns the problems of the `TimedHooks` among a state machine's hooks. */
export function validateTimedHooks(at: string, hooks: Readonly<Record<string, unknown>>): string[] {
  const { timers, events, clusterChanged, timedSince, versions } = hooks;
  const problems = events === undefined ? [] : validateStreams(`${at}.events`, events);
  if (timers !== undefined && !(isOptions(timers) && typeof timers.fire === 'function'))
    problems.push(`${at}.timers: expected an object with a fire() method, found ${formatValue(timers)}`);
  if (clusterChanged !== undefined && typeof clusterChanged !== 'function')
    problems.push(`${at}.clusterChanged: expected a function, found ${formatValue(clusterChanged)}`);
  const max = isOptions(versions) ? Number(versions.max) : 1;
  if (timedSince !== undefined && !(isPositiveInteger(timedSince) && timedSince <= max))
    problems.push(`${at}.timedSince: expected a version from 1 to ${max}, found ${formatValue(timedSince)}`);
  return problems;
}

function validateStreams(at: string, streams: unknown): string[] {
  if (!isOptions(streams)) return [`${at}: expected an object of streams, found ${formatValue(streams)}`];
  return Object.entries(streams).flatMap(([name, options]) => {
    if (!namePattern.test(name))
      return [
        `${at}: a stream's name must have 1 to 64 letters, digits, ".", "_" or "-", found ${formatValue(name)}`,
      ];
    if (!isOptions(options)) return [`${at}.${name}: expected an object, found ${formatValue(options)}`];
    const invalid = LIMITS.filter(
      (limit) => options[limit] !== undefined && !isPositiveInteger(options[limit]),
    );
    return [
      ...unknownOptions(options, LIMITS, `${at}.${name}.`),
      ...invalid.map(
        (limit) =>
          `${at}.${name}.${limit}: expected a positive integer, found ${formatValue(options[limit])}`,
      ),
    ];
  });
}

function isPositiveInteger(value: unknown): value is number {
  return Number.isSafeInteger(value) && Number(value) > 0;
}
