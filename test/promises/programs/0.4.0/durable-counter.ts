// The example of kontiki/raft as 0.4.0 shipped it. It handles every effect.
import { createHash } from 'node:crypto';
import { deserialize, serialize } from 'node:v8';
import {
  type CoreEffect,
  type CoreEntry,
  type CoreStoredState,
  type Envelope,
  RaftCore,
  type RaftCoreOptions,
  type SnapshotMeta,
} from 'kontiki/raft';

/** The clock and the I/O that the counter needs from its machine. */
export interface Machine {
  now(): number;
  send(envelope: Envelope): void;
  readFile(name: string): Uint8Array | undefined;
  /** Replaces a file atomically and durably: write a new file, sync it, rename it, and sync the directory. */
  replaceFile(name: string, data: Uint8Array): void;
}

type Effect<Kind> = Extract<CoreEffect, { kind: Kind }>;
type Log = Pick<CoreStoredState, 'hardState' | 'floor'> & { readonly entries: readonly CoreEntry[] };
type Snapshot = { readonly meta: SnapshotMeta; readonly data: Uint8Array };

/** The log is rewritten as a whole, so frequent snapshots keep it short. A larger application appends to a file. */
const SNAPSHOT_INTERVAL = 20;

const encode = (value: number): Uint8Array => new TextEncoder().encode(String(value));
const decode = (data: Uint8Array): number => Number(new TextDecoder().decode(data));
const sha256 = (data: Uint8Array): string => createHash('sha256').update(data).digest('hex');

export class DurableCounter {
  readonly core: RaftCore;
  readonly #machine: Machine;
  readonly #additions = new Map<number, { term: number; onDone(total: number | null): void }>();
  readonly #reads = new Map<number, (total: number) => void>();
  #log: Log;
  #snapshot: Snapshot | undefined;
  #incoming: Uint8Array[] = [];
  #total = 0;

  constructor(machine: Machine, options: Omit<RaftCoreOptions, 'now' | 'stored'>) {
    const [log, snapshot] = [machine.readFile('log'), machine.readFile('snapshot')];
    this.#machine = machine;
    this.#log = log ? deserialize(log) : { entries: [] };
    this.#snapshot = snapshot && deserialize(snapshot);
    const stored = { ...this.#log, snapshot: this.#snapshot?.meta };
    this.core = new RaftCore({ ...options, now: machine.now(), stored });
  }

  /** Returns false if the addition is refused. Otherwise `onDone` gets the new total, or null if it may be lost. */
  add(amount: number, onDone: (total: number | null) => void): boolean {
    const result = this.core.propose(this.#machine.now(), [encode(amount)]);
    if (!result.accepted) return false;
    this.#settle(result.from, null);
    this.#additions.set(result.from, { term: result.term, onDone });
    return true;
  }

  read(onTotal: (total: number) => void): void {
    this.#reads.set(this.core.read(this.#machine.now()), onTotal);
  }

  /** Call this with each effect of `core.takeEffects()`, in their order. If it throws, start a new counter. */
  perform(effect: CoreEffect): void {
    switch (effect.kind) {
      case 'send':
        this.#machine.send(effect.envelope);
        break;
      case 'write':
        this.#write(effect);
        break;
      case 'load':
        this.#load(effect);
        break;
      case 'apply':
        this.#apply(effect);
        break;
      case 'restore':
        this.#restore(effect);
        break;
      case 'load-snapshot':
        this.#loadSnapshot(effect);
        break;
      case 'store-snapshot':
        this.#storeChunk(effect);
        break;
      case 'read-ready':
        this.#reads.get(effect.readId)?.(this.#total);
        this.#reads.delete(effect.readId);
        break;
    }
  }

  #write(effect: Effect<'write'>): void {
    const { hardState = this.#log.hardState, floor = this.#log.floor, cutFrom = Infinity } = effect;
    const kept = this.#log.entries.filter(({ index }) => index > (floor?.index ?? 0) && index < cutFrom);
    this.#log = { hardState, floor, entries: [...kept, ...effect.entries] };
    this.#machine.replaceFile('log', serialize(this.#log));
    this.core.complete(this.#machine.now(), effect);
  }

  #load(effect: Effect<'load'>): void {
    // No number takes more than 32 bytes.
    const to = Math.min(effect.to, effect.from + Math.floor((effect.bytesMax - 1) / 32));
    const entries = this.#log.entries.filter(({ index }) => index >= effect.from && index <= to);
    this.core.complete(this.#machine.now(), effect, entries[0]?.index === effect.from ? entries : null);
  }

  #apply(effect: Effect<'apply'>): void {
    for (const entry of effect.entries) {
      if (entry.kind === 'command') this.#total += decode(entry.payload);
      this.#settle(entry.index, entry.term);
    }
    this.core.complete(this.#machine.now(), effect);
    if (effect.position.index < (this.#snapshot?.meta.index ?? 0) + SNAPSHOT_INTERVAL) return;
    const data = encode(this.#total);
    const meta = { ...effect.position, size: data.length, digest: sha256(data) };
    this.#saveSnapshot({ meta, data });
    this.core.compact(this.#machine.now(), meta, 5);
  }

  /** Answers the addition that waits for `index`. It has succeeded if the entry there has its term. */
  #settle(index: number, term: number | null): void {
    const addition = this.#additions.get(index);
    this.#additions.delete(index);
    addition?.onDone(addition.term === term ? this.#total : null);
  }

  #restore(effect: Effect<'restore'>): void {
    if (this.#snapshot?.meta.digest !== effect.snapshot.digest) throw new Error('the snapshot is missing');
    this.#total = decode(this.#snapshot.data);
    for (const index of this.#additions.keys()) if (index <= effect.snapshot.index) this.#settle(index, null);
    this.core.complete(this.#machine.now(), effect);
  }

  #loadSnapshot(effect: Effect<'load-snapshot'>): void {
    const { snapshot, offset, length } = effect;
    const data = this.#snapshot?.meta.digest === snapshot.digest ? this.#snapshot.data : null;
    this.core.complete(this.#machine.now(), effect, data?.subarray(offset, offset + length) ?? null);
  }

  #storeChunk(effect: Effect<'store-snapshot'>): void {
    if (effect.offset === 0) this.#incoming = [];
    this.#incoming.push(effect.data);
    const data = effect.isLast ? Buffer.concat(this.#incoming) : null;
    const isIntact = data === null || sha256(data) === effect.snapshot.digest;
    if (data !== null && isIntact) this.#saveSnapshot({ meta: effect.snapshot, data });
    this.core.complete(this.#machine.now(), effect, isIntact);
  }

  #saveSnapshot(snapshot: Snapshot): void {
    if (snapshot.meta.index <= (this.#snapshot?.meta.index ?? 0)) return;
    this.#machine.replaceFile('snapshot', serialize(snapshot));
    this.#snapshot = snapshot;
  }
}
