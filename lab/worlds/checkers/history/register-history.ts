import type { Operation } from '../../workload/history.ts';

/**
 * A value of the register (the single key whose history is checked for linearizability), encoded as a small
 * integer. `ABSENT` (0) represents null, and `JUNK` represents every value that no operation reads or
 * expects.
 */
export type Value = number;
export const ABSENT: Value = 0;
export const JUNK: Value = -1;
/**
 * A placeholder in the description of a client operation: as its required value, it means that any register
 * value will do (a write); as its new value, that the register is left unchanged (a read, for example).
 */
export const NONE: Value = -2;

/**
 * An acknowledged operation, which took effect exactly once between its call and its return.
 *
 * | kind    | operation                         | requires             | sets  |
 * |---------|-----------------------------------|----------------------|-------|
 * | read    | read                              | the value read       |       |
 * | write   | write                             |                      | value |
 * | swap    | compare-and-set that swapped      | the expected value   | value |
 * | refused | compare-and-set that did not swap | anything but `needs` |       |
 */
export interface CertainOperation {
  readonly source: Operation;
  readonly kind: 'read' | 'write' | 'swap' | 'refused';
  readonly needs: Value;
  readonly sets: Value;
  readonly called: number;
  readonly returned: number;
  /**
   * True for a write whose value no operation reads or expects, and that the linearizability search may
   * therefore order immediately before another write, which hides it.
   */
  hideable: boolean;
}

/**
 * A group (class) of writes or compare-and-sets whose outcomes are unknown and that are interchangeable,
 * because they expect the same value and set the same value. Each one may take effect at any time after its
 * call, or never.
 */
export interface PossibleOperations {
  /** The value that the compare-and-sets expect, or `NONE` for writes. */
  readonly needs: Value;
  readonly sets: Value;
  /**
   * When each of these interchangeable unknown-outcome operations was called, in ascending order. Times are
   * sequence numbers of events in the client history.
   */
  readonly calls: number[];
}

/** The operations on one register, preprocessed for the linearizability search. */
export interface RegisterHistory {
  /** The acknowledged operations, in the order in which they returned. */
  readonly certain: readonly CertainOperation[];
  readonly possible: readonly PossibleOperations[];
  /**
   * For each acknowledged operation X in `certain`, the positions in `certain` of the operations that were in
   * flight when X returned, including X.
   */
  readonly open: readonly (readonly number[])[];
  /**
   * The register values that are set only once in the whole history, by an operation or as the initial value.
   * Once overwritten, such a value can never be read again.
   */
  readonly setOnce: ReadonlySet<Value>;
  /**
   * For each register value, the positions in `certain` of the acknowledged reads that returned it and
   * successful compare-and-sets that expected it, in the order in which they returned.
   */
  readonly users: ReadonlyMap<Value, readonly number[]>;
  /**
   * For each register value, the position in `certain` of the last acknowledged operation whose result can
   * depend on whether the register holds that value. A value on which no result depends has no entry.
   */
  readonly lastUse: ReadonlyMap<Value, number>;
}

/**
 * Selects the part of a client history on which to run the linearizability check. It is used to shrink a
 * failing history to the few operations that contradict each other.
 */
export interface Selection {
  /**
   * Limits the history to the events up to this sequence number. Operations that return later count as still
   * running.
   */
  readonly untilSequence: number;
  /**
   * The operations whose results the linearizability search ignores. Such a read imposes no constraint. Such
   * a write or compare-and-set may have set its value unconditionally at any time after its call, or never.
   */
  readonly relaxed: ReadonlySet<Operation>;
}

export const fullHistory: Selection = { untilSequence: Number.POSITIVE_INFINITY, relaxed: new Set() };

/**
 * Prepares the operations on a single key for the linearizability search. Failed operations are dropped
 * because they had no effect, and reads with unknown outcomes because they impose no constraint.
 */
