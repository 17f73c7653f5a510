import type { Position } from '../../../../src/raft/log/entry.ts';
import { describeOperation } from '../../workload/describe-operation.ts';
import type { History } from '../../workload/history.ts';
import { isKvCommand } from '../../workload/kv.ts';
import type { Checker, WorldObservation } from '../checker.ts';

/**
 * Checks the grounds of an error that says that a command will never be applied, such as `ProposalDropped`. An entry
 * that was only overwritten can come back with a later leader, but so rarely that acknowledged-writes seldom sees it.
 * Its fate is decided once its index, or any entry of a later term, has been applied.
 *
 * Does not check: commands in sessions, whose entries the session table can refuse.
 */
export class FailureIsFinal implements Checker {
  readonly name = 'failure-is-final';
  readonly property =
    'A command is reported as having no effect only when no entry that holds it can still commit.';
  readonly watches = ['write', 'applied'] as const;
  hasExamined = false;
  readonly #history: Pick<History, 'operations'>;
  readonly #decode: (payload: Uint8Array) => unknown;
  /** The entries that hold each command, by the value that it writes. */
  readonly #entries = new Map<number, Position[]>();
  /** When each index was first applied, in order. */
  readonly #applied: (Position & { readonly atMs: number })[] = [];

  constructor(history: Pick<History, 'operations'>, decode: (payload: Uint8Array) => unknown) {
    this.#history = history;
    this.#decode = decode;
  }

  observe(world: WorldObservation): null {
    if (world.kind !== 'replica') return null;
    const { observation: seen, atMs } = world;
    const appliedIndex = this.#applied.at(-1)?.index ?? 0;
    if (seen.kind === 'applied' && seen.entry.index > appliedIndex)
      this.#applied.push({ index: seen.entry.index, term: seen.entry.term, atMs });
    for (const entry of seen.kind === 'write' ? seen.write.entries : []) {
      const command =
        entry.kind === 'command' && entry.index > appliedIndex ? this.#decoded(entry.payload) : null;
      if (!isKvCommand(command)) continue;
      const { index, term } = entry;
      this.#entries.set(command.value, [...(this.#entries.get(command.value) ?? []), { index, term }]);
    }
    return null;
  }

  finish(): string | null {
    for (const operation of this.#history.operations) {
      const { call, outcome } = operation;
      if (call.kind === 'read' || outcome?.kind !== 'failed') continue;
      this.hasExamined = true;
      const entries = this.#entries.get(call.value);
      const last = entries && this.#applied.findLast(({ atMs }) => atMs <= outcome.atMs);
      const open = entries?.find(
        ({ index, term }) => index > (last?.index ?? 0) && term >= (last?.term ?? 0),
      );
      if (open !== undefined)
        return `${describeOperation(operation)} was reported as having no effect while its entry ${open.index} of term ${open.term} could still commit`;
    }
    return null;
  }

  /** Some scenarios propose bytes that the codec refuses. */
  #decoded(payload: Uint8Array): unknown {
    try {
      return this.#decode(payload);
    } catch {
      return null;
    }
  }
}
