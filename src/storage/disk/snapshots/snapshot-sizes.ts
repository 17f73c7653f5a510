/**
 * A spare snapshot is kept only while the disk has this many times its size free. It then takes too little
 * space to keep anything else from fitting.
 */
const AMPLE_FACTOR = 64;

/**
 * The sizes of one group's snapshot files, including unfinished ones. A file is unknown until it is written
 * or read.
 */
export class SnapshotSizes {
  readonly #bytes = new Map<string, number>();

  get totalBytes(): number {
    return this.bytesOf(this.#bytes.keys());
  }

  has(name: string): boolean {
    return this.#bytes.has(name);
  }

  /** Sums the sizes of the files, each of which counts once. */
  bytesOf(names: Iterable<string>): number {
    return [...new Set(names)].reduce((sum, name) => sum + (this.#bytes.get(name) ?? 0), 0);
  }

  set(name: string, bytes: number): void {
    this.#bytes.set(name, bytes);
  }

  noteRenamed(from: string, to: string): void {
    this.#bytes.set(to, this.#bytes.get(from) ?? 0);
    this.#bytes.delete(from);
  }

  delete(name: string): void {
    this.#bytes.delete(name);
  }

  /** Whether the disk has room to spare for an older snapshot, beside further ones like the newest. */
  maySpare(name: string, newest: string, freeBytes: number): boolean {
    return freeBytes >= AMPLE_FACTOR * Math.max(this.bytesOf([name]), this.bytesOf([newest]));
  }
}
