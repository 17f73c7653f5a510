import type { KvCall, KvResult, Operation } from '../../../../lab/worlds/workload/history.ts';
import { parseOperation } from '../operations.ts';

/** An operation without timing. A null result means that it never returns. */
export interface UntimedOperation {
  readonly call: KvCall;
  readonly result: KvResult | null;
}

/** The call or the return of the operation at position `at`. */
interface HistoryEvent {
  readonly at: number;
  readonly isReturn: boolean;
}

/** Parses an operation in the syntax of `parseHistory`. A trailing `?` means that it never returns. */
export function part(text: string): UntimedOperation {
  const { call, result } = parseOperation({ what: text.replace(/\?$/, ''), key: 'k' });
  return { call, result: text.endsWith('?') ? null : result };
}

/** Yields every combination of `count` elements from `all`, with repetition and regardless of order. */
export function* choices<T>(all: readonly T[], count: number): Generator<T[]> {
  if (count === 0) {
    yield [];
    return;
  }
  for (const [at, first] of all.entries()) {
    for (const rest of choices(all.slice(at), count - 1)) yield [first, ...rest];
  }
}

/**
 * Yields each distinct way in which the operations can overlap in time. The order of two calls matters only
 * if a return lies between them, and vice versa. Consecutive calls are therefore generated only in the order
 * of `parts`, and so are consecutive returns.
 */
export function* everyHistory(parts: readonly UntimedOperation[]): Generator<Operation[]> {
  const events: HistoryEvent[] = [];
  const phase: ('uncalled' | 'running' | 'ended')[] = parts.map(() => 'uncalled');
  function* extend(): Generator<Operation[]> {
    const last = events.at(-1);
    if (phase.every((one) => one === 'ended')) {
      // Skip histories that end with a call, because a call after all returns cannot affect the result.
      if (last?.isReturn) yield timed(parts, events);
      return;
    }
    for (const [at, before] of phase.entries()) {
      const isReturn = before === 'running';
      if (before === 'ended' || (last?.isReturn === isReturn && last.at > at)) continue;
      // Identical operations are interchangeable, so always call the first one first.
      if (!isReturn && at > 0 && parts[at] === parts[at - 1] && phase[at - 1] === 'uncalled') continue;
      events.push({ at, isReturn });
      phase[at] = isReturn || parts[at]?.result === null ? 'ended' : 'running';
      yield* extend();
      phase[at] = before;
      events.pop();
    }
  }
  yield* extend();
}

function timed(parts: readonly UntimedOperation[], events: readonly HistoryEvent[]): Operation[] {
  const operations: Operation[] = [];
  const ofPart = new Map<number, Operation>();
  for (const [sequence, { at }] of events.entries()) {
    const called = ofPart.get(at);
    const { call, result } = parts[at] ?? {};
    if (called && result) called.outcome = { kind: 'ok', result, atMs: sequence, sequence };
    else if (call) {
      const id = operations.length;
      const common = { calledAtMs: sequence, calledSequence: sequence };
      const operation: Operation = { id, client: at, call, ...common, outcome: null };
      operations.push(operation);
      ofPart.set(at, operation);
    }
  }
  return operations;
}