export function registerHistory(
  operations: readonly Operation[],
  selection: Selection = fullHistory,
): RegisterHistory {
  const known: Operation[] = [];
  const unknown: Operation[] = [];
  for (const operation of operations) {
    const { outcome, calledSequence } = operation;
    if (calledSequence > selection.untilSequence || outcome?.kind === 'failed') continue;
    const returned = outcome?.kind === 'ok' && outcome.sequence <= selection.untilSequence;
    if (returned && !selection.relaxed.has(operation)) known.push(operation);
    else if (operation.call.kind !== 'read') unknown.push(operation);
  }
  const conditional = unknown.filter((operation) => !selection.relaxed.has(operation));
  const observed = observedValues(known, conditional);
  const values = new Map<number | null, Value>([[null, ABSENT]]);
  const intern = (value: number | null): Value => {
    if (value !== null && !observed.has(value)) return JUNK;
    const existing = values.get(value);
    if (existing !== undefined) return existing;
    values.set(value, values.size);
    return values.size - 1;
  };
  const certain = known
    .map((operation) => certainOperation(operation, intern))
    .sort((a, b) => a.returned - b.returned);
  const possible = possibleOperations(unknown, selection.relaxed, intern);
  markHideable(certain, possible);
  return {
    certain,
    possible,
    open: openOperations(certain),
    setOnce: valuesSetOnce(certain, possible),
    users: usersOf(certain),
    lastUse: lastUses(certain, possible),
  };
}

function observedValues(known: readonly Operation[], unknown: readonly Operation[]): Set<number> {
  const observed = new Set<number>();
  const addValue = (value: number | null): void => {
    if (value !== null) observed.add(value);
  };
  for (const { call, outcome } of known) {
    if (outcome?.kind === 'ok' && outcome.result.kind === 'read') addValue(outcome.result.value);
    if (call.kind === 'cas') addValue(call.expected);
  }
  for (const { call } of unknown) if (call.kind === 'cas') addValue(call.expected);
  return observed;
}

function certainOperation(source: Operation, intern: (value: number | null) => Value): CertainOperation {
  const { call, outcome, calledSequence: called } = source;
  if (outcome?.kind !== 'ok') throw new Error(`operation ${source.id} was not acknowledged`);
  const { result, sequence: returned } = outcome;
  const certainOf = (kind: CertainOperation['kind'], needs: Value, sets: Value): CertainOperation => ({
    source,
    kind,
    needs,
    sets,
    called,
    returned,
    hideable: false,
  });
  if (call.kind === 'read' && result.kind === 'read') return certainOf('read', intern(result.value), NONE);
  if (call.kind === 'write') return certainOf('write', NONE, intern(call.value));
  if (call.kind === 'cas' && result.kind === 'cas') {
    const needs = intern(call.expected);
    return result.swapped ? certainOf('swap', needs, intern(call.value)) : certainOf('refused', needs, NONE);
  }
  throw new Error(`operation ${source.id} is a ${call.kind}, but its result is that of a ${result.kind}`);
}

function possibleOperations(
  unknown: readonly Operation[],
  relaxed: ReadonlySet<Operation>,
  intern: (value: number | null) => Value,
): PossibleOperations[] {
  const classes = new Map<string, PossibleOperations>();
  for (const operation of unknown) {
    const { call, calledSequence } = operation;
    if (call.kind === 'read') continue;
    const needs = call.kind === 'cas' && !relaxed.has(operation) ? intern(call.expected) : NONE;
    const sets = intern(call.value);
    if (needs === sets) continue;
    const key = `${needs} ${sets}`;
    const existingClass = classes.get(key);
    if (existingClass) existingClass.calls.push(calledSequence);
    else classes.set(key, { needs, sets, calls: [calledSequence] });
  }
  for (const { calls } of classes.values()) calls.sort((a, b) => a - b);
  return [...classes.values()];
}

/**
 * Marks as `hideable` the writes that the linearizability search may simply order immediately before another
 * write, instead of trying every position. This loses no valid order for a write whose value no operation
 * reads or expects. Moving the write leaves the previous value in place until the next change, and that
 * change cannot be a successful compare-and-set, because none expects the written value.
 *
 * There is one exception: with the previous value in place, a compare-and-set that did not swap might have
 * had to swap. A write is therefore not hideable if it is in flight at any time between the first write of a
 * value and the return of an unsuccessful compare-and-set that expects that value.
 */
