import { type Statements, statementsIn } from '../commands/commands.ts';

const STATEMENTS_MAX = 2000;
export const SMALL_SQL_LENGTH_MAX = 10_000;
/** Each instruction can copy a parameter, so the product of their numbers bounds a row and a result. */
const COPIED_BYTES_MAX = 16 * 1024 * 1024;

/** The weights of statements under one schema. See `weightOf`. */
export class SmallWrites {
  readonly #weights = new Map<string, number | null>();

  get(sql: string): number | null | undefined {
    return this.#weights.get(sql);
  }

  set(sql: string, weight: number | null): void {
    if (this.#weights.size >= STATEMENTS_MAX) this.clear();
    this.#weights.set(sql, weight);
  }

  clear(): void {
    this.#weights.clear();
  }
}

/** Whether a command of this encoded size has only small statements. */
export function isSmall(
  sql: Statements,
  bytes: number,
  weigh: (sql: string) => number | null | undefined,
): boolean {
  return (
    sql.kind !== 'migrate' &&
    statementsIn(sql).every(
      ([text, values]) => values !== null && isLight(weigh(text) ?? Number.POSITIVE_INFINITY, bytes),
    )
  );
}

/** Whether a statement with this many instructions can be small in a command of this encoded size. */
export function isLight(weight: number, bytes: number): boolean {
  return weight * bytes <= COPIED_BYTES_MAX;
}

/** Whether a small statement may return a stored value, which can have any size. It then needs a trial all the same. */
export function returnsStoredValues(sql: string): boolean {
  return /\breturning\b/i.test(sql) && /\b(update|delete)\b/i.test(sql);
}
