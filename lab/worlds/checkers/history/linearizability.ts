import type { History, Operation } from '../../workload/history.ts';
import type { Checker, Violation } from '../checker.ts';
import { registerHistory } from './register-history.ts';
import { searchRegister } from './register-search.ts';
import { localUnorderable, smallestUnorderable, type Unorderable } from './unorderable.ts';

/**
 * The maximum number of states that the search for a linearization may visit. A linearizable history needs
 * about one per operation.
 */
const STEPS_MAX = 300_000;

/**
 * Checks whether a history of reads, writes and compare-and-sets is linearizable, that is, whether a single
 * copy of the data could have produced it (Herlihy and Wing 1990). Each key is checked separately, which is
 * sufficient because linearizability is a local property. An operation that is still running or has an
 * unknown outcome may have taken effect at any time after its call, or never. A failed operation never took
 * effect. Reads with `local` consistency are ignored.
 *
 * @returns Null if the history is linearizable. Otherwise the first key that is not, with a minimal set of
 *   contradictory operations. A history that cannot be decided within `stepsMax` never passes: `undecided`
 *   then names the key.
 */
export function checkLinearizable(
  operations: readonly Operation[],
  stepsMax: number = STEPS_MAX,
): Unorderable | { readonly undecided: string; readonly operations: number } | null {
  for (const [key, ofKey] of byKey(operations)) {
    const result = searchRegister(registerHistory(ofKey), stepsMax);
    if (result === 'undecided')
      return localUnorderable(ofKey) ?? { undecided: key, operations: ofKey.length };
    if (result === 'not-linearizable') return smallestUnorderable(ofKey);
  }
  return null;
}

/**
 * Checks at the end of the run that the clients' history is linearizable.
 *
 * Does not check: anything that clients did not observe. For example, a write that is lost after the last
 * read of its key goes undetected.
 */
export class Linearizability implements Checker {
  readonly name = 'linearizability';
  readonly property =
    'The results that clients saw could have come from a single copy, with each operation taking effect between its call and its return (Herlihy and Wing 1990).';
  readonly watches = [] as const;
  readonly #history: History;

  constructor(history: History) {
    this.#history = history;
  }

  get hasExamined(): boolean {
    return this.#history.operations.some(
      ({ call, outcome }) => outcome?.kind === 'ok' && !(call.kind === 'read' && call.isLocal),
    );
  }

  finish(atMs: number): Violation | null {
    const found = checkLinearizable(this.#history.operations);
    if (found === null) return null;
    if ('undecided' in found) {
      const message = `the linearizability of the ${found.operations} operations on ${found.undecided} could not be decided within ${STEPS_MAX} steps: use more keys, fewer clients or a shorter run`;
      return { checker: this.name, message, atMs, undecided: true };
    }
    const ends = found.operations.map(({ outcome }) => outcome?.atMs ?? 0);
    return { checker: this.name, message: found.message, atMs: Math.max(...ends) };
  }
}

function byKey(operations: readonly Operation[]): Map<string, Operation[]> {
  const keys = new Map<string, Operation[]>();
  for (const operation of operations) {
    if (operation.call.kind === 'read' && operation.call.isLocal) continue;
    const ofKey = keys.get(operation.call.key);
    if (ofKey) ofKey.push(operation);
    else keys.set(operation.call.key, [operation]);
  }
  return keys;
}
