import { Compacted } from '../common/subscriptions/cursor-errors.ts';
import type { Entry } from './values.ts';

/** The least number of identifiers that are remembered. At most twice as many are. */
const REMEMBERED = 10_000;

/** The names of the identifiers. A number alone is a revision of the whole store. */
export const identifiers = {
  keyRevision: (key: string, revision: number): string => `${revision} ${key}`,
  lease: (id: number): string => `lease ${id}`,
  token: (lock: string, token: number): string => `token ${token} ${lock}`,
} as const;

/** The origin of a number that the coordinator does not know. Its call is pinned to the current cluster. */
export const ASSUMED = 'assumed';

/** Returns the cluster that a bare number came from, or `ASSUMED`. */
export type OriginOf = (identifier: string | number) => string;

/**
 * Remembers which cluster last gave this coordinator each of its latest revisions, lease ids and tokens. A program
 * passes them back as bare numbers, which a later cluster may have issued again with another meaning.
 *
 * Only an exact match counts, such as this revision of this key. Any other number may have come from the current
 * cluster through another process, and refusing it would break a correct program.
 */
export class Origins {
  #newer = new Map<string | number, string>();
  #older = new Map<string | number, string>();
  /** The latest puts, which are not in the maps yet. Most programs never pass a put's revision back. */
  #puts: { readonly key: string; readonly revision: number; readonly clusterId: string }[] = [];

  of(identifier: string | number): string | undefined {
    if (this.#puts.length > 0) this.#indexPuts();
    return this.#newer.get(identifier) ?? this.#older.get(identifier);
  }

  note(identifier: string | number, clusterId: string | null): void {
    if (clusterId === null) return;
    if (this.#puts.length > 0) this.#indexPuts();
    this.#newer.set(identifier, clusterId);
    if (this.#newer.size < REMEMBERED) return;
    this.#older = this.#newer;
    this.#newer = new Map();
  }

  noteKeyRevision(key: string, revision: number, clusterId: string | null): void {
    this.note(revision, clusterId);
    this.note(identifiers.keyRevision(key, revision), clusterId);
  }

  /** The same as `noteKeyRevision` for a revision that is new, but much cheaper until another method is called. */
  notePut(key: string, revision: number, clusterId: string | null): void {
    if (clusterId === null || this.#puts.push({ key, revision, clusterId }) < REMEMBERED) return;
    // Each put has two identifiers, so the newer half displaces everything before it.
    this.#puts = this.#puts.slice(REMEMBERED / 2);
    this.#newer.clear();
    this.#older.clear();
  }

  noteEntry({ key, createRevision, modRevision, lease }: Entry<unknown>, clusterId: string | null): void {
    this.noteKeyRevision(key, modRevision, clusterId);
    if (createRevision !== modRevision) this.noteKeyRevision(key, createRevision, clusterId);
    if (lease !== null) this.note(identifiers.lease(lease), clusterId);
  }

  #indexPuts(): void {
    for (const { key, revision, clusterId } of this.#puts.splice(0))
      this.noteKeyRevision(key, revision, clusterId);
  }
}

/** Returns the error for a read or watch from another cluster's revision. It is the same as after a restore's jump. */
export function foreignRevision(revision: number, clusterId: string | null): Compacted {
  const message = `revision ${revision} is from cluster ${clusterId}, which is not this one: read the current state again`;
  return new Compacted(revision, revision, message);
}
