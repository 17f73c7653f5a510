import { z } from 'zod';
import {
  durationExpected,
  durationPattern,
  durationRangeExpected,
  durationRangePattern,
  offsetExpected,
  offsetPattern,
  parseDuration,
  parseDurationRange,
  parseOffset,
} from '../../../src/tooling/durations.ts';
import type { Parsed } from '../../../src/tooling/parsed.ts';
import type { Selector } from './scenario.ts';
import { bandwidthExpected, bandwidthPattern, parseBandwidth } from './values/bandwidths.ts';
import { parsePercentage, percentageExpected, percentagePattern } from './values/percentages.ts';
import {
  parsePartition,
  parseReplacements,
  parseReplicaId,
  parseReplicaIds,
  parseSelector,
  parseSelectorList,
  partitionExpected,
  partitionShapes,
  replacementsExpected,
  replicaIdPattern,
  replicaIdsExpected,
  selectorExpected,
  selectorPattern,
  selectorWords,
} from './values/selectors.ts';
import { parseSize, sizeExpected, sizePattern } from './values/sizes.ts';

/**
 * Returns the schema of a scenario setting whose value is one of `words`.
 *
 * In all schemas of this file, a zod error message states only what was expected; explain-issues.ts adds what
 * was found and where. A message that begins with `one of ` must continue with words separated by `, `,
 * because spelling suggestions are taken from that list.
 */
export function keyword<const Words extends readonly string[]>(words: Words) {
  return z.enum(words, { error: `one of ${words.join(', ')}` });
}

/**
 * The schema of a YAML mapping that allows only the keys in `shape`. The error for an unknown key lists the
 * allowed keys.
 */
export function section<Shape extends z.core.$ZodLooseShape>(shape: Shape) {
  return z.strictObject(shape, { error: `one of ${Object.keys(shape).join(', ')}` });
}

export function integer(from: number, to: number) {
  const error = `an integer from ${from} to ${to}`;
  return z.int({ error }).min(from, { error }).max(to, { error });
}

export function flag() {
  return z.boolean({ error: 'true or false' });
}

/**
 * Returns the schema of a duration setting, such as `150ms`.
 *
 * @param options.least - The minimum duration, in scenario syntax such as `1s`.
 */
export function duration(options: { readonly positive: boolean; readonly least?: string }) {
  const { least = '0ms' } = options;
  return quantity(durationExpected, durationPattern, (found) => {
    const result = parseDuration(found);
    const bound = parseDuration(least);
    if (result.ok && bound.ok && result.value < bound.value)
      return { ok: false, expected: `at least ${least}` };
    return options.positive && result.ok && result.value === 0
      ? { ok: false, expected: 'a duration greater than 0ms' }
      : result;
  });
}

export function durationRange() {
  return quantity(durationRangeExpected, durationRangePattern, parseDurationRange);
}

export function offset(msMax?: number) {
  return quantity(offsetExpected, offsetPattern, (text) => parseOffset(text, msMax));
}

export function percentage() {
  return quantity(percentageExpected, percentagePattern, parsePercentage);
}

/**
 * Returns the schema of a size setting, such as `256KiB`.
 *
 * @param least - The minimum size, in scenario syntax such as `64KiB`.
 */
export function size(least = '0B') {
  return quantity(sizeExpected, sizePattern, (found) => {
    const result = parseSize(found);
    const bound = parseSize(least);
    return result.ok && bound.ok && result.value < bound.value
      ? { ok: false, expected: `at least ${least}` }
      : result;
  });
}

/** The schema of a bandwidth, such as `100Mbps` or `2MiB`. The parsed value is in bytes per second. */
export function bandwidth() {
  return quantity(bandwidthExpected, bandwidthPattern, parseBandwidth);
}

/** The schema of a clock rate relative to true time. The parsed value is in thousandths. */
export function rate() {
  const error = 'a clock rate from 0.1 to 10 with at most three decimals, such as 1.05';
  return z
    .number({ error })
    .min(0.1, { error })
    .max(10, { error })
    .refine((value) => Math.abs(value * 1000 - Math.round(value * 1000)) < 1e-6, { error })
    .transform((value) => Math.round(value * 1000));
}

/** The schema of the name of one of several Raft groups. The first group cannot be named. */
export function otherGroupName() {
  const error = 'the name of a group after the first, such as g2';
  return z.string({ error }).regex(/^g([2-9]|[1-9][0-9]+)$/, { error });
}

const idList = (error: string) =>
  z
    .array(z.string({ error: 'a replica id such as n1' }).meta({ pattern: replicaIdPattern }), { error })
    .transform((value, context) => unwrap(parseReplicaIds(value), context))
    .meta({ minItems: 1, uniqueItems: true });

