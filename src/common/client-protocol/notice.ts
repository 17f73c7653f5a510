import { MalformedFrame } from '../../transport/errors.ts';
import type { HeaderReader } from '../../transport/wire/header-reader.ts';
import { HeaderWriter } from '../../transport/wire/header-writer.ts';

/** What a replica announces at the start of each channel, and again when `isStuck` changes. */
export interface Notice {
  /** Unless this is `none`, the client may send the requests `short-read` and `withdraw`. */
  readonly longQueries: LongQueries;
  /** Whether reads are linearizable by default, so that the request `barrier` can take the place of one. */
  readonly takesBarriers: boolean;
  /** Whether the replica is neither current nor catching up, so that its subscriptions and watches may be stale. */
  readonly isStuck: boolean;
}

/**
 * A long query can block a replica's thread, and the replica then looks like one that has failed. A client that
 * resent the query to each new leader would block a quorum, so it must know beforehand which queries are long.
 */
export type LongQueries = 'none' | 'some' | 'all';

/** The values until a replica's notice has arrived. */
export const NO_NOTICE: Notice = { longQueries: 'none', takesBarriers: false, isStuck: false };

// On the wire, the notice is an answer of the kind `answered` to request 0, without an applied index. Its payload has one byte
// for each field, and a missing byte means false. Bytes 1 and 3 are unused, and always 1.
const KIND = 'answered';
const FIELD_COUNT = 2;
const LONG_QUERIES_AT = 0;
const BARRIERS_AT = 2;
const STUCK_AT = 4;
const SCOPES: readonly LongQueries[] = ['none', 'some', 'all'];

export function encodeNotice({ longQueries, takesBarriers, isStuck }: Notice): Uint8Array {
  const payload = new Uint8Array(isStuck ? STUCK_AT + 1 : STUCK_AT).fill(1);
  payload[LONG_QUERIES_AT] = SCOPES.indexOf(longQueries);
  payload[BARRIERS_AT] = Number(takesBarriers);
  return new HeaderWriter().checkedText(KIND).integer('id', 0).pack([payload]);
}

export function isNotice(kind: string, fieldCount: number): boolean {
  return kind === KIND && fieldCount === FIELD_COUNT;
}

/** Reads the rest of a notice, after its kind. */
export function readNotice(reader: HeaderReader, message: Uint8Array): Notice {
  if (reader.integer('id') !== 0) throw new MalformedFrame('an answer lacks its applied index');
  const payload = message.subarray(reader.position);
  return {
    longQueries: SCOPES[payload[LONG_QUERIES_AT] ?? 0] ?? 'none',
    takesBarriers: payload[BARRIERS_AT] === 1,
    isStuck: payload[STUCK_AT] === 1,
  };
}
