// The contract between a caller and the replica that serves one of its watches. Nothing of it is stored.
//
// The caller sends a `WatchRequest`, and the replica answers with a series of messages:
//
//     no bytes                   the replica serves the watch. If the caller has no result yet, this follows a linearizable read,
//                                unless a migration holds that up
//     a digest, then an outcome  the result of the query, which uses up the caller's credit
//     only a digest              the same, if the caller already has that result, but has asked for a fresh run
//
// Apart from the first, a message needs a credit. The caller grants one only while a viewer waits, so a slow viewer causes no run.
import { bufferOf } from '../../platform/bytes/buffer-of.ts';
import { sha256 } from '../../platform/bytes/digest.ts';

/**
 * The key of an internal option of `subscribe`, which makes the subscription a watch of this encoded query. Any object that
 * passes `subscribe` on to a node or a client can thus watch. The symbol is registered, for a program with two copies of Kontiki.
 */
export const watchedCall: unique symbol = Symbol.for('kontiki.watchedCall');

export interface WatchRequest {
  /** The encoded query. Watches are equal if these bytes are. */
  readonly call: Uint8Array;
  /** The digest of the caller's latest result, or null if it has none. */
  readonly known: string | null;
  /** Whether the query must run and answer, as for a read, even if nothing that it reads has changed. */
  readonly isFresh: boolean;
  readonly hasCredit: boolean;
}

/** One result of a query. Equal watches get the same object as their event. */
export interface WatchedResult {
  readonly digest: string;
  readonly outcome: Uint8Array;
}

export const ACCEPTED: Uint8Array = new Uint8Array(0);
/** A digest is this many hexadecimal digits of a SHA-256. */
const DIGEST_LENGTH = 32;

/** Returns the message for an encoded outcome. It has memory of its own, because a replica keeps it. */
export function encodeResult(outcome: Uint8Array): Uint8Array {
  const digest = sha256();
  digest.update(outcome);
  const message = Buffer.allocUnsafeSlow(DIGEST_LENGTH + outcome.length);
  message.write(digest.finish(), 0, DIGEST_LENGTH, 'latin1');
  message.set(outcome, DIGEST_LENGTH);
  return message;
}

export function parseResult(message: Uint8Array): WatchedResult {
  return { digest: digestIn(message), outcome: message.subarray(DIGEST_LENGTH) };
}

export function digestIn(message: Uint8Array): string {
  return bufferOf(message).toString('latin1', 0, DIGEST_LENGTH);
}

export function withoutOutcome(message: Uint8Array): Uint8Array {
  return message.subarray(0, DIGEST_LENGTH);
}

/** Returns a text by which a map can find equal calls. */
export function keyOfCall(call: Uint8Array): string {
  return bufferOf(call).toString('latin1');
}
