import { CommandRefused } from '../../../../src/common/errors.ts';
import { describeQuery, printBriefly } from '../../search/print.ts';
import { DeferredCall, SKIPPED } from '../calls/drawn-call.ts';
import { type Outcome, textOf } from '../cluster/calls.ts';
import { fail } from '../fault.ts';
import { firstChangedKey } from './external-state.ts';
import { Instance } from './instance.ts';
import type { Subject } from './subject.ts';

/**
 * The results and final state from the first run of a command sequence on a state machine. Other instances
 * that apply the same commands are compared with this reference run.
 */
export interface Reference {
  readonly commands: readonly Uint8Array[];
  readonly outcomes: readonly Outcome[];
  readonly instance: Instance;
  readonly state: ReadonlyMap<string, string>;
}

/**
 * Returns an instance that has applied all commands, and whose state no query has changed. The queries of a definition
 * cannot change its state, so its reference instance serves.
 */
export async function finishedInstance(subject: Subject, reference: Reference): Promise<Instance> {
  if (subject.isDefined) return reference.instance;
  const instance = new Instance(subject, 1);
  await instance.ready;
  for (const bytes of reference.commands) await instance.attempt(bytes);
  return instance;
}

export const describeCommand = (subject: Subject, bytes: Uint8Array | undefined): string =>
  bytes === undefined ? '' : printBriefly(subject.decode(bytes));

/**
 * Describes the first query for which two instances return different results, or returns null if there is
 * none. It also compares the other state that no field shows: timers, events and the digest of a persistent state.
 */
export async function findQueryDifference(
  subject: Subject,
  [one, other]: readonly [Instance, Instance],
  queries: readonly unknown[],
): Promise<string | null> {
  for (const query of queries) {
    const [{ kind, text }, again] = [await one.query(query), await other.query(query)];
    // A query of a persistent state machine may have been slow rather than waiting.
    if (subject.isPersistent && (kind === 'waiting' || again.kind === 'waiting')) continue;
    // A query is allowed to use the clock or randomness, so different results from such a query are not a
    // bug.
    if (text === again.text || one.queries.isNondeterministic) continue;
    const what = `the result of ${describeQuery(query)}`;
    if (!(await isReplicaSpecific(subject, query))) return what;
  }
  if (subject.isPersistent && (await haveDifferentDigests(one, other))) return 'digest()';
  return firstChangedKey(one.time.timed.describe(), other.time.timed.describe());
}

/** Returns false if either instance has no `digest()` hook. */
export async function haveDifferentDigests(one: Instance, other: Instance): Promise<boolean> {
  const [digest, another] = [await one.digest(), await other.digest()];
  return digest !== null && another !== null && !digest.equals(another);
}

/**
 * Returns whether a query reports something replica-specific, such as uptime or memory use. That is the case
 * if two new instances already answer it differently.
 */
export async function isReplicaSpecific(subject: Subject, query: unknown): Promise<boolean> {
  const [one, other] = [new Instance(subject, 1), new Instance(subject, 2)];
  await Promise.all([one.ready, other.ready]);
  const call = query instanceof DeferredCall ? await one.resolve(query) : query;
  const isSpecific =
    call !== SKIPPED && (await one.queries.ask(call)).text !== (await other.queries.ask(call)).text;
  await Promise.all([one.release(), other.release()]);
  return isSpecific;
}

/**
 * Makes `instance` repeat the commands of an earlier (reference) run of the state machine, starting at
 * position `from`. Describes the first result that differs from that run, or the first violation of the
 * user's invariant. Returns null if there is neither.
 */
export async function firstDifference(
  subject: Subject,
  instance: Instance,
  { commands, outcomes }: Pick<Reference, 'commands' | 'outcomes'>,
  from: number,
  skipped: ReadonlySet<number> = new Set(),
): Promise<string | null> {
  await instance.ready;
  for (const [position, bytes] of commands.slice(from).entries()) {
    const { text: expected } = outcomes[from + position] ?? {};
    if (skipped.has(from + position)) {
      instance.skip();
      continue;
    }
    const call = (): string => `apply(${describeCommand(subject, bytes)})`;
    const { text: found } = await instance.attempt(bytes);
    if (found !== expected) return `${call()} returned ${expected} in one run, but ${found} in another`;
    const broken = await subject.awaitInvariant(instance);
    if (broken !== null) return `${broken} after ${call()}`;
  }
  return null;
}

/**
 * Creates an instance of the user's reference model, to be fed the log's commands in order.
 *
 * @returns A function that applies a command to the model and throws `FaultFound` if the given result differs
 *   from the model's. If the user supplied no model, the function accepts every result.
 */
export function createModelCheck(subject: Subject): (command: Uint8Array, text: string) => void {
  const model = subject.makeModel();
  if (model === null) return () => {};
  return (command, text) => {
    const expected = resultOf(() => model.apply(subject.decode(command)));
    if (expected !== text)
      fail(
        'model',
        `apply(${describeCommand(subject, command)}) returned ${text}; the model returns ${expected}`,
      );
  };
}

function resultOf(apply: () => unknown): string {
  try {
    return textOf(apply());
  } catch (error) {
    if (!(error instanceof CommandRefused)) throw error;
    return textOf(error);
  }
}
