import { types } from 'node:util';
import { hasFields } from '../row-text.ts';
import { shortened } from '../shortened.ts';

/** The names in a row can be data, as in a map from ids to values, so only this many are kept at each depth. */
const FIELDS_MAX = 200;
const DEPTH_MAX = 4;

/** These stand for "no value" in a field of any type. */
const EMPTY_TYPES: readonly string[] = ['null', 'false'];

/** Records the types that each field has in a set of rows. A nested field has a name such as `address.zip` or `tags[]`. */
export class FieldTypes {
  rows = 0;
  /** Whether the rows have more fields, or deeper ones, than are recorded. */
  isPartial = false;
  /** For each field and each of its types, the line of the first such row. */
  readonly #lines = new Map<string, Map<string, number>>();
  readonly #fieldsAtDepth: number[] = [];

  get fields(): string[] {
    return [...this.#lines.keys()];
  }

  add(row: unknown, line = 0): void {
    this.rows += 1;
    this.#addChildren('', row, 0, line);
  }

  typesOf(field: string): string[] {
    const found = [...(this.#lines.get(field)?.keys() ?? [])];
    return [...new Set(found.map((type) => (type === 'false' ? 'boolean' : type)))];
  }

  /** Describes each type that `stored` lacks in a field. A field in which it has no value could have any type. */
  differencesFrom(stored: FieldTypes): { line: number; problem: string }[] {
    return [...this.#lines].flatMap(([field, lines]) => {
      if (![...(stored.#lines.get(field)?.keys() ?? [])].some(isValue)) return [];
      const known = stored.typesOf(field);
      return [...lines]
        .filter(([type]) => isValue(type) && !known.includes(type))
        .map(([type, line]) => ({
          line,
          problem: `${field} has the type ${type}, but ${known.join(' or ')} in the stored rows`,
        }));
    });
  }

  #addChildren(parent: string, value: unknown, depth: number, line: number): void {
    if (hasFields(value))
      for (const name in value)
        this.#addField(
          depth === 0 ? shortened(name) : `${parent}.${shortened(name)}`,
          value[name],
          depth,
          line,
        );
    // A row that is a list has its fields by position.
    else if (Array.isArray(value))
      for (const [at, item] of value.entries())
        this.#addField(depth === 0 ? `[${at}]` : `${parent}[]`, item, depth, line);
  }

  #addField(field: string, value: unknown, depth: number, line: number): void {
    if (value === undefined) return;
    const lines = this.#lines.get(field) ?? this.#newField(field, depth);
    if (lines === null) return;
    const type = typeOf(value);
    if (!lines.has(type)) lines.set(type, line);
    this.#addChildren(field, value, depth + 1, line);
  }

  #newField(field: string, depth: number): Map<string, number> | null {
    const count = this.#fieldsAtDepth[depth] ?? 0;
    if (count === FIELDS_MAX || depth === DEPTH_MAX) {
      this.isPartial = true;
      return null;
    }
    this.#fieldsAtDepth[depth] = count + 1;
    const lines = new Map<string, number>();
    this.#lines.set(field, lines);
    return lines;
  }
}

const isValue = (type: string): boolean => !EMPTY_TYPES.includes(type);

function typeOf(value: unknown): string {
  if (value === null || value === false) return String(value);
  if (typeof value !== 'object') return typeof value;
  if (value instanceof Date) return 'date';
  if (types.isUint8Array(value)) return 'bytes';
  return Array.isArray(value) ? 'list' : 'object';
}
