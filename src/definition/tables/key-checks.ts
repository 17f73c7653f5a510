import { twinsOf } from './key-twins.ts';
import type { MisplacedRows } from './misplaced-rows.ts';
import { changedKey, mistypedKey } from './mistakes.ts';
import { PREFIX_END, sortKey } from './sort-key.ts';
import type { Tree } from './tree.ts';

/** The part of a database's state that the checks use. */
export interface CheckContext {
  /** The kind of code that runs on the tables. A timer counts as a command. */
  mode: 'reading' | 'command' | 'migration' | 'trial';
  /** The checks that wait for the end of the running migration. Each throws if it fails. */
  readonly deferredChecks: (() => void)[];
}

interface CheckedTable {
  readonly name: string;
  readonly isStrict: boolean;
  readonly content: { readonly rows: Tree; readonly misplaced: MisplacedRows | null };
  treeOf(index: string | undefined): Tree;
  noteRange(index: string | undefined, from: string, to: string): void;
}

/**
 * Fails a call whose row is stored under another key: its twin (key-twins.ts), or one that an earlier key function gave it. Each
 * method throws `TypeError`, and changes nothing. `given` is a key as the user's code wrote it, and `key` is its sort key.
 *
 * A migration repairs such keys, so it may look up any, and may put a row before it deletes the one that this replaces.
 */
export class KeyChecks {
  readonly #table: CheckedTable;
  readonly #context: CheckContext;

  constructor(table: CheckedTable, context: CheckContext) {
    this.#table = table;
    this.#context = context;
  }

  /** Called if `get` or `delete` has found no row. */
  onMiss(given: unknown, key: string): void {
    if (this.#isActive) this.#throwConflict(given, key);
  }

  /** Called if a range with a prefix has no row. */
  onEmptyPrefix(index: string | undefined, prefix: unknown): void {
    const { name } = this.#table;
    const isPrefix = (text: string): boolean => this.#isPrefix(index, text);
    if (this.#isActive && twinsOf(prefix, isPrefix).length > 0 && !isPrefix(sortKey(prefix) as string))
      throw mistypedKey(index === undefined ? name : `${name}.${index}`);
  }

  /** Called before a range of the rows is read. */
  onRange(low: string, high: string): void {
    const { name, content } = this.#table;
    if (content.misplaced !== null && this.#isActive && content.misplaced.crosses(low, high))
      throw changedKey(name);
  }

  /** Called before the leader stores a row. */
  onPut(given: unknown, key: string): void {
    const table = this.#table;
    if (table.content.misplaced?.belongsElsewhere(key)) throw changedKey(table.name);
    const conflict = this.#conflictOf(given, key);
    if (conflict === null || table.content.rows.get(key) !== undefined) return;
    if (this.#isActive) throw conflict(table.name);
    const parts = [given].flat();
    this.#context.deferredChecks.push(() => {
      if (table.content.rows.get(key) !== undefined) this.#throwConflict(parts, key);
    });
  }

  get #isActive(): boolean {
    const { mode } = this.#context;
    return this.#table.isStrict && mode !== 'trial' && mode !== 'migration';
  }

  #throwConflict(given: unknown, key: string): void {
    const conflict = this.#conflictOf(given, key);
    if (conflict !== null) throw conflict(this.#table.name);
  }

  /** Returns the function that makes the error, or null if there is no conflict. */
  #conflictOf(given: unknown, key: string): typeof changedKey | null {
    const { rows, misplaced } = this.#table.content;
    if (misplaced?.belongsAt(key)) return changedKey;
    for (const twin of twinsOf(given, this.#isPrefixOfRow))
      if (rows.get(twin) !== undefined) return mistypedKey;
    return null;
  }

  readonly #isPrefixOfRow = (text: string): boolean => this.#isPrefix(undefined, text);

  /** A watched query depends on the answer, because a twin that appears makes it fail. */
  #isPrefix(index: string | undefined, text: string): boolean {
    const end = text + PREFIX_END;
    this.#table.noteRange(index, text, end);
    return this.#table.treeOf(index).first(text, end) !== undefined;
  }
}
