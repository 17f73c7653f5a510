import { encodeOutcome } from './client-answer.ts';

/**
 * What a replica announces at the start of each channel, and again when `isStuck` changes. The notice has the form of an
 * answer to request 0, which no client makes and earlier clients ignore, so it needs no new protocol version.
 */
export interface Notice {
  /** Unless this is `none`, the client may send the requests `short-read` and `withdraw`. */
  readonly longQueries: LongQueries;
  /** Whether the client may mark requests as high-priority. An earlier release would close the channel. */
  readonly takesPriority: boolean;
  /** Whether the client may send the request `barrier`. It also means that reads are linearizable by default. */
  readonly takesBarriers: boolean;
  /** Whether the client may send the request `watch`. */
  readonly takesWatches: boolean;
  /** Whether the replica is neither current nor catching up, so that its subscriptions and watches may be stale. */
  readonly isStuck: boolean;
}

/**
 * A long query can block a replica's thread, and the replica then looks like one that has failed. A client that
 * resent the query to each new leader would block a quorum, so it must know beforehand which queries are long.
 */
export type LongQueries = 'none' | 'some' | 'all';

export const NOTICE_ID = 0;
/** The defaults for a replica that has sent no notice. */
export const NO_NOTICE: Notice = {
  longQueries: 'none',
  takesPriority: false,
  takesBarriers: false,
  takesWatches: false,
  isStuck: false,
};

/** On the wire, the notice has one byte for each field, and a missing byte means false. The first is an index into this list. */
const SCOPES: readonly LongQueries[] = ['none', 'some', 'all'];

export function encodeNotice({
  longQueries,
  takesPriority,
  takesBarriers,
  takesWatches,
  isStuck,
}: Notice): Uint8Array {
  const payload = Uint8Array.of(
    SCOPES.indexOf(longQueries),
    Number(takesPriority),
    Number(takesBarriers),
    Number(takesWatches),
    ...(isStuck ? [1] : []),
  );
  return encodeOutcome(NOTICE_ID, { kind: 'answered', payload });
}

export function decodeNotice(payload: Uint8Array): Notice {
  return {
    longQueries: SCOPES[payload[0] ?? 0] ?? 'none',
    takesPriority: payload[1] === 1,
    takesBarriers: payload[2] === 1,
    takesWatches: payload[3] === 1,
    isStuck: payload[4] === 1,
  };
}
