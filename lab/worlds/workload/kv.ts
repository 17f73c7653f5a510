import { CommandRefused } from '../../../src/common/errors.ts';
import type { ApplyMeta, StateMachine } from '../../../src/node/base/state-machine.ts';
import type { Index } from '../../../src/raft/log/entry.ts';
import { ContentDigest, digestValue, mixNumber, mixString, startDigest } from './digest.ts';
import type { KvCall, KvResult } from './history.ts';
import { decodeKvSnapshot, encodeKvSnapshot, type KvSnapshot } from './kv-snapshot.ts';

/**
 * An operation that modifies the key-value map (a write or a compare-and-set), and so is replicated through
 * the log.
 */
export type KvCommand = Exclude<KvCall, { kind: 'read' }> & {
  /** Makes the command large. It must be `paddingOf` the command's value, and is not stored. */
  readonly padding?: Uint8Array;
  /** The text of `workload.value-size`, which only the log stores. */
  readonly text?: string;
};
/** A read of one key from the key-value map. */
export type KvQuery = Extract<KvCall, { kind: 'read' }> & {
  /** Asks for a large answer, whose `padding` is `paddingOf` this number and has this length. */
  readonly paddingBytes?: number;
};

/** The state machine refuses every command for this key. */
export const READ_ONLY_KEY = 'read-only';
/** The value of a key while a command for it is half applied. No command writes this value. */
const HALF_APPLIED = -1;

/** Returns bytes whose content depends on `seed` and on their position, so that misplaced pieces are noticed. */
export function paddingOf(seed: number, length: number): Uint8Array {
  return new Uint8Array(Buffer.alloc(length, `padding of ${seed};`));
}

export function hasPadding(seed: number, padding: Uint8Array): boolean {
  return Buffer.compare(padding, paddingOf(seed, padding.length)) === 0;
}

export function isRefused({ key }: KvCommand): boolean {
  return key === READ_ONLY_KEY;
}

/**
 * The lab's replicated map from strings to numbers. It keeps two running digests: one chained over every
 * command since entry 1, and one of the map's contents. If two replicas at the same applied index differ in
 * either digest, their states have diverged. A snapshot includes the chained digest, which cannot be
 * recomputed. It omits the content digest, so that a restored state is checked against the pairs that
 * actually arrived.
 */
export class KvStateMachine implements StateMachine<KvCommand, KvResult, KvQuery, KvResult> {
  #values = new Map<string, number>();
  readonly #digest = startDigest();
  #content = new ContentDigest();
  #appliedIndex: Index = 0;
  #halfAppliedKey: string | null = null;

  /** The index of the last applied command. Entries that are not commands never reach the state machine. */
  get appliedIndex(): Index {
    return this.#appliedIndex;
  }

  /** A running hash of all commands applied so far, in order, as a safe integer. */
  get digest(): number {
    return digestValue(this.#digest);
  }

  /** The digest of the map's current contents, as a safe integer. */
  get content(): number {
    return this.#content.value;
  }

  get size(): number {
    return this.#values.size;
  }

  /** The whole state except the map's contents. */
  get header(): Omit<KvSnapshot, 'values'> {
    const { high, low } = this.#digest;
    return { appliedIndex: this.#appliedIndex, high, low };
  }

  /**
   * Starts a command that `apply` finishes later, like a state machine that awaits in the middle of a change.
   * Until then, queries and snapshots show a value that no command wrote.
   */
  beginApply({ key }: KvCommand): void {
    this.#halfAppliedKey = key;
  }

  /**
   * @throws CommandRefused for `READ_ONLY_KEY`, with the command's value as its details. The digest still
   *   records that the command arrived.
   * @throws TypeError if the command is not a `KvCommand`, which means that its bytes were corrupted or
   *   another codec was used.
   */
  apply(command: KvCommand, meta: ApplyMeta): KvResult {
    requireCommand(command, meta);
    this.#halfAppliedKey = null;
    this.#appliedIndex = meta.index;
    mixNumber(this.#digest, meta.index);
    mixString(this.#digest, command.key);
    if (isRefused(command)) throw new CommandRefused(`${command.key} cannot be written`, command.value);
    if (command.kind === 'cas' && this.valueAt(command.key) !== command.expected) {
      mixNumber(this.#digest, -1);
      return { kind: 'cas', swapped: false, index: meta.index };
    }
    const replaced = this.#values.get(command.key);
    if (replaced !== undefined) this.#content.remove(command.key, replaced);
    this.#content.add(command.key, command.value);
    this.#values.set(command.key, command.value);
    mixNumber(this.#digest, command.value);
    const { index } = meta;
    return command.kind === 'cas' ? { kind: 'cas', swapped: true, index } : { kind: 'write', index };
  }

  query({ key, paddingBytes }: KvQuery): KvResult {
    const value = key === this.#halfAppliedKey ? HALF_APPLIED : this.valueAt(key);
    const padding = paddingBytes === undefined ? null : { padding: paddingOf(paddingBytes, paddingBytes) };
    return { kind: 'read', value, ...padding };
  }

  /**
   * Returns a snapshot of the key-value map. Equal states produce equal bytes, regardless of the order in
   * which the keys were inserted.
   */
  snapshot(): Iterable<Uint8Array> {
    const values = new Map(this.#values);
    if (this.#halfAppliedKey !== null) values.set(this.#halfAppliedKey, HALF_APPLIED);
    return encodeKvSnapshot({ ...this.header, values: [...values] });
  }

  /**
   * Replaces the key-value map's state with a snapshot.
   *
   * @throws Error if the bytes are not a valid snapshot. The state is then unchanged.
   */
  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.load(await decodeKvSnapshot(chunks));
  }

  load({ appliedIndex, high, low, values }: KvSnapshot): void {
    this.#appliedIndex = appliedIndex;
    this.#digest.high = high;
    this.#digest.low = low;
    this.#values = new Map(values);
    this.#content = new ContentDigest();
    for (const [key, value] of this.#values) this.#content.add(key, value);
  }

  valueAt(key: string): number | null {
    return this.#values.get(key) ?? null;
  }
}

/**
 * Whether a decoded value has the shape of a command. Values read from the log are validated, not trusted.
 */
export function isKvCommand(value: unknown): value is KvCommand {
  if (typeof value !== 'object' || value === null) return false;
  const { kind, key, value: written, expected } = value as Record<string, unknown>;
  if (typeof key !== 'string' || !Number.isSafeInteger(written)) return false;
  return kind === 'write' || (kind === 'cas' && (expected === null || Number.isSafeInteger(expected)));
}

/**
 * Whether a decoded value is a command of another workload that shares the log. Such a workload marks its commands
 * with the time at which they were sent.
 */
export function isForeignCommand(value: unknown): boolean {
  return typeof value === 'object' && value !== null && 'sentAtMs' in value;
}

function requireCommand(command: unknown, meta: ApplyMeta): asserts command is KvCommand {
  if (!isKvCommand(command)) {
    throw new TypeError(
      `entry ${meta.index} of term ${meta.term} is not a command of the key-value workload: ${JSON.stringify(command)}`,
    );
  }
  if (command.padding !== undefined && !hasPadding(command.value, command.padding))
    throw new TypeError(`the padding of entry ${meta.index} of term ${meta.term} is corrupt`);
}