function markHideable(certain: readonly CertainOperation[], possible: readonly PossibleOperations[]): void {
  const firstSet = new Map<Value, number>([[ABSENT, Number.NEGATIVE_INFINITY]]);
  const recordSet = (value: Value, called: number): void => {
    firstSet.set(value, Math.min(called, firstSet.get(value) ?? Number.POSITIVE_INFINITY));
  };
  for (const { sets, called } of certain) recordSet(sets, called);
  for (const { sets, calls } of possible) recordSet(sets, calls[0] ?? Number.POSITIVE_INFINITY);

  const risks = certain
    .filter(({ kind, needs }) => kind === 'refused' && firstSet.has(needs))
    .map(({ needs, returned }) => ({ from: firstSet.get(needs) ?? 0, to: returned }))
    .sort((a, b) => a.from - b.from);
  const merged: { from: number; to: number }[] = [];
  for (const risk of risks) {
    const last = merged.at(-1);
    if (last && risk.from <= last.to) last.to = Math.max(last.to, risk.to);
    else merged.push(risk);
  }
  const writes = certain.filter(({ kind, sets }) => kind === 'write' && sets === JUNK);
  writes.sort((a, b) => a.called - b.called);
  let at = 0;
  for (const write of writes) {
    while ((merged[at]?.to ?? Number.POSITIVE_INFINITY) < write.called) at += 1;
    const risk = merged[at];
    write.hideable = risk === undefined || risk.from > write.returned;
  }
}

function openOperations(certain: readonly CertainOperation[]): number[][] {
  const open: number[][] = certain.map(() => []);
  certain.forEach(({ called }, position) => {
    // To list the operations in flight at each return, use the fact that `certain` is sorted by return
    // time: walk backwards from this operation, and add it to the list of every return that came after its
    // call.
    for (let at = position; at >= 0 && (certain[at]?.returned ?? 0) > called; at -= 1) {
      open[at]?.push(position);
    }
  });
  return open;
}

function valuesSetOnce(
  certain: readonly CertainOperation[],
  possible: readonly PossibleOperations[],
): Set<Value> {
  const times = new Map<Value, number>([[ABSENT, 1]]);
  const add = (value: Value, count: number): void => {
    times.set(value, (times.get(value) ?? 0) + count);
  };
  for (const { sets } of certain) add(sets, 1);
  for (const { sets, calls } of possible) add(sets, calls.length);
  const once = new Set<Value>();
  for (const [value, count] of times) if (count === 1) once.add(value);
  return once;
}

function usersOf(certain: readonly CertainOperation[]): Map<Value, number[]> {
  const users = new Map<Value, number[]>();
  certain.forEach(({ kind, needs }, position) => {
    if (kind !== 'read' && kind !== 'swap') return;
    const existing = users.get(needs);
    if (existing) existing.push(position);
    else users.set(needs, [position]);
  });
  return users;
}

/**
 * Computes, for each register value, the position of the last acknowledged operation whose result can depend
 * on that value. A compare-and-set with an unknown outcome can turn its expected value into its new value, so
 * the expected value stays relevant for as long as the new value does.
 */
function lastUses(
  certain: readonly CertainOperation[],
  possible: readonly PossibleOperations[],
): Map<Value, number> {
  const lastUse = new Map<Value, number>();
  certain.forEach(({ needs }, position) => {
    if (needs !== NONE) lastUse.set(needs, position);
  });
  const swaps = possible.filter(({ needs }) => needs !== NONE);
  for (let changed = true; changed;) {
    changed = false;
    for (const { needs, sets } of swaps) {
      const passedOn = lastUse.get(sets) ?? -1;
      if (passedOn <= (lastUse.get(needs) ?? -1)) continue;
      lastUse.set(needs, passedOn);
      changed = true;
    }
  }
  return lastUse;
}
