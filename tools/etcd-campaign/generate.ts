import type { SimulatedRandom } from '../../lab/worlds/world/simulated/engine/random.ts';
import type { Comparison, Entry, KeySelector, Operation as Step } from '../../src/coordination/index.ts';
import { HISTORY_REVISIONS, type Operation, type Outcome } from './operations.ts';

/** Keys and values are made of these. The last four are ordered differently in UTF-8 and in UTF-16. */
const CHARACTERS = [
  'a',
  'a',
  'a',
  'b',
  'b',
  '/',
  '\0',
  'é',
  '\ud7ff',
  '\ue000',
  '\uffff',
  '😀',
  '\u{10ffff}',
];
const KEYS = 60;
const WATCHES_MAX = 12;

interface OpenWatch {
  readonly watch: number;
  /** A key in the watched range. A final put of it marks the end of the events to compare. */
  readonly key: string;
  readonly fromRevision: number;
}

type Steps = Generator<Operation, void, Outcome>;

/** Draws operations. It uses the outcomes to aim revisions and comparisons at their boundaries. */
export class OperationGenerator {
  readonly #random: SimulatedRandom;
  readonly #keys: readonly string[];
  readonly #watches: OpenWatch[] = [];
  /** The entries as they were last read, which may be out of date. */
  readonly #seen = new Map<string, Entry<string>>();
  /** The revisions that were read in more than one page. */
  readonly #listed = new Set<number>();
  #revision = 1;
  #lastLease = 0;
  #lastWatch = 0;
  #count = 0;

  constructor(random: SimulatedRandom) {
    this.#random = random;
    this.#keys = Array.from({ length: KEYS }, () => this.#text(1));
  }

  /** Yields `count` operations, and then those that finish the open watches and read the whole store. */
  *operations(count: number): Steps {
    while (this.#count < count) {
      const draw = this.#random.integer(0, 100);
      if (draw < 18) yield* this.#read();
      else if (draw < 24) yield* this.#watches.length < WATCHES_MAX ? this.#watch() : this.#finishWatch();
      else if (draw < 27) yield* this.#finishWatch();
      else yield* this.#send(this.#single());
    }
    while (this.#watches.length > 0) yield* this.#finishWatch();
    yield { kind: 'range', keys: {} };
  }

  *#send(operation: Operation): Generator<Operation, Outcome, Outcome> {
    this.#count += 1;
    const outcome = yield operation;
    this.#revision = Math.max(this.#revision, outcome.revision ?? 0);
    for (const entry of outcome.entries ?? []) this.#seen.set(entry.key, entry);
    return outcome;
  }

