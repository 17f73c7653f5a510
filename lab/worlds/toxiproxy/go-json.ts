/**
 * Decodes and encodes JSON as Go's `encoding/json` does in the real Toxiproxy. It is more lenient than
 * `JSON.parse`.
 */

/** Thrown when a request body is invalid. */
export class BadBody extends Error {}

/** The Go type of each field of an object, by field name. */
export type FieldTypes = Readonly<Record<string, FieldType>>;
type FieldType = keyof FieldValues;
type FieldValues = { string: string; bool: boolean; int: number; float: number; any: unknown };

/** The decoded values of the fields that are present. */
export type Fields<Types extends FieldTypes> = { readonly [Name in keyof Types]?: FieldValues[Types[Name]] };

/**
 * A JSON number that was not written as an integer literal, such as `1.5` or `1e2`. It is kept distinct from
 * other numbers because the real Toxiproxy, written in Go, refuses it for an integer field.
 */
class Fraction {
  readonly value: number;
  constructor(value: number) {
    this.value = value;
  }
}

/**
 * Decodes the first JSON value in `body`, and ignores whatever follows it.
 *
 * @throws BadBody
 */
export function decode(body: string): unknown {
  const text = body.trimStart();
  if (text === '') throw new BadBody('EOF');
  const first = firstValue(text);
  try {
    return JSON.parse(first, (_key, value: unknown, context?: { readonly source?: string }) =>
      typeof value === 'number' && /[.eE]/.test(context?.source ?? '') ? new Fraction(value) : value,
    );
  } catch {
    throw new BadBody(`invalid character ${JSON.stringify(text[0]).replaceAll('"', "'")} in the value`);
  }
}

/**
 * Returns the text of the first JSON value: up to its matching bracket, or the first token if it is a scalar.
 */
function firstValue(text: string): string {
  if (!/^[[{]/.test(text)) return /^("(\\.|[^"\\])*"|[^\s,\]}]+)/.exec(text)?.[0] ?? text;
  let depth = 0;
  for (const { 0: token, index } of text.matchAll(/"(?:\\.|[^"\\])*"|[[\]{}]|"/g)) {
    if (token === '"') break;
    if (token === '{' || token === '[') depth += 1;
    else if (token === '}' || token === ']') depth -= 1;
    if (depth === 0) return text.slice(0, index + token.length);
  }
  throw new BadBody('unexpected EOF');
}

/**
 * Reads the fields of an object, matching names case-insensitively. Unknown fields are ignored, and null
 * counts as absent.
 *
 * @throws BadBody if a field has the wrong type.
 */
export function fieldsOf<Types extends FieldTypes>(value: unknown, types: Types): Fields<Types> {
  if (value === null || value === undefined) return {};
  if (typeof value !== 'object' || Array.isArray(value) || value instanceof Fraction)
    throw new BadBody(`json: cannot unmarshal ${nameOf(value)} into an object`);
  const fields: Record<string, unknown> = {};
  for (const [key, given] of Object.entries(value)) {
    const name = Object.keys(types).find((known) => known.toLowerCase() === key.toLowerCase());
    const type = name === undefined ? undefined : types[name];
    if (name === undefined || type === undefined || given === null) continue;
    const parsed = readAs(type, given);
    if (parsed === undefined) {
      throw new BadBody(`json: cannot unmarshal ${nameOf(given)} into field ${name} of type ${type}`);
    }
    fields[name] = parsed;
  }
  return fields as Fields<Types>;
}

function readAs(type: FieldType, given: unknown): unknown {
  switch (type) {
    case 'string':
      return typeof given === 'string' ? given : undefined;
    case 'bool':
      return typeof given === 'boolean' ? given : undefined;
    case 'int':
      return typeof given === 'number' ? given : undefined;
    case 'float':
      return given instanceof Fraction ? given.value : typeof given === 'number' ? given : undefined;
    case 'any':
      return given;
  }
}

function nameOf(value: unknown): string {
  if (Array.isArray(value)) return 'array';
  if (value instanceof Fraction) return `number ${value.value}`;
  return typeof value === 'boolean' ? 'bool' : typeof value;
}

/** Encodes JSON as the real Toxiproxy does, with HTML-sensitive characters escaped. */
export function encode(value: unknown): string {
  return JSON.stringify(value).replace(
    /[<>&\u2028\u2029]/g,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}
