import { describeQuery } from '../../search/print.ts';
import { BLANK, Instance } from '../instance/instance.ts';
import { isReplicaSpecific } from '../instance/reference.ts';
import type { Subject } from '../instance/subject.ts';

/** All that can be seen of a state without changing it, as text by the name of its source. */
export type View = ReadonlyMap<string, string>;

/** The views of the states that one sequence of commands passes through. */
export class Views {
  readonly #subject: Subject;
  readonly #queries: ReadonlyMap<string, unknown>;
  /** The views after 0, 1, 2 and more commands. */
  readonly #recorded: View[] = [];
  #empty: View | null = null;

  constructor(subject: Subject, queries: readonly unknown[]) {
    this.#subject = subject;
    this.#queries = new Map(queries.map((query) => [`the result of ${describeQuery(query)}`, query]));
  }

  async record(commands: readonly Uint8Array[]): Promise<void> {
    const instance = new Instance(this.#subject, 1, { version: BLANK });
    this.#empty = await this.of(instance);
    await instance.migrateTo(this.#subject.versions.after);
    this.#recorded.push(await this.of(instance));
    for (const bytes of commands) {
      await instance.attempt(bytes);
      this.#recorded.push(await this.of(instance));
    }
  }

  async of(instance: Instance): Promise<View> {
    await instance.ready;
    const view = new Map(this.#subject.stateOf(instance.machine));
    for (const [name, query] of this.#queries) {
      const { kind, text } = await instance.query(query);
      if (kind !== 'waiting' && !instance.queries.isNondeterministic) view.set(name, text);
    }
    const digest = await instance.digest();
    return digest === null ? view : view.set('digest()', digest.toString('hex'));
  }

  /**
   * Names a part in which `view` differs from the state after `count` commands, or returns null.
   *
   * @param count - Null stands for the empty state, before any migration.
   */
  difference(view: View, count: number | null): Promise<string | null> {
    return this.differenceBetween(view, count === null ? this.#empty : this.#recorded[count]);
  }

  async differenceBetween(view: View, other: View | null | undefined): Promise<string | null> {
    for (const name of differingParts(view, other)) {
      if (!this.#queries.has(name) || !(await isReplicaSpecific(this.#subject, this.#queries.get(name))))
        return name;
    }
    return null;
  }

  /** Returns the number of commands after which the state looked like `view`, if that is `near` plus or minus one. */
  async countOf(view: View, near: number): Promise<number | null> {
    for (const count of [near + 1, near - 1])
      if (count in this.#recorded && (await this.difference(view, count)) === null) return count;
    return null;
  }

  /** Returns the position of a command that changed the view: the first from `near` on, or else the last. */
  changeNear(near: number): number | null {
    const changing = [...this.#recorded.keys()].filter(
      (at) => differingParts(this.#recorded[at] as View, this.#recorded[at + 1]).length > 0,
    );
    return changing.find((at) => at >= near) ?? changing.at(-1) ?? null;
  }
}

/** A query that waited is missing from a view, and is not compared. */
function differingParts(view: View, other: View | null | undefined): string[] {
  return [...view].filter(([name, text]) => (other?.get(name) ?? text) !== text).map(([name]) => name);
}
