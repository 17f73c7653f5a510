/** A naive second implementation of the key-value store. It shares no code with the real one. */

import { isDeepStrictEqual } from 'node:util';
import type { KeySelector } from '../../../../../src/coordination/arguments.ts';
import type {
  Comparison,
  Operation,
  OperationResult,
  Transaction,
} from '../../../../../src/coordination/transactions.ts';
import type { Entry } from '../../../../../src/coordination/values.ts';

export type Entries = readonly Entry<unknown>[];

/** The state that a transaction depends on. Leases are given by their ids. */
export interface ModelState {
  readonly entries: Entries;
  readonly leases: ReadonlyMap<unknown, unknown>;
  readonly heldTokens: readonly number[];
}

export interface Prediction {
  readonly entries: Entries;
  readonly succeeded: boolean;
  readonly results: readonly OperationResult<unknown>[];
}

const STEPS_MAX = 128;
const KEY_BYTES_MAX = 1024;

export const byteOrder = (a: string, b: string): number => Buffer.compare(Buffer.from(a), Buffer.from(b));

export function select(entries: Entries, keys: string | KeySelector): Entries {
  return entries.filter(({ key }) => isSelected(key, keys)).sort((a, b) => byteOrder(a.key, b.key));
}

/** Returns the effect of a transaction whose writes get this revision, or the reason for its refusal. */
export function predict(
  state: ModelState,
  transaction: Transaction<unknown>,
  revision: number,
): Prediction | string {
  const { compare = [], success = [], failure = [] } = transaction;
  const refusal = refusalOf(success) ?? refusalOf(failure);
  if (refusal !== null) return refusal;
  const succeeded = compare.every((comparison) => holds(state, comparison));
  const results: OperationResult<unknown>[] = [];
  let { entries } = state;
  for (const operation of succeeded ? success : failure) {
    if ('put' in operation && operation.lease && !state.leases.has(operation.lease)) return 'lease-not-found';
    const [after, result] = run(entries, operation, revision);
    entries = after;
    results.push(result);
  }
  return { entries, succeeded, results };
}

function isSelected(key: string, keys: string | KeySelector): boolean {
  if (typeof keys === 'string') return key === keys;
  const { key: only = key, prefix = '', from = '', to } = keys;
  return (
    key === only &&
    key.startsWith(prefix) &&
    byteOrder(key, from) >= 0 &&
    (to === undefined || byteOrder(key, to) < 0)
  );
}

function refusalOf(branch: readonly Operation<unknown>[]): string | null {
  const puts = branch.flatMap((one) => ('put' in one ? one.put : []));
  if (branch.length > STEPS_MAX) return 'transaction-too-large';
  if (puts.some((key) => Buffer.byteLength(key) > KEY_BYTES_MAX)) return 'key-too-large';
  const isDeleted = (key: string): boolean =>
    branch.some((one) => 'delete' in one && isSelected(key, one.delete));
  return new Set(puts).size < puts.length || puts.some(isDeleted) ? 'duplicate-key' : null;
}

function run(
  entries: Entries,
  operation: Operation<unknown>,
  revision: number,
): [Entries, OperationResult<unknown>] {
  if ('get' in operation) {
    const found = select(entries, operation.get);
    return [entries, { count: found.length, entries: found.slice(0, operation.limit) }];
  }
  const replaced = select(entries, 'put' in operation ? operation.put : operation.delete);
  const kept = entries.filter((entry) => !replaced.includes(entry));
  const previous = operation.previous ? replaced : [];
  if ('delete' in operation) return [kept, { count: replaced.length, entries: previous }];
  const { createRevision = revision, version = 0 } = replaced[0] ?? {};
  const { put: key, value } = operation;
  const lease = (operation.lease ?? null) as number | null;
  const entry = { key, value, createRevision, modRevision: revision, version: version + 1, lease };
  return [[...kept, entry], { count: 1, entries: previous }];
}

function holds({ entries, heldTokens }: ModelState, comparison: Comparison<unknown>): boolean {
  if ('lock' in comparison) return heldTokens.includes(comparison.lock.token);
  const { key, operator = '=', ...rest } = comparison;
  const [field, operand] = Object.entries(rest)[0] as [keyof Entry<unknown>, unknown];
  const [entry] = select(entries, key);
  if (entry === undefined && field === 'value') return false;
  const order = orderOf(field === 'value' ? entry?.value : (entry?.[field] ?? 0), operand);
  return { '=': order === 0, '!=': order !== 0, '<': order < 0, '>': order > 0 }[operator];
}

function orderOf(a: unknown, b: unknown): number {
  if (typeof a === 'number' && typeof b === 'number') return a - b;
  if (typeof a === 'string' && typeof b === 'string') return byteOrder(a, b);
  return isDeepStrictEqual(a, b) ? 0 : Number.NaN;
}
