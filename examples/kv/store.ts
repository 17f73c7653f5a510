import { CommandRefused, type StateMachine } from 'kontiki';

export type Command =
  | { readonly kind: 'put'; readonly key: string; readonly value: string }
  | { readonly kind: 'delete'; readonly key: string };

/** The result of a command: the key's previous value, or null if it had none. */
export type Result = { readonly previous: string | null };

export type Query = { readonly kind: 'get'; readonly key: string } | { readonly kind: 'dump' };

type Entry = readonly [key: string, value: string];

/** Lines are batched into chunks of about this size, because each chunk costs a write and a checksum. */
const CHUNK_CHARACTERS = 64 * 1024;

/**
 * The replicated state machine: a map from keys to values. It is the only part that an application has to
 * supply.
 */
export class Store implements StateMachine<Command, Result, Query, string | null> {
  #values = new Map<string, string>();

  apply(command: Command): Result {
    if (!isCommand(command)) throw new CommandRefused('expected a put or a delete, with strings');
    const previous = this.#values.get(command.key) ?? null;
    if (command.kind === 'put') this.#values.set(command.key, command.value);
    else this.#values.delete(command.key);
    return { previous };
  }

  query(query: Query): string | null {
    if (query?.kind === 'dump') return this.dump();
    if (query?.kind === 'get' && typeof query.key === 'string') return this.#values.get(query.key) ?? null;
    throw new CommandRefused('expected a dump, or a get with a key');
  }

  /**
   * Returns the state as of this call, even though `apply` keeps running while the chunks are read. The list
   * of entries is copied now and serialized later. The strings are shared, so the copy costs two references
   * per key.
   *
   * The format is one JSON line per entry, in the map's insertion order. That order is the same on every
   * replica, even after a restore. All replicas therefore produce identical bytes at the same log index,
   * which lets a new leader resume an interrupted snapshot transfer.
   */
  snapshot(): Iterable<Uint8Array> {
    return encodeLines([...this.#values]);
  }

  /**
   * Replaces the state after reading the complete snapshot. If reading fails partway, the state is unchanged.
   */
  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const values = new Map<string, string>();
    const decoder = new TextDecoder('utf-8', { fatal: true });
    let partialLine = '';
    const consume = (text: string): void => {
      const lines = (partialLine + text).split('\n');
      partialLine = lines.pop() ?? '';
      for (const line of lines) values.set(...(JSON.parse(line) as Entry));
    };
    // A chunk can end anywhere, even in the middle of a line or a multi-byte character.
    for await (const chunk of chunks) consume(decoder.decode(chunk, { stream: true }));
    consume(decoder.decode());
    if (partialLine !== '')
      throw new Error(`the snapshot ends in the middle of a line: ${partialLine.slice(0, 80)}`);
    this.#values = values;
  }

  /**
   * Returns the state that this replica has applied, as JSON with sorted keys. It may lag behind the leader.
   */
  dump(): string {
    return JSON.stringify(Object.fromEntries([...this.#values].sort(([a], [b]) => (a < b ? -1 : 1))));
  }
}

/** A caller can send any value, and any error but a refusal would stop every replica. */
function isCommand(command: unknown): boolean {
  const { kind, key, value } = Object(command);
  return typeof key === 'string' && (kind === 'delete' || (kind === 'put' && typeof value === 'string'));
}

function* encodeLines(entries: readonly Entry[]): Generator<Uint8Array> {
  const encoder = new TextEncoder();
  let lines = '';
  for (const entry of entries) {
    lines += `${JSON.stringify(entry)}\n`;
    if (lines.length < CHUNK_CHARACTERS) continue;
    yield encoder.encode(lines);
    lines = '';
  }
  if (lines !== '') yield encoder.encode(lines);
}
