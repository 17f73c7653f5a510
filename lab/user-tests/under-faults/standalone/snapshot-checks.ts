import { isOfItems } from '../../../../src/common/items/items.ts';
import { describeQuery, printInOrder } from '../../search/print.ts';
import { describeDivergence, FaultFound, fail } from '../fault.ts';
import { firstChangedKey } from '../instance/external-state.ts';
import { Instance } from '../instance/instance.ts';
import {
  findQueryDifference,
  finishedInstance,
  firstDifference,
  haveDifferentDigests,
  type Reference,
} from '../instance/reference.ts';
import type { Subject } from '../instance/subject.ts';

/** Checks `snapshot` and `restore` with a snapshot taken partway through the command sequence. */
export class SnapshotTrial {
  readonly #subject: Subject;
  readonly #reference: Reference;
  readonly #snapshotAfter: number;
  readonly #queries: readonly unknown[];
  /**
   * An instance of the state machine that has applied all commands without taking a snapshot, created on
   * first use. Instances that took or restored a snapshot must end up answering queries as this one does.
   */
  #last: Promise<Instance> | null = null;

  constructor(subject: Subject, reference: Reference, snapshotAfter: number, queries: readonly unknown[]) {
    this.#subject = subject;
    this.#reference = reference;
    this.#snapshotAfter = snapshotAfter;
    this.#queries = queries;
  }

  /** @throws FaultFound if a check fails. */
  async run(): Promise<void> {
    try {
      await this.#runChecks();
    } catch (error) {
      if (error instanceof FaultFound) await this.#blameQueries();
      throw error;
    }
  }

  /** The checks query the instances that they compare, so a query that changes the state looks like a bad restore. */
  async #blameQueries(): Promise<void> {
    const instance = await this.#runInstance(1, this.#snapshotAfter);
    const before = this.#subject.stateOf(instance.machine);
    for (const query of this.#queries) {
      await instance.query(query);
      const field = firstChangedKey(before, this.#subject.stateOf(instance.machine));
      if (field === null) continue;
      // A failure that needs no query is reported as it is.
      await new SnapshotTrial(this.#subject, this.#reference, this.#snapshotAfter, []).#runChecks();
      fail(
        'query-changes',
        `${describeQuery(query)} changes ${field}. If that is only a cache, exclude it with the \`state\` option`,
      );
    }
  }

  async #runChecks(): Promise<void> {
    const original = await this.#runInstance(1, this.#snapshotAfter);
    const writer = await this.#runInstance(1, this.#snapshotAfter);
    const content = await writer.snapshot()();
    await this.#checkSnapshotIsReadOnly(original, writer);
    await this.#checkRestore(original, content);
    await this.#checkPointInTime(original, writer, content);
    await this.#checkRestoreReplacesState(original, content);
    await this.#checkDigest(original, content);
  }

  get #snapshotLabel(): string {
    return `a snapshot after ${this.#snapshotAfter === 1 ? '1 command' : `${this.#snapshotAfter} commands`}`;
  }

  async #runInstance(number: number, count = this.#reference.commands.length): Promise<Instance> {
    const instance = new Instance(this.#subject, number);
    await instance.ready;
    for (const bytes of this.#reference.commands.slice(0, count)) await instance.attempt(bytes);
    return instance;
  }

  /**
   * Checks that taking a snapshot does not change later behaviour. Fields that change without affecting
   * behaviour, such as a snapshot counter, are ignored from then on.
   *
   * @param writer - An instance that has taken a snapshot.
   */
  async #checkSnapshotIsReadOnly(original: Instance, writer: Instance): Promise<void> {
    const field = this.#differingField(original, writer);
    const after = await this.#runInstance(1, this.#snapshotAfter);
    await after.snapshot()();
    const differs = await this.#checkRemainingCommands(after);
    if (differs !== null)
      fail('snapshot-changes', `snapshot() changes ${field ?? 'the state'}: afterwards, ${differs}`, differs);
    this.#ignoreDifferingFields(original, writer);
  }