/** The schema of one replica id or a list of them: `n4` or `[n4, n5]`. */
export function replicaIds() {
  const one = text(replicaIdsExpected, parseReplicaId).meta({ pattern: replicaIdPattern });
  return z.union([one, idList(replicaIdsExpected)], { error: replicaIdsExpected });
}

/** The schema of a mapping from replaced members to their replacements, such as `{n1: n4}`. */
export function replacements() {
  return z
    .record(z.string(), z.string({ error: 'a replica id such as n1' }).meta({ pattern: replicaIdPattern }), {
      error: replacementsExpected,
    })
    .transform((value, context) => unwrap(parseReplacements(value), context))
    .meta({ minProperties: 1, propertyNames: { pattern: replicaIdPattern } });
}

const selectorText = text(selectorExpected, parseSelector).meta({
  pattern: selectorPattern,
  examples: [...selectorWords, 'n1'],
});

const selectorList = z
  .array(selectorText, { error: selectorExpected })
  .transform((items, context) => unwrap(parseSelectorList(items), context))
  .meta({ minItems: 1 });

export const selector = z.union([selectorText, selectorList], { error: selectorExpected }).meta({
  id: 'selector',
  description:
    'Selects the replicas to inject a fault into. They are chosen when the fault starts, and listed in the results.',
});

/** The schema of one side of a partition (`[n1, n2]`), or of several (`[[leader, one follower], [n3]]`). */
const partitionSides = z
  .array(z.union([selectorText, selectorList.transform((side) => ({ side }))], { error: selectorExpected }), {
    error: selectorExpected,
  })
  .transform((items, context) => {
    const selectors = items.map((item): Selector => ('side' in item ? item.side : item));
    const on = unwrap(parseSelectorList(selectors), context);
    if (!items.some((item) => 'side' in item)) return on;
    if (!items.every((item) => 'side' in item))
      context.addIssue({ code: 'custom', message: 'every side as a list, such as [[n1, n2], [n3]]' });
    return { kind: 'groups' as const, on, groups: selectors };
  })
  .meta({ minItems: 1 });

/**
 * The schema of the short form of a partition fault: the replicas to cut off (`partition: leader`), or the
 * name of a shape (`partition: ring`).
 */
export const partitionTarget = z.union(
  [
    text(partitionExpected, parsePartition).meta({
      pattern: `${selectorPattern}|^(${partitionShapes.join('|')})$`,
      examples: [...selectorWords, 'n1', ...partitionShapes],
    }),
    partitionSides,
  ],
  { error: partitionExpected },
);

/** The schema of a number with a unit. Zero needs no unit, and YAML then reads it as a number. */
function quantity<T>(expected: string, pattern: string, parse: (found: string) => Parsed<T>) {
  return z
    .preprocess((value) => (value === 0 ? '0' : value), text(expected, parse))
    .meta({ type: ['string', 'integer'], pattern, minimum: 0, maximum: 0 });
}

function text<T>(expected: string, parse: (found: string) => Parsed<T>) {
  return z
    .string({ error: ({ input }) => expectedInsteadOf(input, expected, parse) })
    .transform((found, context) => unwrap(parse(found), context));
}

function unwrap<T>(result: Parsed<T>, context: z.core.$RefinementCtx<unknown>): T {
  if (result.ok) return result.value;
  context.addIssue({ code: 'custom', message: result.expected });
  return z.NEVER;
}

/**
 * Returns the "expected ..." part of the error for a setting that must be a string but is not. A bare number
 * usually just lacks its unit, so it gets the message that parsing it as text would give.
 */
function expectedInsteadOf(
  input: unknown,
  expected: string,
  parse: (found: string) => Parsed<unknown>,
): string {
  const result = typeof input === 'number' ? parse(String(input)) : null;
  return result === null || result.ok ? expected : result.expected;
}

/**
 * Returns the options for a `refine` that relates several keys of a mapping.
 *
 * @param key - The key at which to report the problem. Default: the mapping itself.
 */
export function expecting(error: string, key?: string) {
  return { error, path: key === undefined ? [] : [key], when: wellFormed };
}

/**
 * Whether a mapping is valid enough to run refinements across its keys. By default zod runs them only if the
 * mapping has no issues at all, so one problem would hide another.
 */
function wellFormed(payload: z.core.ParsePayload): boolean {
  return (
    typeof payload.value === 'object' &&
    payload.value !== null &&
    !payload.issues.some((issue) => issue.code === 'unrecognized_keys' || (issue.path ?? []).length === 0)
  );
}
