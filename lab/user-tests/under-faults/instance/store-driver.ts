import { types } from 'node:util';
import { StateDamaged } from '../../../../src/common/errors.ts';
import type { Persistence, StateCommit, StatePosition } from '../../../../src/node/base/persistence.ts';
import type { Position } from '../../../../src/raft/log/entry.ts';
import { type Environment, withEnvironment } from '../../sandbox/environment.ts';
import { markCrashPoint } from '../disk/crash-points.ts';
import { FaultFound, fail } from '../fault.ts';
import { settled } from './settle.ts';

/** The result of `open`. */
export type Stored =
  | { readonly kind: 'empty' }
  | { readonly kind: 'damaged' | 'failed'; readonly error: string }
  | {
      readonly kind: 'intact';
      readonly position: StatePosition;
      readonly records: ReadonlyMap<string, Buffer>;
    };

export const CLUSTER = 'standalone';

/**
 * Returns the records that stand for Kontiki's own at an index. Every commit replaces one, adds one and deletes one,
 * and their bytes are not valid UTF-8.
 */
export function recordsAt(index: number): Map<string, Buffer> {
  const bytes = (): Buffer => Buffer.of(0, 0xff, index >>> 8, index);
  return new Map([
    ['clock', bytes()],
    [`r.${index}`, bytes()],
  ]);
}

/** Calls the `persistence` hooks of an instance without a cluster, as a replica would. */
export class StoreDriver {
  readonly #hooks: Persistence;
  readonly #environment: Environment;
  /** The index of the last commit or restore, or 0. */
  #storedIndex = 0;

  constructor(hooks: Persistence, environment: Environment) {
    this.#hooks = hooks;
    this.#environment = environment;
  }

  get commitsEveryEntry(): boolean {
    return this.#hooks.commitEveryEntry === true;
  }

  open(): Promise<Stored> {
    return this.#call('open', async (): Promise<Stored> => {
      try {
        const stored = await this.#hooks.open();
        if (stored === null) return { kind: 'empty' };
        const records = new Map<string, Buffer>();
        for await (const [key, bytes] of stored.records)
          records.set(key, types.isUint8Array(bytes) ? Buffer.from(bytes) : Buffer.alloc(0));
        const { index, term, cluster } = stored.position;
        this.#storedIndex = index;
        return { kind: 'intact', position: { index, term, cluster }, records };
      } catch (error) {
        return { kind: error instanceof StateDamaged ? 'damaged' : 'failed', error: String(error) };
      }
    });
  }

  commit(at: Position): Promise<void> {
    return this.#store('commit', at);
  }

  /** Ends an entry that shares its commit with later ones. */
  async stage(at: Position): Promise<void> {
    if (this.#hooks.stage !== undefined) await this.#store('stage', at);
  }

  async #store(hook: 'commit' | 'stage', at: Position): Promise<void> {
    // A record that does not exist may be deleted too.
    const records = new Map<string, Buffer | null>([
      [`r.${this.#storedIndex}`, null],
      ...recordsAt(at.index),
    ]);
    await this.#call(hook, () => this.#hooks[hook]?.({ position: positionOf(at), records }));
    this.#storedIndex = at.index;
  }

  /** Returns the position and records for a `restore` that is about to be called. */
  beforeRestore(at: Position): StateCommit & { readonly records: ReadonlyMap<string, Uint8Array> } {
    this.#storedIndex = at.index;
    return { position: positionOf(at), records: recordsAt(at.index) };
  }

  sync(): Promise<void> {
    return this.#call('sync', () => this.#hooks.sync());
  }

  discard(): Promise<void> {
    this.#storedIndex = 0;
    return this.#call('discard', () => this.#hooks.discard());
  }

  async #call<T>(name: keyof Persistence, hook: () => T | Promise<T>): Promise<T> {
    try {
      return await settled(withEnvironment(this.#environment, hook), `persistence.${name}()`, true);
    } catch (error) {
      if (error instanceof FaultFound) throw error;
      return fail('persistence', `persistence.${name}() threw ${String(error)}`);
    }
  }
}

/**
 * Reading the index is a crash point. It is often the only sign of life between two synchronous writes of a native
 * database, one for the data and one for the position.
 */
function positionOf({ index, term }: Position): StatePosition {
  return {
    get index() {
      markCrashPoint();
      return index;
    },
    term,
    cluster: CLUSTER,
  };
}
