import { types } from 'node:util';
import { isPromiseLike } from '../../../../src/platform/promise-like.ts';
import { type Environment, withEnvironment } from '../../sandbox/environment.ts';
import { printBriefly } from '../../search/print.ts';
import { FaultFound, fail } from '../fault.ts';
import type { UntypedStateMachine } from './untyped-machine.ts';

type Chunks = Iterable<Uint8Array> | AsyncIterable<Uint8Array>;

/** Calls the state machine's `snapshot` now, and returns a function that reads the snapshot's content later. */
export function beginSnapshot(machine: UntypedStateMachine, environment: Environment): () => Promise<Buffer> {
  const chunks = takeSnapshot(machine, environment);
  if (chunks === undefined) fail('snapshot-forgets', 'snapshot() returned nothing: is a `return` missing?');
  if (!isPromiseLike(chunks)) return () => withEnvironment(environment, () => read(chunks));
  // Returning a promise from `snapshot()` is reported as a bug below. Ignore a later rejection of that
  // promise, so that it does not become an unhandled rejection.
  chunks.then(undefined, () => {});
  return fail(
    'snapshot-forgets',
    'snapshot() returned a promise, but must return its chunks synchronously: remove `async`, or write `async *snapshot()`',
  );
}

/**
 * Yields a snapshot's content in chunks whose boundaries differ from those that `snapshot` produced, because
 * `restore` must not rely on them.
 *
 * @param isPersistent - Makes the chunks fewer, because each may cost a write.
 */
export async function* piecesOf(
  content: Uint8Array,
  isPersistent: boolean,
  onEnd: () => void,
): AsyncGenerator<Uint8Array> {
  const smallest = content.length <= SHORT_BYTES ? 1 : PIECE_BYTES;
  const piecesMax = isPersistent ? PERSISTENT_PIECES_MAX : PIECES_MAX;
  const bytes = Math.max(smallest, Math.floor(content.length / piecesMax) | 1);
  for (let from = 0; from < content.length; from += bytes)
    yield Buffer.from(content.subarray(from, from + bytes));
  onEnd();
}

function takeSnapshot(machine: UntypedStateMachine, environment: Environment): Chunks | undefined {
  try {
    return withEnvironment(environment, () => machine.snapshot?.());
  } catch (error) {
    return failSnapshot(error);
  }
}

async function read(chunks: Chunks): Promise<Buffer> {
  const parts: Buffer[] = [];
  try {
    for await (const chunk of chunks) parts.push(bytesOf(chunk));
  } catch (error) {
    if (error instanceof FaultFound) throw error;
    return failSnapshot(error);
  }
  return Buffer.concat(parts);
}

function bytesOf(chunk: unknown): Buffer {
  if (types.isUint8Array(chunk)) return Buffer.from(chunk);
  return fail(
    'snapshot-forgets',
    `snapshot() returned ${printBriefly(chunk)} as a chunk, but chunks must be bytes: use Buffer.from(text)`,
  );
}

function failSnapshot(error: unknown): never {
  fail('snapshot-forgets', `snapshot() threw ${String(error)}`);
}

/**
 * The size of the chunks in which a snapshot is passed to the user's `restore`. It is odd, so that chunk
 * boundaries fall inside multi-byte numbers and characters and expose code that does not handle this.
 */
const PIECE_BYTES = 61;
/**
 * A snapshot up to this size is restored one byte per chunk, which exposes code that reads only one chunk or
 * decodes each chunk separately.
 */
const SHORT_BYTES = 512;

/** A `restore` that joins each chunk to all earlier ones takes time in proportion to their number. */
const PIECES_MAX = 1_000;
const PERSISTENT_PIECES_MAX = 16;