  async #checkRestore(original: Instance, content: Uint8Array): Promise<void> {
    const fresh = new Instance(this.#subject, 6);
    await fresh.restore(content, this.#snapshotAfter);
    // Read now whether `restore` consumed the whole snapshot. A `restore` that forgot to await its reading
    // could finish that reading during any further await, which would hide the bug.
    const { hasReadAll } = fresh;
    if (hasReadAll && this.#differingField(original, fresh) !== null) {
      const another = new Instance(this.#subject, 7);
      await another.restore(content, this.#snapshotAfter);
      // A field that differs between two instances restored from the same snapshot, such as the time of
      // the restore, is specific to a replica. Exclude it from later comparisons.
      this.#ignoreDifferingFields(fresh, another);
    }
    const field = this.#differingField(original, fresh);
    const form = field === null ? '' : this.#describeBothValues(field, original, fresh);
    const reordered = this.#differingField(original, fresh, printInOrder);
    const lost = field ?? (await findQueryDifference(this.#subject, [original, fresh], this.#queries));
    const differs = await this.#checkRemainingCommands(fresh);
    if (lost === null && differs === null) return;
    if (!hasReadAll) {
      fail(
        'snapshot-forgets',
        `restore() finished before it had read all of ${this.#snapshotLabel}: read every chunk, and await the code that reads them`,
      );
    }
    if (field === null && reordered !== null) {
      const follows = lost === null ? `apply() depends on that order: ${differs}` : `${lost} differs`;
      fail(
        'snapshot-reordered',
        `${this.#snapshotLabel} restores ${reordered} in a different order, and ${follows}`,
      );
    }
    const then = differs === null ? form : `: ${lost === null ? '' : 'afterwards, '}${differs}`;
    fail(
      'snapshot-forgets',
      `${this.#snapshotLabel} does not restore ${lost ?? 'the entire state'}${then}`,
      symptomOf(lost, differs),
    );
  }

  /**
   * Checks that a snapshot contains the state at the time of the `snapshot` call, even if it is read later.
   *
   * @param writer - Takes another snapshot, which is read only after the remaining commands have been
   *   applied.
   */
  async #checkPointInTime(original: Instance, writer: Instance, content: Uint8Array): Promise<void> {
    const readLate = writer.snapshot();
    for (const bytes of this.#reference.commands.slice(this.#snapshotAfter)) await writer.attempt(bytes);
    const late = await readLate();
    if (late.equals(content)) return;
    const other = new Instance(this.#subject, 7);
    await other.restore(late, this.#snapshotAfter);
    const mixed = await this.#findDifference(original, other);
    if (mixed !== null) fail('snapshot-late', `${this.#snapshotLabel} ${lateSnapshotAdvice(content, mixed)}`);
  }

  async #checkRestoreReplacesState(original: Instance, content: Uint8Array): Promise<void> {
    const used = await this.#runInstance(8);
    // Run the queries before restoring, to fill any cache of query results, because `restore` must discard
    // such a cache too.
    for (const query of this.#queries) await used.query(query);
    await used.restore(content, this.#snapshotAfter);
    const kept = await this.#findDifference(original, used);
    if (kept !== null) {
      fail(
        'restore-keeps',
        `restore() keeps part of the previous state: ${kept}`,
        `two state machines with the same rows differ: ${kept}`,
      );
    }
  }

  async #checkDigest(original: Instance, content: Uint8Array): Promise<void> {
    if ((await original.digest()) === null) return;
    const restored = new Instance(this.#subject, 6);
    await restored.restore(content, this.#snapshotAfter);
    if (await haveDifferentDigests(original, restored))
      fail('digest', `digest() differs after restoring ${this.#snapshotLabel}`);
  }

  /** Describes the first field, query result or later command result in which the two instances differ. */
  async #findDifference(original: Instance, restored: Instance): Promise<string | null> {
    const state =
      this.#differingField(original, restored) ??
      (await findQueryDifference(this.#subject, [original, restored], this.#queries));
    return state ?? this.#checkRemainingCommands(restored);
  }

  /**
   * Makes the instance apply the commands that follow the snapshot, and describes the first way in which it
   * differs from an instance that never took or restored a snapshot. Returns null if there is no difference.
   */
  async #checkRemainingCommands(instance: Instance): Promise<string | null> {
    const differs = await firstDifference(this.#subject, instance, this.#reference, this.#snapshotAfter);
    if (differs !== null) return differs;
    this.#last ??= finishedInstance(this.#subject, this.#reference);
    const answer = await findQueryDifference(this.#subject, [await this.#last, instance], this.#queries);
    return answer === null ? null : `${answer} differs at the end`;
  }

  #differingField(one: Instance, other: Instance, toText?: (value: unknown) => string): string | null {
    return firstChangedKey(
      this.#subject.stateOf(one.machine, toText),
      this.#subject.stateOf(other.machine, toText),
    );
  }

  #ignoreDifferingFields(one: Instance, other: Instance): void {
    let field = this.#differingField(one, other);
    while (field !== null && this.#subject.ignoreField(field)) field = this.#differingField(one, other);
  }

  #describeBothValues(field: string, original: Instance, fresh: Instance): string {
    const [was, is] = [original, fresh].map(({ machine }) =>
      abbreviate(this.#subject.stateOf(machine).get(field)),
    );
    return `: it was ${was}, but is now ${is}. If these are equivalent, use the \`state\` option to select what must be equal`;
  }
}

/** Completes a sentence about a snapshot in which the part `mixed` has changed while it was read. */
export function lateSnapshotAdvice(content: Uint8Array, mixed: string): string {
  const advice = isOfItems(content)
    ? 'encodeItems() copies the list, but not the items in it. In apply(), copy the item and replace it, as in `map.set(key, { ...item, count })`'
    : 'Copy the state in snapshot() itself, before any chunk is read';
  return `includes changes from later commands if it is read late (${mixed}). ${advice}`;
}

function symptomOf(lost: string | null, differs: string | null): string {
  return differs ?? describeDivergence(lost ?? 'the state');
}

const SHORT = 120;

const abbreviate = (text = 'nothing'): string => (text.length <= SHORT ? text : `${text.slice(0, SHORT)}…`);
