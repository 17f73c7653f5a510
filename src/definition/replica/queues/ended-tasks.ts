import { CommandRefused } from '../../../common/errors.ts';
import { isInstance } from '../../../platform/thrown-value.ts';
import type { CallMeta } from '../../base/call-meta.ts';
import { copyData } from '../../base/data.ts';
import type { TaskRow } from '../../declaration/task-row.ts';
import type { Database } from '../../tables/database.ts';
import type { Store } from '../../tables/store.ts';

/** The name of the table of the calls of `taskEnded` that are still to be made, and of their timers. */
export const TASK_ENDED = '#taskEnded';

/** The second parameter of `taskEnded`. */
export interface EndedTask<Name = string, Payload = unknown> {
  readonly queue: Name;
  readonly task: TaskRow<Payload>;
  readonly outcome: 'succeeded' | 'dead';
}

/** Runs a handler within an entry. Returns the bytes that it has added, or null if it was undone, because it failed or took too much. */
export type Trial = (run: () => void) => number | null;

interface Parts {
  readonly database: Database;
  /** Undefined if the definition has no `taskEnded`. */
  readonly run: ((ended: EndedTask, meta: CallMeta) => void) | undefined;
  newId(): string;
}

/** `taskEnded` can end further tasks, so the calls of one entry beyond this number wait for their timers. */
const CALLS_MAX = 1000;
/** The size that an entry allows for the key and the timer of a deferred call. */
const DEFERRAL_BYTES = 512;

/** Calls `taskEnded` in the entry that ends a task. If that fails, a row and a timer keep the call, so it fails as any timer does. */
export class EndedTasks {
  /** The draft sets this. */
  trial: Trial = () => null;
  readonly #parts: Parts;
  readonly #deferred: Store;
  readonly #noted: EndedTask[] = [];

  constructor(parts: Parts) {
    this.#parts = parts;
    this.#deferred = parts.database.add(TASK_ENDED, { key: ([id]: [string]) => id, indexes: {} });
  }

  get isWanted(): boolean {
    return this.#parts.run !== undefined;
  }

  get hasDeferredCalls(): boolean {
    return this.#deferred.size > 0;
  }

  note(ended: EndedTask): void {
    const { length } = this.#noted;
    this.#noted.push(ended);
    this.#parts.database.undo?.push(() => void this.#noted.splice(length));
  }

  /** Makes the noted calls, and returns by how much they have enlarged the entry. */
  settle(meta: CallMeta): number {
    let bytes = 0;
    for (let at = 0; at < this.#noted.length; at += 1) {
      const ended = this.#noted[at] as EndedTask;
      const run = (): void => this.#parts.run?.(copyData(ended, 'task'), meta);
      bytes +=
        (at < CALLS_MAX ? this.trial(run) : null) ?? this.#defer(ended, (name) => meta.timers.set(name, 0));
    }
    this.forget();
    return bytes;
  }

  /** A migration runs no handler, so its calls follow the activation. */
  deferAll(setTimer: (name: string) => void): void {
    for (const ended of this.#noted.splice(0)) this.#defer(ended, setTimer);
  }

  forget(): void {
    if (this.#noted.length > 0) this.#noted.length = 0;
  }

  /** Called when a timer fires. A refusal would end the timer, and leave its row for ever. */
  retry(id: string, meta: CallMeta): void {
    const [, ended] = (this.#deferred.get(id) ?? []) as [string?, EndedTask?];
    if (ended === undefined) return;
    const { run, database } = this.#parts;
    if (run === undefined)
      throw new Error('the leader has no handler `taskEnded`. Deploy one, which may be empty');
    this.#deferred.delete(id, database.undo);
    try {
      run(copyData(ended, 'task'), meta);
    } catch (cause) {
      throw isInstance(cause, CommandRefused)
        ? new Error(`taskEnded refused: ${cause.message}`, { cause })
        : cause;
    }
  }

  #defer(ended: EndedTask, setTimer: (name: string) => void): number {
    const id = `${ended.queue}/${this.#parts.newId()}`;
    const row = this.#deferred.encode([id, ended]);
    this.#deferred.write(this.#deferred.sortKeyOf(id), row, this.#parts.database.undo);
    setTimer(`${TASK_ENDED}:${id}`);
    return row.length + DEFERRAL_BYTES;
  }
}
