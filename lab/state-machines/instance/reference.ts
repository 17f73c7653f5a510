import { firstChangedKey } from './external-state.ts';
import { Instance, type Outcome } from './instance.ts';
import { printBriefly } from './print.ts';
import type { Subject } from './subject.ts';

/** The reference run of a command sequence, which other instances are compared with. */
export interface Reference {
  readonly commands: readonly Uint8Array[];
  readonly outcomes: readonly Outcome[];
  readonly instance: Instance;
  readonly state: ReadonlyMap<string, string>;
}

export const describeCommand = (subject: Subject, bytes: Uint8Array | undefined): string =>
  bytes === undefined ? '' : printBriefly(subject.codec.decode(Buffer.from(bytes)));

/**
 * Returns the name of a field in which two instances differ or, if all fields are equal, of a query whose
 * results differ. Returns null if there is no difference.
 */
export async function findStateDifference(
  subject: Subject,
  instances: readonly [Instance, Instance],
  queries: readonly unknown[],
): Promise<string | null> {
  const [one, other] = instances;
  const field = firstChangedKey(subject.stateOf(one.machine), subject.stateOf(other.machine));
  return field ?? findQueryDifference(subject, instances, queries);
}

/**
 * Describes the first query for which two instances return different results, or returns null if there is
 * none.
 */
export async function findQueryDifference(
  subject: Subject,
  [one, other]: readonly [Instance, Instance],
  queries: readonly unknown[],
): Promise<string | null> {
  for (const query of queries) {
    const [{ text }, again] = [await one.query(query), await other.query(query)];
    // A query is allowed to use the clock or randomness.
    if (
      text !== again.text &&
      !one.hasNondeterministicQueries &&
      !(await isReplicaSpecific(subject, query))
    ) {
      return `the result of query(${query === undefined ? '' : printBriefly(query)})`;
    }
  }
  return null;
}

/**
 * Returns whether a query reports something replica-specific, such as uptime or memory use. That is the case
 * if two new instances already answer it differently.
 */
export async function isReplicaSpecific(subject: Subject, query: unknown): Promise<boolean> {
  const [one, other] = [new Instance(subject, 1), new Instance(subject, 2)];
  return (await one.query(query)).text !== (await other.query(query)).text;
}

/**
 * Applies the commands from position `from` on, and describes the first result that differs from the
 * reference or the first invariant violation. Returns null if there is neither.
 */
export async function firstDifference(
  subject: Subject,
  instance: Instance,
  { commands, outcomes }: Pick<Reference, 'commands' | 'outcomes'>,
  from: number,
  skipped: ReadonlySet<number> = new Set(),
): Promise<string | null> {
  for (const [position, bytes] of commands.slice(from).entries()) {
    const { text: expected } = outcomes[from + position] ?? {};
    if (skipped.has(from + position)) {
      instance.skip();
      continue;
    }
    const call = `apply(${describeCommand(subject, bytes)})`;
    const { text: found } = await instance.attempt(bytes);
    if (found !== expected) return `${call} returned ${expected} in one run, but ${found} in another`;
    const broken = subject.checkInvariant(instance.machine);
    if (broken !== null) return `${broken} after ${call}`;
  }
  return null;
}