  #single(): Operation {
    const draw = this.#random.integer(0, 100);
    const key = this.#random.chance(5) ? '' : this.#key();
    if (draw < 38) {
      const condition = this.#sometimes(200, () => ({ ifRevision: this.#near(key, 'modRevision') }));
      return {
        kind: 'put',
        key,
        value: this.#text(0),
        ...this.#leaseOption(),
        ...this.#previous(),
        ...condition,
      };
    }
    if (draw < 48) return { kind: 'get', key: this.#key(), ...this.#revisionOption() };
    if (draw < 56) return { kind: 'delete', keys: this.#deleted(), ...this.#previous() };
    if (draw < 59) return { kind: 'grant', lease: ++this.#lastLease };
    if (draw < 61) return { kind: 'revoke', lease: this.#lease() };
    if (draw < 64) return { kind: 'lease-keys', lease: this.#lease() };
    return {
      kind: 'transaction',
      compare: this.#list(2, () => this.#comparison()),
      success: this.#list(5, () => this.#step()),
      failure: this.#list(3, () => this.#step()),
    };
  }

  /** Reads a range and some of its further pages, with other operations between them. */
  *#read(): Steps {
    const options = { ...this.#limitOption(), ...this.#revisionOption() };
    let page = yield* this.#send({ kind: 'range', keys: this.#selector(), ...options });
    const { revision = 0 } = page;
    if (page.hasMore) this.#listed.add(revision);
    while (page.hasMore && this.#random.chance(700)) {
      yield* this.#send(this.#single());
      if (this.#dependsOnReplica(revision)) return;
      page = yield* this.#send({ kind: 'next-page' });
    }
  }

  *#watch(): Steps {
    const key = this.#key();
    const watch = ++this.#lastWatch;
    let start = this.#random.chance(500) ? this.#someRevision() : undefined;
    // Both stores can read at this revision, but only etcd also has the changes that made it.
    if (start === this.#revision - HISTORY_REVISIONS) start += 1;
    const options = start === undefined ? {} : { fromRevision: start };
    const { refused } = yield* this.#send({
      kind: 'watch',
      watch,
      keys: this.#selectorAround(key),
      ...options,
    });
    if (refused === undefined) this.#watches.push({ watch, key, fromRevision: start ?? 0 });
  }

  *#finishWatch(): Steps {
    const open = this.#watches.shift();
    if (open === undefined) return;
    do yield* this.#send({ kind: 'put', key: open.key, value: 'end' });
    while (this.#revision < open.fromRevision);
    yield* this.#send({ kind: 'read-watch', watch: open.watch, revision: this.#revision });
  }

  #comparison(): Comparison<string> {
    const key = this.#key();
    const operator = this.#pick(['=', '!=', '<', '>'] as const);
    const target = this.#pick(['value', 'version', 'createRevision', 'modRevision', 'lease'] as const);
    const value = this.#random.chance(500) ? (this.#seen.get(key)?.value ?? '') : this.#text(0);
    return {
      key,
      operator,
      [target]: target === 'value' ? value : this.#near(key, target),
    } as Comparison<string>;
  }

  #step(): Step<string> {
    const draw = this.#random.integer(0, 10);
    if (draw < 5)
      return { put: this.#key(), value: this.#text(0), ...this.#leaseOption(), ...this.#previous() };
    if (draw < 7) return { delete: this.#deleted(), ...this.#previous() };
    return { get: this.#selector(), ...this.#limitOption() };
  }

  /** Most deletions name one key, because ranges would keep the store nearly empty. */
  #deleted(): KeySelector {
    return this.#random.chance(850) ? { key: this.#key() } : this.#selector();
  }

  /** Returns any selector, including an empty or a reversed range. */
  #selector(): KeySelector {
    return this.#random.chance(250)
      ? { from: this.#key(), to: this.#key() }
      : this.#selectorAround(this.#key());
  }

  #selectorAround(key: string): KeySelector {
    const prefix = [...key].slice(0, this.#random.integer(1, 4)).join('');
    const to = `${key}${this.#text(1)}`;
    return this.#pick([{ key }, { prefix }, { prefix }, { from: prefix, to }, { from: key }, { to }, {}]);
  }

  /** Returns a revision near the current one, near the end of the history, or between them. */
  #someRevision(): number {
    const age = this.#pick([0, 0, HISTORY_REVISIONS, this.#random.integer(0, HISTORY_REVISIONS)]);
    const revision = Math.max(1, this.#revision - age + this.#random.integer(-3, 4));
    return this.#dependsOnReplica(revision) ? this.#someRevision() : revision;
  }

  /** A replica that has begun a listing can still read its revision after it has left the history. etcd cannot. */
  #dependsOnReplica(revision: number): boolean {
    return revision < this.#revision - HISTORY_REVISIONS && this.#listed.has(revision);
  }

  #near(key: string, field: 'version' | 'createRevision' | 'modRevision' | 'lease'): number {
    return Math.max(0, (this.#seen.get(key)?.[field] ?? 0) + this.#pick([-1, 0, 0, 0, 1]));
  }

  /** Returns one of the latest leases, which may have been revoked, or the next one, which does not exist yet. */
  #lease(): number {
    return Math.max(1, this.#lastLease + this.#pick([1, 0, 0, 0, 0, -1, -1, -1, -2, -3]));
  }

  #revisionOption(): { revision?: number } {
    return this.#sometimes(400, () => ({ revision: this.#someRevision() }));
  }

  #limitOption(): { limit?: number } {
    return this.#sometimes(500, () => ({ limit: this.#random.integer(0, 6) }));
  }

  #leaseOption(): { lease?: number } {
    return this.#sometimes(250, () => ({ lease: this.#lease() }));
  }

  #previous(): { previous?: boolean } {
    return this.#sometimes(500, () => ({ previous: true }));
  }

  #key(): string {
    return this.#pick(this.#keys);
  }

  #text(lengthMin: number): string {
    return Array.from({ length: this.#random.integer(lengthMin, 4) }, () => this.#pick(CHARACTERS)).join('');
  }

  #sometimes<Options extends object>(perMille: number, make: () => Options): Partial<Options> {
    return this.#random.chance(perMille) ? make() : {};
  }

  #list<Item>(lengthMax: number, make: () => Item): Item[] {
    return Array.from({ length: this.#random.integer(0, lengthMax + 1) }, make);
  }

  #pick<Item>(items: readonly Item[]): Item {
    return items[this.#random.integer(0, items.length)] as Item;
  }
}
