import { describeOperation } from '../../workload/describe-operation.ts';
import type { Operation } from '../../workload/history.ts';
import { minimalSubset } from './minimal-subset.ts';
import { registerHistory } from './register-history.ts';
import { searchRegister } from './register-search.ts';

/**
 * A minimal set of operations on one key that cannot be linearized. Without any one of them, the rest can be.
 */
export interface Unorderable {
  readonly key: string;
  /** The contradictory operations, in the order in which they were called. */
  readonly operations: readonly Operation[];
  readonly message: string;
}

/**
 * The step limit for each linearizability search while a failing history is being minimized. It can be low:
 * these searches ignore the results of most operations, so each either ends quickly or is not worth
 * finishing.
 */
const SEARCH_STEPS_MAX = 20_000;
/**
 * Limits the number of linearizability searches, and so the time, spent on minimizing a failing history. If
 * the limit is reached, the reported operations still contradict each other, but may not be a minimal set.
 */
const SEARCHES_MAX = 200;

/**
 * Shrinks a non-linearizable history of one key to a minimal contradiction. It finds the shortest
 * non-linearizable prefix, then the shortest suffix of that prefix, and then ignores the results of as many
 * operations as possible. Each step only allows more orders, so the remainder is also a contradiction in the
 * full history. For the same reason, one pass with decreasing chunk sizes finds a set from which no operation
 * can be removed.
 *
 * @param operations - The operations on one key, known not to be linearizable.
 */
export function smallestUnorderable(operations: readonly Operation[]): Unorderable {
  const acknowledged = inOrderOfReturns(operations);
  let low = 0;
  let high = acknowledged.length - 1;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isUnorderable(operations, returnAt(acknowledged, middle), [])) high = middle;
    else low = middle + 1;
  }
  const prefix = acknowledged.slice(0, high + 1);
  // Try small subsets first. The contradiction is almost always among the last few operations, plus the
  // earlier ones that involve the value that the last operation read or expected.
  for (let size = 4; size < prefix.length; size *= 4) {
    const near = nearTheEnd(prefix, { size, aboutLast: 1 });
    const found = smallestWithin(operations, prefix, near);
    if (found) return found;
  }
  return (
    smallestWithin(operations, prefix, prefix) ??
    localUnorderable(operations) ??
    toUnorderable(operations, prefix)
  );
}

/**
 * Looks for a linearizability violation in sliding windows: among operations that returned close together,
 * plus earlier ones that involve the same values. This takes time proportional to the length of the history,
 * so it suits histories that are too hard to decide in full. A null result does not prove that the history is
 * linearizable.
 */
export function localUnorderable(operations: readonly Operation[]): Unorderable | null {
  const acknowledged = inOrderOfReturns(operations);
  for (let end = WINDOW / 2; end < acknowledged.length + WINDOW / 2; end += WINDOW / 2) {
    const prefix = acknowledged.slice(0, end);
    const near = nearTheEnd(prefix, { size: WINDOW, aboutLast: WINDOW });
    const found = smallestWithin(operations, prefix, near);
    if (found) return found;
  }
  return null;
}

const WINDOW = 32;

/**
 * Selects the operations that are most likely to explain a linearizability violation at the end of `prefix`:
 * its last `size` operations, plus the earlier ones that wrote, read or expected a value that one of the last
 * `aboutLast` operations read or expected.
 */
function nearTheEnd(
  prefix: readonly Operation[],
  { size, aboutLast }: { size: number; aboutLast: number },
): Operation[] {
  const values = new Set(prefix.slice(-aboutLast).map(valueNeeded));
  values.delete(null);
  const from = prefix.length - size;
  return prefix.filter((operation, at) => at >= from || mentionsAny(operation, values));
}

/**
 * Returns a minimal set of operations from `within` that cannot be linearized, or null if none is found.
 * `within` is a subset of `prefix`; the results of the other operations in `prefix` are ignored.
 */
function smallestWithin(
  operations: readonly Operation[],
  prefix: readonly Operation[],
  within: readonly Operation[],
): Unorderable | null {
  const untilSequence = returnAt(prefix, prefix.length - 1);
  const kept = new Set(within);
  const relaxed = prefix.filter((operation) => !kept.has(operation));
  if (!isUnorderable(operations, untilSequence, relaxed)) return null;
  let searches = 0;
  const core = minimalSubset(within, (dropped) => {
    searches += 1;
    return searches <= SEARCHES_MAX && isUnorderable(operations, untilSequence, [...relaxed, ...dropped]);
  });
  return toUnorderable(operations, core);
}

function isUnorderable(
  operations: readonly Operation[],
  untilSequence: number,
  relaxed: readonly Operation[],
): boolean {
  const history = registerHistory(operations, { untilSequence, relaxed: new Set(relaxed) });
  return searchRegister(history, SEARCH_STEPS_MAX) === 'not-linearizable';
}

function toUnorderable(operations: readonly Operation[], core: readonly Operation[]): Unorderable {
  const inOrder = [...core].sort((a, b) => a.id - b.id);
  const key = operations[0]?.call.key ?? '';
  return { key, operations: inOrder, message: describeContradiction(key, inOrder, operations) };
}

function inOrderOfReturns(operations: readonly Operation[]): Operation[] {
  const acknowledged = operations.filter(({ outcome }) => outcome?.kind === 'ok');
  return acknowledged.sort((a, b) => returned(a) - returned(b));
}

function returned({ outcome }: Operation): number {
  return outcome?.kind === 'ok' ? outcome.sequence : Number.POSITIVE_INFINITY;
}

function returnAt(operations: readonly Operation[], at: number): number {
  const operation = operations[at];
  return operation ? returned(operation) : 0;
}

const SHOWN_MAX = 8;

function describeContradiction(key: string, core: readonly Operation[], all: readonly Operation[]): string {
  const shown = core.slice(0, SHOWN_MAX).map(describeOperation);
  if (core.length > SHOWN_MAX) shown.push(`and ${core.length - SHOWN_MAX} more`);
  const [only] = shown;
  const claim =
    core.length === 1
      ? `on ${key}, this operation is impossible in any order: ${only}`
      : `on ${key}, these operations cannot be put in one order: ${shown.join('; ')}`;
  const origins = originsOf(core, all);
  return origins.length === 0 ? claim : `${claim} (${origins.join('; ')})`;
}

/**
 * For a failure message, describes where values came from: for each value that the contradictory operations
 * (`core`) read or expected but did not write themselves, names the operations that wrote it.
 */
function originsOf(core: readonly Operation[], all: readonly Operation[]): string[] {
  const origins: string[] = [];
  for (const value of new Set(core.map(valueNeeded))) {
    if (value === null) continue;
    const writers = all.filter(({ call }) => call.kind !== 'read' && call.value === value);
    if (writers.some((writer) => core.includes(writer))) continue;
    if (writers.length === 0) origins.push(`no client wrote ${value}`);
    else origins.push(`${value} came from: ${writers.map(describeOperation).join(' or ')}`);
  }
  return origins;
}

function valueNeeded({ call, outcome }: Operation): number | null {
  if (outcome?.kind !== 'ok') return null;
  if (outcome.result.kind === 'read') return outcome.result.value;
  return call.kind === 'cas' ? call.expected : null;
}

function mentionsAny(operation: Operation, values: ReadonlySet<number | null>): boolean {
  const { call } = operation;
  return (call.kind !== 'read' && values.has(call.value)) || values.has(valueNeeded(operation));
}
