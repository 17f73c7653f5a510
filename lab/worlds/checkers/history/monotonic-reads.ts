import type { Index } from '../../../../src/raft/log/entry.ts';
import { describeOperation } from '../../workload/describe-operation.ts';
import type { History, Operation } from '../../workload/history.ts';
import type { Checker, Violation } from '../checker.ts';

/** A write or a successful compare-and-set, with the log index at which it took effect. */
interface Write {
  readonly index: Index;
  readonly operation: Operation;
}

/**
 * Checks that a client's `local` reads never go backwards. A client has seen the log up to the index of each
 * command that it was answered for, and of each write whose value it read. A later read must not return a
 * value that had been overwritten by that index, whichever keys the earlier operations used.
 *
 * Does not check: reads of a value whose write was never acknowledged, because its index is unknown.
 */
export class MonotonicReads implements Checker {
  readonly name = 'monotonic-reads';
  readonly property =
    "A client's local read reflects everything that its earlier operations wrote or saw (dissertation 6.4.1).";
  readonly watches = [] as const;
  readonly #history: Pick<History, 'operations'>;

  constructor(history: Pick<History, 'operations'>) {
    this.#history = history;
  }

  get hasExamined(): boolean {
    return this.#history.operations.some(
      ({ call, outcome }) => outcome?.kind === 'ok' && call.kind === 'read' && call.isLocal,
    );
  }

  finish(): Violation | null {
    const { operations } = this.#history;
    const { indexOfValue, nextWrite } = indexWrites(operations);
    // Each client runs one operation at a time, so call order is also the order of its results.
    const latestSeen = new Map<number, { readonly index: Index; readonly by: Operation }>();
    for (const operation of operations) {
      const { client, call, outcome } = operation;
      if (outcome?.kind !== 'ok') continue;
      const { result } = outcome;
      const index =
        result.kind !== 'read' ? result.index : result.value === null ? 0 : indexOfValue.get(result.value);
      if (index === undefined) continue;
      const seen = latestSeen.get(client);
      const missed = call.kind === 'read' && call.isLocal ? nextWrite.get(`${call.key} ${index}`) : undefined;
      if (seen !== undefined && missed !== undefined && missed.index <= seen.index) {
        const message =
          `${describeOperation(operation)}, which misses entry ${missed.index}, where ${describeOperation(missed.operation)}; ` +
          `but it had seen entry ${seen.index} when ${describeOperation(seen.by)}`;
        return { checker: this.name, message, atMs: outcome.atMs };
      }
      if (index > (seen?.index ?? 0)) latestSeen.set(client, { index, by: operation });
    }
    return null;
  }
}

/**
 * Indexes the acknowledged writes. `nextWrite` maps a key and the index of one of its writes (0 for the empty
 * state) to the following write of that key.
 */
function indexWrites(operations: readonly Operation[]): {
  indexOfValue: Map<number, Index>;
  nextWrite: Map<string, Write>;
} {
  const indexOfValue = new Map<number, Index>();
  const writes: Write[] = [];
  for (const operation of operations) {
    const { call, outcome } = operation;
    if (call.kind === 'read' || outcome?.kind !== 'ok') continue;
    const { result } = outcome;
    if (result.kind === 'read' || result.index === undefined || (result.kind === 'cas' && !result.swapped))
      continue;
    indexOfValue.set(call.value, result.index);
    writes.push({ index: result.index, operation });
  }
  const nextWrite = new Map<string, Write>();
  const latest = new Map<string, Index>();
  for (const write of writes.sort((a, b) => a.index - b.index)) {
    const { key } = write.operation.call;
    nextWrite.set(`${key} ${latest.get(key) ?? 0}`, write);
    latest.set(key, write.index);
  }
  return { indexOfValue, nextWrite };
}
