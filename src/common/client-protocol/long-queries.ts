import { encodeOutcome } from './client-answer.ts';

/**
 * A long query can block a replica's thread, and the replica then looks like one that has failed. A client that
 * resent the query to each new leader would block a quorum, so it must know beforehand which queries are long.
 *
 * A replica whose state machine declares any sends a notice at the start of each channel. The notice has the form of
 * an answer to request 0, which no client makes and earlier clients ignore, so it needs no new protocol version. Only
 * after the notice may a client send the requests `short-read` and `withdraw`.
 */
export type LongQueries = 'none' | 'some' | 'all';

/** On the wire, the notice is one byte, which is an index into this list. */
const SCOPES: readonly LongQueries[] = ['none', 'some', 'all'];
export const NOTICE_ID = 0;

export function encodeNotice(scope: LongQueries): Uint8Array {
  return encodeOutcome(NOTICE_ID, { kind: 'answered', payload: Uint8Array.of(SCOPES.indexOf(scope)) });
}

export function decodeNotice(payload: Uint8Array): LongQueries {
  return SCOPES[payload[0] ?? 0] ?? 'none';
}
