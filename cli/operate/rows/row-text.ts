// The text of a row is one line of JSON. A value that JSON lacks is an object with one field, its *tag*, such as `$date`. A field
// of the row whose name begins with `$` gets a second one, so the text gives back exactly the data that it was made from.

import { types } from 'node:util';
import { fieldOf } from '../../../src/definition/base/refusals.ts';
import type { KeyParts } from '../../../src/definition/protocol/admin.ts';
import { bufferOf } from '../../../src/platform/bytes/buffer-of.ts';
import { printable } from '../../../src/platform/printable.ts';
import { InvalidInput } from '../cluster/failures.ts';
import { parseExactJson } from './exact-json.ts';
import { shortened } from './shortened.ts';

/** The result is safe to print. */
export function formatValue(value: unknown): string {
  return printable(JSON.stringify(tagged(value)));
}

/** @param source - Names the text in an error. @throws InvalidInput */
export function parseValue(text: string, source: string): unknown {
  return untagged(parseExactJson(text, source), source, []);
}

/** Returns the text that `parseKey` takes for this key. */
export function formatKey(parts: KeyParts): string {
  const [first] = parts;
  return formatValue(
    parts.length === 1 && (typeof first === 'string' || Number.isFinite(first)) ? first : parts,
  );
}

/** A key is a number only if that number is written so. Ids such as `007` and `1e5` thus stay text. @throws InvalidInput */
export function parseKey(text: string, source: string): KeyParts {
  if (Number.isFinite(Number(text)) && String(Number(text)) === text) return [Number(text)];
  if (!/^["[]/.test(text)) return [text];
  const parts = [parseValue(text, source)].flat();
  const isPart = (part: unknown): boolean =>
    typeof part === 'string' || (typeof part === 'number' && !Number.isNaN(part));
  if (parts.length > 0 && parts.every(isPart)) return parts as KeyParts;
  throw new InvalidInput(`${source}: expected a string, a number or a list of those`);
}

export function hasFields(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype;
}

/** Returns the value that `JSON.stringify` turns into the text. */
export function tagged(value: unknown): unknown {
  if (typeof value === 'string' || typeof value === 'boolean' || value === null) return value;
  if (Object.is(value, -0)) return { $number: '-0' };
  if (typeof value === 'number') return Number.isFinite(value) ? value : { $number: String(value) };
  if (typeof value === 'bigint') return { $bigint: String(value) };
  if (value === undefined) return { $undefined: true };
  if (Array.isArray(value)) return value.map(tagged);
  if (value instanceof Date) return { $date: value.toISOString() };
  if (Buffer.isBuffer(value)) return { $buffer: value.toString('base64') };
  if (types.isUint8Array(value)) return { $bytes: bufferOf(value).toString('base64') };
  const fields: Record<string, unknown> = {};
  for (const name in value) fields[name[0] === '$' ? `$${name}` : name] = tagged(value[name as never]);
  return fields;
}

interface TagReader {
  readonly expected: string;
  /** Returns null for invalid text. */
  read(text: string): unknown;
}

const TAGS: Readonly<Record<string, TagReader>> = {
  $date: { expected: 'a valid time with its zone, such as "2027-01-31T12:00:00Z"', read: dateIn },
  $bigint: {
    expected: 'an integer in quotes, of at most 4096 bits',
    read: (text) => (/^-?\d{1,2000}$/.test(text) ? BigInt(text) : null),
  },
  $buffer: { expected: 'base64', read: bytesIn },
  $bytes: {
    expected: 'base64',
    read(text) {
      const bytes = bytesIn(text);
      return bytes && new Uint8Array(bytes);
    },
  },
  $number: {
    expected: '"NaN", "Infinity", "-Infinity" or "-0"',
    read: (text) => (/^(NaN|-?Infinity|-0)$/.test(text) ? Number(text) : null),
  },
};

/**
 * Converts the result of `JSON.parse`, in place unless a name changes.
 *
 * @param path - Leads to `json`. All calls share it, because a copy for each value would multiply the cost by the depth.
 */
function untagged(json: unknown, source: string, path: (string | number)[]): unknown {
  if (Array.isArray(json)) {
    for (let at = 0; at < json.length; at += 1) untagChild(json, at, source, path);
    return json;
  }
  if (!hasFields(json)) return json;
  const names = Object.keys(json);
  const tag = names.find((name) => name[0] === '$' && name[1] !== '$');
  if (tag === undefined) {
    for (const name of names) untagChild(json, name, source, path);
    if (!names.some((name) => name[0] === '$')) return json;
    return Object.fromEntries(names.map((name) => [name.replace(/^\$/, ''), json[name]]));
  }
  if (names.length === 1 && json.$undefined === true) return undefined;
  const reader = names.length === 1 ? TAGS[tag] : undefined;
  const text = json[tag];
  const value = reader !== undefined && typeof text === 'string' ? reader.read(text) : null;
  if (value !== null) return value;
  throw new InvalidInput(
    `${source}: ${fieldOf('row', [...path, tag])}: ${describeBadTag(tag, text, reader)}`,
  );
}

/** `step` is an own field, so even an assignment to `__proto__` sets no prototype. */
function untagChild(parent: object, step: string | number, source: string, path: (string | number)[]): void {
  const children = parent as Record<string | number, unknown>;
  const child = children[step];
  if (typeof child !== 'object') return;
  path.push(step);
  children[step] = untagged(child, source, path);
  path.pop();
}

const MONGODB_TAGS =
  /^\$(oid|uuid|number(Int|Long|Double|Decimal)|binary|timestamp|regularExpression|code|symbol|dbPointer|minKey|maxKey)$/;
const GUIDE = 'docs/guide/operations.md';

function describeBadTag(tag: string, found: unknown, reader: TagReader | undefined): string {
  if (MONGODB_TAGS.test(tag) || (tag === '$date' && hasFields(found) && '$numberLong' in found))
    return `found MongoDB's Extended JSON. Write an ObjectId as text, and other values in plain JSON. The command in ${GUIDE}#export-from-mongodb converts such a file`;
  if (reader === undefined)
    return `expected one of ${Object.keys(TAGS).join(', ')} alone, or $$ for a name that begins with $`;
  const shown = typeof found === 'object' && found !== null ? 'an object or a list' : JSON.stringify(found);
  return `expected ${reader.expected}, found ${shortened(shown)}${adviceOnTag(tag, found)}`;
}

/** A tag around null is not taken for null, because SQLite also returns null for a date that it cannot parse. */
function adviceOnTag(tag: string, found: unknown): string {
  const recipe = `${GUIDE}#export-from-postgres-or-sqlite`;
  if (tag === '$date' && typeof found === 'number')
    return `. Convert a Unix time in the export, as in ${recipe}`;
  if (found !== null) return '';
  if (tag !== '$date') return `. For a missing value, write null without ${tag}`;
  return `. SQLite's strftime returns null for a time that it cannot read, such as a Unix time, so export as in ${recipe}. Only if the source has no value, write null without $date`;
}

/** Matches the form that an export has, on a day that exists in every year. */
const EXPORTED_DATE =
  /^\d{4}-(?!02-29|02-30)(?:0[1-9]|1[0-2])-(?:0[1-9]|[12]\d|30)T(?:[01]\d|2[0-3]):[0-5]\d:[0-5]\d\.\d{3}Z$/;

/**
 * `Date` alone would read a time without a zone as local, and turn 30 February into a day of March. Postgres prints a zone
 * without its minutes, and microseconds, which are dropped as its driver drops them.
 */
function dateIn(given: string): Date | null {
  if (EXPORTED_DATE.test(given)) return new Date(given);
  const text = given
    .replace(' ', 'T')
    .replace(/(\.\d{3})\d{1,6}/, '$1')
    .replace(/([+-]\d\d)(\d\d)?$/, (_, hours, minutes = '00') => `${hours}:${minutes}`);
  const [, day] =
    /^((?:\d{4}|[+-]\d{6})-\d\d-\d\d)T\d\d:\d\d(?::\d\d(?:\.\d{1,3})?)?(?:Z|[+-]\d\d:\d\d)$/.exec(text) ?? [];
  const date = new Date(text);
  const isDay = day !== undefined && new Date(`${day}T00:00Z`).toJSON()?.startsWith(day);
  return isDay && !Number.isNaN(date.getTime()) ? date : null;
}

/** `Buffer.from` skips what it cannot decode. Postgres and MySQL break base64 into lines. */
function bytesIn(text: string): Buffer | null {
  const bytes = Buffer.from(text, 'base64');
  const encoded = bytes.toString('base64');
  return text.replace(/[\r\n]+/g, '').padEnd(encoded.length, '=') === encoded ? bytes : null;
}
