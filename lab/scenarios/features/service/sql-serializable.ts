import type { Checker } from '../../../worlds/checkers/checker.ts';
import { BALANCES } from './schema.ts';

export interface BankCall {
  readonly name: string;
  readonly kind: 'execute' | 'batch' | 'transaction' | 'rollback' | 'query' | 'local query' | 'vacuum';
  /** The true date at which the call began. */
  readonly beganMs: number;
  /** The highest position that had been acknowledged or read when the call began: for a local query, by its own client. */
  readonly floor: number;
  /** `ok`, `unknown`, or the error of a call that has certainly written nothing. */
  outcome: string;
  /** The true date at which the call succeeded. */
  endedMs?: number;
  /** The number of transfers and the balances, as the call saw them before its own writes. */
  seen?: number[];
  /** The position, time and token that its insert returned. */
  returned?: unknown[];
  /** A lack of isolation that the transaction itself has noticed. */
  anomaly?: string;
}

export interface Transfer {
  readonly source: number;
  readonly target: number;
  readonly amount: number;
}

interface Row extends Transfer {
  readonly name: string;
  readonly position: number;
  readonly time: number;
  readonly token: string;
}

export interface FinalState {
  readonly transfers: readonly Row[];
  /** As `BankCall.seen`. */
  readonly state: readonly number[];
  /** The names in the full-text index. */
  readonly found: readonly string[];
  readonly atMs: number;
}

export const moved = (balances: readonly number[], { source, target, amount }: Transfer): number[] =>
  balances.map((balance, id) => balance + amount * (Number(id === target) - Number(id === source)));

/**
 * Every transfer adds a row to a table, whose order is therefore the serial order that the database claims. This checker
 * replays the table, and compares all that callers have seen.
 *
 * Does not check: the times of the rows, if a fault has changed a clock.
 */
export class SqlSerializable implements Checker {
  readonly name = 'sql-serializable';
  readonly property =
    'SQL calls are strictly serializable, and each takes effect as often as its outcome says (docs/guide/sql.md).';
  readonly watches = [] as const;
  hasExamined = false;
  readonly #hasTrueDates: boolean;

  constructor(hasTrueDates: boolean) {
    this.#hasTrueDates = hasTrueDates;
  }

  check(calls: readonly BankCall[], { transfers, state, found, atMs }: FinalState): string | null {
    this.hasExamined = calls.length > 0;
    const balances = [BALANCES];
    for (const transfer of transfers) balances.push(moved(balances.at(-1) ?? [], transfer));
    const existed = ([length = 0, ...seen]: readonly number[]): boolean =>
      String(seen) === String(balances[length]);
    for (const call of calls) {
      const rows = transfers.filter(({ name }) => name === call.name);
      const problem =
        call.anomaly ??
        checkCount(call, rows.length) ??
        checkRead(call, existed) ??
        this.#checkRow(call, rows[0], atMs);
      if (problem !== null) return `the ${call.kind} ${call.name} ${problem}`;
    }
    if (!existed(state)) return 'the final balances are not the result of the transfers';
    if (new Set(transfers.map(({ token }) => token)).size < transfers.length)
      return 'two transfers got the same random value';
    return String(found) === String(transfers.map(({ name }) => name))
      ? null
      : 'the full-text index differs from its table';
  }

  #checkRow(
    { floor, seen, returned, beganMs, endedMs }: BankCall,
    row: Row | undefined,
    nowMs: number,
  ): string | null {
    if (row === undefined) return null;
    const { position, time, token } = row;
    if (position <= floor)
      return `got position ${position}, although position ${floor} was acknowledged before it began`;
    if (seen !== undefined && seen[0] !== position - 1)
      return `read at position ${seen[0]}, but wrote at position ${position}`;
    if (returned !== undefined && String(returned) !== String([position, time, token]))
      return 'returned other values than it stored';
    const isTimely = time >= beganMs - 2 && time <= (endedMs ?? nowMs) + 1;
    return isTimely || !this.#hasTrueDates ? null : 'stored a time from outside the call';
  }
}

function checkCount({ kind, outcome }: BankCall, count: number): string | null {
  const writes = kind === 'execute' || kind === 'batch' || kind === 'transaction';
  const allowed = writes && outcome === 'unknown' ? [0, 1] : [writes && outcome === 'ok' ? 1 : 0];
  return allowed.includes(count) ? null : `took effect ${count} times, but its outcome was ${outcome}`;
}

function checkRead({ seen, floor }: BankCall, existed: (state: readonly number[]) => boolean): string | null {
  if (seen === undefined) return null;
  if (!existed(seen)) return 'read balances that never existed';
  return (seen[0] as number) < floor
    ? `missed position ${floor}, which was acknowledged or read before it began`
    : null;
}
