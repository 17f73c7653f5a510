import type { Index } from '../../../src/raft/log/entry.ts';

/**
 * The complete state of the key-value map: its contents, and a running hash of all the commands that produced
 * them.
 */
export interface KvSnapshot {
  readonly appliedIndex: Index;
  /**
   * `high` and `low` are the two halves of the running hash of all applied commands. A map that is restored
   * from the snapshot continues hashing from this value.
   */
  readonly high: number;
  readonly low: number;
  readonly values: readonly (readonly [key: string, value: number])[];
}

/**
 * The number of keys per snapshot chunk. It is low, so that even the small maps used in tests span several
 * chunks.
 */
const KEYS_PER_CHUNK = 16;

/**
 * Encodes a snapshot as JSON lines: a header with the number of keys, then one line per key in sorted order.
 * Encoding is lazy, so the snapshot must not change during iteration.
 */
export function* encodeKvSnapshot({ appliedIndex, high, low, values }: KvSnapshot): Iterable<Uint8Array> {
  const sorted = [...values].sort(([a], [b]) => (a < b ? -1 : 1));
  yield encode(`${JSON.stringify({ appliedIndex, high, low, keys: sorted.length })}\n`);
  for (let at = 0; at < sorted.length; at += KEYS_PER_CHUNK) {
    const lines = sorted.slice(at, at + KEYS_PER_CHUNK).map((pair) => `${JSON.stringify(pair)}\n`);
    yield encode(lines.join(''));
  }
}

/**
 * Decodes a snapshot from chunks of any size.
 *
 * @throws Error if the bytes are not in the format of `encodeKvSnapshot`.
 */
export async function decodeKvSnapshot(chunks: AsyncIterable<Uint8Array>): Promise<KvSnapshot> {
  const decoder = new TextDecoder('utf-8', { fatal: true });
  let text = '';
  for await (const chunk of chunks) text += decoder.decode(chunk, { stream: true });
  text += decoder.decode();
  const [head = '', ...lines] = text.split('\n');
  const { appliedIndex, high, low, keys } = JSON.parse(head) as Record<string, unknown>;
  const last = lines.pop();
  if (
    !isInteger(appliedIndex) ||
    !isInteger(high) ||
    !isInteger(low) ||
    keys !== lines.length ||
    last !== ''
  ) {
    throw new Error(
      `invalid snapshot of a key-value map: its header is ${head}, and ${lines.length} keys follow`,
    );
  }
  const values = lines.map((line): [string, number] => {
    const [key, value] = JSON.parse(line) as unknown[];
    if (typeof key !== 'string' || !isInteger(value))
      throw new Error(`invalid key-value pair in a snapshot: ${line}`);
    return [key, value];
  });
  return { appliedIndex, high, low, values };
}

function isInteger(value: unknown): value is number {
  return Number.isSafeInteger(value);
}

function encode(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}
