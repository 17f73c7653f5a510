import { fail } from './fault.ts';
import { Life } from './life.ts';
import { changed } from './outside.ts';
import { printInOrder } from './print.ts';
import { firstDifference, otherAnswer, otherState, type Reference } from './reference.ts';
import type { Subject } from './subject.ts';

/**
 * Checks `snapshot` and `restore` with a snapshot taken partway through the command sequence.
 *
 * @throws FaultFound if a check fails.
 */
export async function survives(
  subject: Subject,
  reference: Reference,
  { cut, queries }: { readonly cut: number; readonly queries: readonly unknown[] },
): Promise<void> {
  const trial = new SnapshotTrial(subject, reference, cut, queries);
  const there = await trial.live(1, cut);
  const writer = await trial.live(1, cut);
  const content = await writer.snapshot()();
  await trial.changesNothing(there, writer);
  await trial.bringsBack(there, content);
  await trial.isOfItsMoment(there, writer, content);
  await trial.replacesAll(there, content);
}

class SnapshotTrial {
  readonly #subject: Subject;
  readonly #reference: Reference;
  readonly #cut: number;
  readonly #queries: readonly unknown[];
  /** An instance that has applied all commands without taking a snapshot, created on first use. */
  #last: Promise<Life> | null = null;

  constructor(subject: Subject, reference: Reference, cut: number, queries: readonly unknown[]) {
    this.#subject = subject;
    this.#reference = reference;
    this.#cut = cut;
    this.#queries = queries;
  }

  get #at(): string {
    return `a snapshot after ${this.#cut === 1 ? '1 command' : `${this.#cut} commands`}`;
  }

  async live(number: number, count = this.#reference.commands.length): Promise<Life> {
    const life = new Life(this.#subject, number);
    for (const bytes of this.#reference.commands.slice(0, count)) await life.attempt(bytes);
    return life;
  }

  /**
   * Checks that taking a snapshot does not change later behaviour. Fields that change without affecting
   * behaviour, such as a snapshot counter, are ignored from then on.
   *
   * @param writer - An instance that has taken a snapshot.
   */
  async changesNothing(there: Life, writer: Life): Promise<void> {
    const field = this.#otherField(there, writer);
    const after = await this.live(1, this.#cut);
    await after.snapshot()();
    const differs = await this.#goesOn(after);
    if (differs !== null)
      fail('snapshot-changes', `snapshot() changes ${field ?? 'the state'}: afterwards, ${differs}`);
    this.#setAside(there, writer);
  }

  async bringsBack(there: Life, content: Uint8Array): Promise<void> {
    const fresh = new Life(this.#subject, 6);
    await fresh.restore(content, this.#cut);
    // Read the flag now, because any further await would let a restore that was not awaited continue reading.
    const { hasReadAll } = fresh;
    if (hasReadAll && this.#otherField(there, fresh) !== null) {
      const another = new Life(this.#subject, 7);
      await another.restore(content, this.#cut);
      // Ignore fields that differ between two restored instances, such as the time of the restore.
      this.#setAside(fresh, another);
    }
    const field = this.#otherField(there, fresh);
    const form = field === null ? '' : this.#inBothForms(field, there, fresh);
    const reordered = this.#otherField(there, fresh, printInOrder);
    const forgotten = field ?? (await otherAnswer(this.#subject, [there, fresh], this.#queries));
    const differs = await this.#goesOn(fresh);
    if (forgotten === null && differs === null) return;
    if (!hasReadAll) {
      fail(
        'snapshot-forgets',
        `restore() finished before it had read all of ${this.#at}: read every chunk, and await the code that reads them`,
      );
    }
    if (field === null && reordered !== null) {
      const follows =
        forgotten === null ? `apply() depends on that order: ${differs}` : `${forgotten} differs`;
      fail('snapshot-reordered', `${this.#at} restores ${reordered} in a different order, and ${follows}`);
    }
    const then = differs === null ? form : `: ${forgotten === null ? '' : 'afterwards, '}${differs}`;
    fail('snapshot-forgets', `${this.#at} does not restore ${forgotten ?? 'the entire state'}${then}`);
  }

  /**
   * Checks that a snapshot contains the state at the time of the `snapshot` call, even if it is read later.
   *
   * @param writer - Takes another snapshot, which is read only after the remaining commands have been
   *   applied.
   */
  async isOfItsMoment(there: Life, writer: Life, content: Uint8Array): Promise<void> {
    const readLate = writer.snapshot();
    for (const bytes of this.#reference.commands.slice(this.#cut)) await writer.attempt(bytes);
    const late = await readLate();
    if (late.equals(content)) return;
    const other = new Life(this.#subject, 7);
    await other.restore(late, this.#cut);
    const mixed = await this.#otherWays(there, other);
    if (mixed === null) return;
    fail(
      'snapshot-late',
      `${this.#at} includes changes from later commands if it is read late (${mixed}). Copy the state in snapshot() itself, before any chunk is read`,
    );
  }

  async replacesAll(there: Life, content: Uint8Array): Promise<void> {
    const used = await this.live(8);
    // Run the queries first, because `restore` must also discard cached query results.
    for (const query of this.#queries) await used.query(query);
    await used.restore(content, this.#cut);
    const kept = await this.#otherWays(there, used);
    if (kept !== null) {
      fail('restore-keeps', `restore() keeps part of the previous state: ${kept}`);
    }
  }

  async #otherWays(there: Life, restored: Life): Promise<string | null> {
    const state = await otherState(this.#subject, [there, restored], this.#queries);
    return state ?? this.#goesOn(restored);
  }

  /**
   * Applies the commands after the snapshot and describes the first difference from the reference run.
   * Returns null if there is none.
   */
  async #goesOn(life: Life): Promise<string | null> {
    const differs = await firstDifference(this.#subject, life, this.#reference, this.#cut);
    if (differs !== null) return differs;
    this.#last ??= this.live(1);
    const answer = await otherAnswer(this.#subject, [await this.#last, life], this.#queries);
    return answer === null ? null : `${answer} differs at the end`;
  }

  #otherField(one: Life, other: Life, toText?: (value: unknown) => string): string | null {
    return changed(this.#subject.stateOf(one.machine, toText), this.#subject.stateOf(other.machine, toText));
  }

  #setAside(one: Life, other: Life): void {
    let own = this.#otherField(one, other);
    while (own !== null && this.#subject.setAside(own)) own = this.#otherField(one, other);
  }

  #inBothForms(field: string, there: Life, fresh: Life): string {
    const [was, is] = [there, fresh].map(({ machine }) => inShort(this.#subject.stateOf(machine).get(field)));
    return `: it was ${was}, but is now ${is}. If these are equivalent, use the \`state\` option to select what must be equal`;
  }
}

const SHORT = 120;

const inShort = (text = 'nothing'): string => (text.length <= SHORT ? text : `${text.slice(0, SHORT)}…`);
