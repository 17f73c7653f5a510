import {
  type ApplyMeta,
  CommandRefused,
  hooks,
  type Persistence,
  type RestoreMeta,
  StateDamaged,
  type StateMachineHooks,
  type StatePosition,
} from '../../../src/index.ts';
import { Total } from '../nodes.ts';

interface Stored {
  total: number;
  position: StatePosition;
  readonly records: Map<string, Uint8Array>;
}

/** The files of a `StoredTotal`, which outlive it. */
export class StateDisk {
  /** Every state since the last durable one, which is the first. */
  states: (Stored | null)[] = [null];
  isDamaged = false;
  readonly quarantined: (Stored | null)[] = [];

  get latest(): Stored | null {
    return this.states.at(-1) ?? null;
  }

  get durableIndex(): number {
    return this.states[0]?.position.index ?? 0;
  }

  /** Simulates a power loss that `kept` of the unsynced states survive. */
  losePower(kept = 0): void {
    this.states = [this.states[Math.min(kept, this.states.length - 1)] ?? null];
  }
}

export interface StoredTotalOptions extends Pick<StateMachineHooks, 'versions' | 'migrate'> {
  readonly commitEveryEntry?: boolean;
  /** Runs at the start of `apply`, `restore` and each persistence hook. It can fail or delay the call. */
  readonly before?: (call: string) => Promise<void> | undefined;
}

/** A persistent `Total` with the same snapshots. It refuses 0, and records every breach of the contract. */
export class StoredTotal {
  total = 0;
  readonly calls: string[] = [];
  readonly breaches: string[] = [];
  readonly disk: StateDisk;
  readonly [hooks]: StateMachineHooks;
  readonly #before: StoredTotalOptions['before'];
  #appliedIndex = 0;
  #isUncommitted = false;

  constructor(disk: StateDisk, { commitEveryEntry = false, before, ...others }: StoredTotalOptions = {}) {
    this.disk = disk;
    this.#before = before;
    this[hooks] = {
      ...others,
      digest: () => String(this.#read('digest')),
      persistence: { ...this.#persistence(), commitEveryEntry },
    };
  }

  count(call: string): number {
    return this.calls.filter((one) => one === call).length;
  }

  apply(amount: number, { index }: ApplyMeta): number | Promise<number> {
    if (index <= this.#appliedIndex) this.breaches.push(`entry ${index} was applied again`);
    this.#appliedIndex = index;
    this.#isUncommitted = true;
    return this.#call('apply', () => {
      if (amount === 0) throw new CommandRefused('nothing to add');
      this.total += amount;
      return this.total;
    });
  }

  query(): number {
    return this.#read('query');
  }

  snapshot(): Iterable<Uint8Array> {
    return [Buffer.from(String(this.#read('snapshot')))];
  }

  async restore(chunks: AsyncIterable<Uint8Array>, meta?: RestoreMeta): Promise<void> {
    this.#read('restore');
    await this.#before?.('restore');
    const copy = new Total();
    await copy.restore(chunks);
    const position = meta?.position as StatePosition;
    this.disk.states.push({ total: copy.total, position, records: new Map(meta?.records) });
    this.#load();
  }

  #persistence(): Persistence {
    const { disk } = this;
    const empty = (): void => {
      disk.isDamaged = false;
      disk.states = [null];
      this.#load();
    };
    return {
      open: () =>
        this.#call('open', () => {
          if (disk.isDamaged) throw new StateDamaged('the file is not a database');
          this.#load();
          return disk.latest;
        }),
      commit: ({ position, records: changes }) =>
        this.#call('commit', () => {
          const records = new Map(disk.latest?.records);
          for (const [key, bytes] of changes) {
            if (bytes === null) records.delete(key);
            else records.set(key, bytes);
          }
          disk.states.push({ total: this.total, position, records });
          this.#isUncommitted = false;
        }),
      sync: () => {
        const synced = disk.latest;
        return this.#call('sync', () => void disk.states.splice(0, disk.states.lastIndexOf(synced)));
      },
      discard: () => this.#call('discard', empty),
      quarantine: () =>
        this.#call('quarantine', () => {
          disk.quarantined.push(disk.latest);
          empty();
          return `place ${disk.quarantined.length}`;
        }),
      close: () => this.#call('close', () => {}),
    };
  }

  #load(): void {
    this.total = this.disk.latest?.total ?? 0;
    this.#appliedIndex = this.disk.latest?.position.index ?? 0;
  }

  #read(call: string): number {
    this.#note(call);
    if (this.#isUncommitted) this.breaches.push(`${call} was called before a commit`);
    return this.total;
  }

  #call<T>(call: string, body: () => T): T | Promise<T> {
    this.#note(call);
    const delay = this.#before?.(call);
    return delay === undefined ? body() : delay.then(body);
  }

  #note(call: string): void {
    if (this.calls.at(-1) === 'close') this.breaches.push(`${call} was called after close`);
    if (this.calls.length === 0 && call !== 'open' && call !== 'close')
      this.breaches.push(`${call} was called before open`);
    this.calls.push(call);
  }
}
