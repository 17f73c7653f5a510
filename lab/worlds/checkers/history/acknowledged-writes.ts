import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Index } from '../../../../src/raft/log/entry.ts';
import { describeOperation } from '../../workload/describe-operation.ts';
import type { History } from '../../workload/history.ts';
import { isForeignCommand, isKvCommand } from '../../workload/kv.ts';
import { type Applied as AppliedEntry, appliedCommand } from '../applied-command.ts';
import { type Checker, endsProcess, type WorldObservation } from '../checker.ts';

/**
 * Checks that no acknowledged write is lost. At the end of the run, the running replicas must have applied
 * the entry of every write and compare-and-set that was acknowledged to a client, and no command may have
 * been applied at two indexes. Each result must come from its own command's entry, and a command that was
 * reported as having no effect must not have been applied. Commands are identified by their values, which are unique in the workload. A
 * state machine that was restored from a snapshot counts as having applied every entry up to the snapshot's
 * index.
 *
 * Does not check: replicas that only lag behind (the runner waits for them to converge), replicas that are
 * down at the end, reads, or the content of snapshots (replica-equality checks that with a digest of the
 * restored state).
 */
export class AcknowledgedWrites implements Checker {
  readonly name = 'acknowledged-writes';
  readonly property = 'No acknowledged write is lost, and none is applied twice.';
  readonly watches = ['opened', 'applied', 'restored', 'stopped'] as const;
  hasExamined = false;
  readonly #history: History;
  readonly #decode: (payload: Uint8Array) => unknown;
  /** The entries that each running state machine has applied, by replica. */
  readonly #applied = new Map<NodeId, Applied>();
  readonly #indexOf = new Map<number, Index>();

  /** @param decode - Decodes a command with the codec that the replicas use. */
  constructor(history: History, decode: (payload: Uint8Array) => unknown) {
    this.#history = history;
    this.#decode = decode;
  }

  observe(world: WorldObservation): string | null {
    const { replica } = world;
    if (endsProcess(world)) this.#applied.delete(replica);
    if (world.kind !== 'replica') return null;
    const { observation } = world;
    switch (observation.kind) {
      case 'opened':
        if (!this.#applied.has(replica)) this.#restore(replica, observation.appliedIndex);
        return null;
      case 'restored':
        this.#restore(replica, observation.meta.index);
        return null;
      case 'stopped':
        this.#applied.delete(replica);
        return null;
      case 'applied':
        return this.#apply(replica, observation);
      default:
        return null;
    }
  }

  finish(): string | null {
    if (this.#applied.size === 0) return null;
    for (const operation of this.#history.operations) {
      const { call, outcome } = operation;
      if (call.kind === 'read' || outcome === null) continue;
      const index = this.#indexOf.get(call.value);
      if (outcome.kind === 'failed' && index !== undefined)
        return `${describeOperation(operation)} was reported as having no effect, but was applied as entry ${index}`;
      if (outcome.kind !== 'ok') continue;
      this.hasExamined = true;
      const lost = this.#explainLoss(call.value);
      if (lost !== null) {
        return `${describeOperation(operation)} was acknowledged at ${outcome.atMs} ms and is lost: ${lost}`;
      }
      const reported = outcome.result.kind === 'read' ? undefined : outcome.result.index;
      if (reported !== undefined && reported !== index)
        return `${describeOperation(operation)} got the result of entry ${reported}, but was applied as entry ${index}`;
    }
    return null;
  }

  #restore(replica: NodeId, index: Index): void {
    this.#applied.set(replica, { restoredIndex: index, lastIndex: index, values: new Map() });
  }

  #apply(replica: NodeId, observation: AppliedEntry): string | null {
    const { entry } = observation;
    const applied = this.#applied.get(replica);
    if (applied) applied.lastIndex = entry.index;
    const payload = appliedCommand(observation);
    if (payload === null) return null;
    const command = this.#decode(payload);
    if (isForeignCommand(command)) return null;
    if (!isKvCommand(command)) {
      return `${replica} applied entry ${entry.index}, which is not a command of the workload`;
    }
    applied?.values.set(entry.index, command.value);
    const known = this.#indexOf.get(command.value);
    if (known === undefined) this.#indexOf.set(command.value, entry.index);
    else if (known !== entry.index) {
      return `the command that sets ${command.key} to ${command.value} was applied twice: as entry ${known} and, on ${replica}, as entry ${entry.index}`;
    }
    return null;
  }

  /**
   * Explains how the acknowledged client write of this value was lost, for example because no replica ever
   * applied it. Returns null if the write was not lost.
   */
  #explainLoss(value: number): string | null {
    const index = this.#indexOf.get(value);
    if (index === undefined) return 'no replica ever applied it';
    let reached = false;
    for (const [replica, applied] of this.#applied) {
      if (applied.lastIndex < index) continue;
      reached = true;
      if (index <= applied.restoredIndex) continue;
      if (applied.values.get(index) !== value)
        return `${replica} applied a different command as entry ${index}`;
    }
    return reached ? null : `no running replica has applied entry ${index} any more`;
  }
}

interface Applied {
  /** The index of the snapshot that the state machine was restored from, or 0 if it was not restored. */
  readonly restoredIndex: Index;
  lastIndex: Index;
  /** The value of each command that was applied from the log (not restored from a snapshot), by index. */
  readonly values: Map<Index, number>;
}
