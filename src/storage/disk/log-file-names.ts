import { foldName, type NameFolding } from '../../platform/file-names.ts';
import type { GroupId } from '../../raft/identity.ts';

const LOG_FILE = /^(?:floor|snapshots)-([^~]+)~?$/;
const EXACT: NameFolding = { ignoresCase: false, ignoresTrailingDots: false };

/**
 * Names the floor file and the snapshot folder of each log, as `floor-<stem>` and `snapshots-<stem>`.
 *
 * The stem is normally the log's name. On some file systems, however, `Orders` and
 * `orders` would then share their files. The log that comes second gets an escaped stem there, such as
 * `orders+0`. File systems preserve the case of names, so the directory listing shows which stem each log has,
 * even after the directory was copied to another file system. A log without files can take either.
 */
export class LogFileNames {
  readonly #folding: NameFolding;
  /** The stems that are in use. */
  readonly #stems = new Set<string>();
  /** The same stems as the file system compares them. */
  readonly #keys = new Set<string>();

  /** @param names - The listing of the storage's directory. */
  constructor(names: readonly string[], folding: NameFolding = EXACT) {
    this.#folding = folding;
    for (const name of names) {
      const stem = LOG_FILE.exec(name)?.[1];
      if (stem !== undefined) this.#use(stem);
    }
  }

  floor(log: GroupId): string {
    return `floor-${this.#stemOf(log)}`;
  }

  snapshots(log: GroupId): string {
    return `snapshots-${this.#stemOf(log)}`;
  }

  /** Frees the stem of a log whose files have been removed durably. */
  release(log: GroupId): void {
    const stem = this.#stemOf(log);
    this.#stems.delete(stem);
    this.#keys.delete(foldName(stem, this.#folding));
  }

  #stemOf(log: GroupId): string {
    const escaped = escapedStem(log);
    if (this.#stems.has(escaped)) return escaped;
    if (this.#stems.has(log)) return log;
    const losesDots = this.#folding.ignoresTrailingDots && log.endsWith('.');
    return this.#use(losesDots || this.#keys.has(foldName(log, this.#folding)) ? escaped : log);
  }

  #use(stem: string): string {
    this.#stems.add(stem);
    this.#keys.add(foldName(stem, this.#folding));
    return stem;
  }
}

/** Appends a bit mask of the upper-case letters. Log names cannot contain `+`, so the result is unique. */
function escapedStem(log: GroupId): string {
  const bits = log.replace(/[^A-Z]/g, '0').replace(/[A-Z]/g, '1');
  return `${log}+${BigInt(`0b0${bits}`).toString(16)}`;
}
