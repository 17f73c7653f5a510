import { bufferOf } from '../platform/bytes/buffer-of.ts';
import { sha256 } from '../platform/bytes/digest.ts';
import { ownCopy } from '../platform/bytes/own-copy.ts';
import type { Index } from '../raft/log/entry.ts';
import { sameSnapshot } from '../raft/log/snapshot.ts';
import type { SnapshotMeta, SnapshotStorage } from './contract.ts';
import { SnapshotMismatch, type StorageFailed } from './errors.ts';
import { rangeWithin, refuseLongerContent, refuseOtherContent } from './snapshot-validation.ts';

interface KeptSnapshot {
  readonly meta: SnapshotMeta;
  /** The chunks as they were written, because joining a large snapshot would block the event loop. */
  readonly parts: readonly Part[];
}

interface Part {
  readonly offset: number;
  readonly bytes: Uint8Array;
}

/** The snapshots of one group in a memory storage. They outlive the storage instance that wrote them. */
export class MemorySnapshots {
  /** The retained snapshots, sorted by index and term, with at most one per position. */
  #kept: KeptSnapshot[] = [];

  #floor: Index = 0;
  #lastRead: SnapshotMeta | null = null;
  readonly #held = new Set<{ readonly meta: SnapshotMeta }>();

  dropBelow(floorIndex: Index): void {
    this.#floor = floorIndex;
    this.#prune();
  }

  /**
   * Returns the `SnapshotStorage` for one storage instance. `failure` returns an error once that instance has
   * failed or is closed.
   */
  view(failure: () => StorageFailed | null): SnapshotStorage {
    const throwIfFailed = (): void => {
      const failed = failure();
      if (failed !== null) throw failed;
    };
    return {
      latest: async () => {
        throwIfFailed();
        return this.#kept.at(-1)?.meta ?? null;
      },
      read: async (meta, range) => {
        throwIfFailed();
        const { offset, length } = rangeWithin(range, meta.size);
        if (!this.#isHeld(meta)) this.#lastRead = meta;
        const kept = this.#kept.find((one) => sameSnapshot(one.meta, meta));
        if (kept === undefined)
          throw new SnapshotMismatch(`the snapshot with digest ${meta.digest} is no longer retained`);
        return readParts(kept.parts, offset, Math.min(offset + length, kept.meta.size));
      },
      hold: async (meta) => {
        throwIfFailed();
        if (!this.#kept.some((one) => sameSnapshot(one.meta, meta))) {
          throw new SnapshotMismatch(`the snapshot with digest ${meta.digest} is no longer retained`);
        }
        const hold = { meta };
        this.#held.add(hold);
        return () => {
          if (this.#held.delete(hold)) this.#prune();
        };
      },
      write: async ({ index, term, configuration }, chunks, expected) => {
        throwIfFailed();
        const digest = sha256();
        const parts: Part[] = [];
        let size = 0;
        for await (const chunk of chunks) {
          throwIfFailed();
          size += chunk.length;
          refuseLongerContent(size, expected);
          digest.update(chunk);
          parts.push({ offset: size - chunk.length, bytes: ownCopy(bufferOf(chunk)) });
        }
        throwIfFailed();
        const meta: SnapshotMeta = { index, term, configuration, size, digest: digest.finish() };
        refuseOtherContent(meta, expected);
        this.#add({ meta, parts });
        return meta;
      },
    };
  }

  #isHeld(meta: SnapshotMeta): boolean {
    return [...this.#held].some((hold) => sameSnapshot(hold.meta, meta));
  }

  #add(added: KeptSnapshot): void {
    const order = ({ meta }: KeptSnapshot): number =>
      meta.index - added.meta.index || meta.term - added.meta.term;
    const others = this.#kept.filter((one) => order(one) !== 0);
    const position = others.filter((one) => order(one) < 0).length;
    this.#kept = others.toSpliced(position, 0, added);
    this.#prune();
  }

  /**
   * Deletes unneeded snapshots by the same rule as the file storage. It keeps the newest, the oldest at or
   * above the compaction point, the one read most recently, and any that are pinned with `hold`.
   */
  #prune(): void {
    const newest = this.#kept.at(-1);
    if (newest === undefined || newest.meta.index < this.#floor) return;
    const lastRead = this.#lastRead;
    const oldest = this.#kept.find(({ meta }) => meta.index >= this.#floor);
    this.#kept = this.#kept.filter((one) => {
      if (one === newest || one === oldest) return true;
      if (this.#isHeld(one.meta)) return true;
      return one.meta.index >= this.#floor && lastRead !== null && sameSnapshot(one.meta, lastRead);
    });
  }
}

/** Copies the bytes from offset `from` up to, but not including, `to`. */
function readParts(parts: readonly Part[], from: number, to: number): Buffer {
  let [first, high] = [0, parts.length];
  while (high - first > 1) {
    const middle = (first + high) >>> 1;
    if ((parts[middle] as Part).offset <= from) first = middle;
    else high = middle;
  }
  const read = Buffer.alloc(Math.max(0, to - from));
  for (let at = from, position = first; at < to; position += 1) {
    const { offset, bytes } = parts[position] as Part;
    const piece = bytes.subarray(at - offset, to - offset);
    read.set(piece, at - from);
    at += piece.length;
  }
  return read;
}
