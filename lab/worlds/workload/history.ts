import type { NodeId } from '../../../src/raft/identity.ts';
import type { Index } from '../../../src/raft/log/entry.ts';

/**
 * One client operation. Calls and returns are ordered by their sequence numbers, which come from one counter,
 * so that two events in the same millisecond are still ordered.
 */
export interface Operation {
  /** The position of the operation in call order, starting at 0. */
  readonly id: number;
  readonly client: number;
  readonly call: KvCall;
  readonly calledAtMs: number;
  readonly calledSequence: number;
  /** Marks a call of `workload.patient`, which waits on one member even while the others could serve it. */
  readonly isPatient?: true;
  /** The replica that got the latest attempt, if the call has reached one and the workload knows which. */
  replica?: NodeId | undefined;
  /** The message of the error, if a client with its own retries has returned one. It says why those failed. */
  errorMessage?: string;
  /**
   * How the client operation ended, or null while it is running. An operation with an unknown outcome may
   * take effect at any time after its call.
   */
  outcome: OperationOutcome | null;
}

export type KvCall =
  /** `isLocal` marks a read with `local` consistency, whose result may be stale. */
  | { readonly kind: 'read'; readonly key: string; readonly isLocal?: true }
  | { readonly kind: 'write'; readonly key: string; readonly value: number }
  /**
   * Compare-and-set: sets `value` if the current value is `expected`, where null means that the key is
   * absent.
   */
  | { readonly kind: 'cas'; readonly key: string; readonly expected: number | null; readonly value: number };

export type KvResult =
  | { readonly kind: 'read'; readonly value: number | null }
  | ({ readonly kind: 'write' } & AppliedAt)
  | ({ readonly kind: 'cas'; readonly swapped: boolean } & AppliedAt);

interface AppliedAt {
  /**
   * The index of the log entry in which the client's command took effect. It reveals whether a retried
   * command was applied a second time.
   */
  readonly index?: Index;
}

export type OperationOutcome =
  | { readonly kind: 'ok'; readonly result: KvResult; readonly atMs: number; readonly sequence: number }
  /** The operation definitely had no effect. */
  | { readonly kind: 'failed'; readonly error: string; readonly atMs: number; readonly sequence: number }
  | { readonly kind: 'unknown'; readonly error: string; readonly atMs: number; readonly sequence: number };

/**
 * The number of client operations by outcome. `running` operations have not ended, so their outcome should be
 * treated as unknown.
 */
export interface OperationCounts {
  readonly attempted: number;
  readonly acknowledged: number;
  readonly failed: number;
  readonly unknown: number;
  readonly running: number;
}

/**
 * Records calls and returns in the order they happened. Outcomes are final: an operation that a client
 * abandoned as unknown stays unknown even if its response arrives later, because the client has already acted
 * on not knowing.
 */
export class History {
  readonly #operations: Operation[] = [];
  #sequence = 0;
  readonly #ended = { ok: 0, failed: 0, unknown: 0 };

  /**
   * All operations in call order. The array is live, so it grows and running operations gain their outcomes.
   */
  get operations(): readonly Operation[] {
    return this.#operations;
  }

  call(client: number, call: KvCall, atMs: number, traits?: Pick<Operation, 'isPatient'>): Operation {
    const operation: Operation = {
      id: this.#operations.length,
      client,
      call,
      calledAtMs: atMs,
      calledSequence: this.#nextSequence(),
      outcome: null,
      ...traits,
    };
    this.#operations.push(operation);
    return operation;
  }

  /**
   * Records a successful result.
   *
   * @throws Error if the result's kind differs from the call's, or if the operation has already ended.
   */
  ok(operation: Operation, result: KvResult, atMs: number): void {
    if (result.kind !== operation.call.kind) {
      throw new Error(
        `operation ${operation.id} is a ${operation.call.kind}, but its result is a ${result.kind}`,
      );
    }
    this.#end(operation, { kind: 'ok', result, atMs, sequence: this.#nextSequence() });
  }

  failed(operation: Operation, error: string, atMs: number): void {
    this.#end(operation, { kind: 'failed', error, atMs, sequence: this.#nextSequence() });
  }

  unknown(operation: Operation, error: string, atMs: number): void {
    this.#end(operation, { kind: 'unknown', error, atMs, sequence: this.#nextSequence() });
  }

  counts(): OperationCounts {
    const { ok, failed, unknown } = this.#ended;
    const attempted = this.#operations.length;
    return { attempted, acknowledged: ok, failed, unknown, running: attempted - ok - failed - unknown };
  }

  #end(operation: Operation, outcome: OperationOutcome): void {
    if (operation.outcome !== null) {
      throw new Error(`operation ${operation.id} already ended as ${operation.outcome.kind}`);
    }
    operation.outcome = outcome;
    this.#ended[outcome.kind] += 1;
  }

  #nextSequence(): number {
    this.#sequence += 1;
    return this.#sequence;
  }
}
