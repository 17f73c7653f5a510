import { bufferOf } from '../../../platform/bytes/buffer-of.ts';
import type { ProposeAnswer } from '../../../raft/message.ts';

/**
 * The topic of an extension message that accepts only the first proposals of a request. The follower sends the others
 * again, in its next request.
 */
export const PARTIAL_TOPIC = 'partial-proposals';

export type PartialAnswer = Extract<ProposeAnswer, { readonly accepted: true }> & {
  readonly count: number;
  /** How many proposals the leader wants in the next request, however few it has taken. Without it, the follower decides. */
  readonly wanted?: number | undefined;
};

/**
 * The body has the request's boot and sequence, the first entry's index and term, and the count, as little-endian doubles. `wanted`
 * may follow them.
 */
const FIELDS = 5;

export function encodePartialAnswer({ requestId, first, count, wanted }: PartialAnswer): Uint8Array {
  const values = [requestId.boot, requestId.sequence, first.index, first.term, count];
  if (wanted !== undefined) values.push(wanted);
  const body = Buffer.alloc(8 * values.length);
  for (const [at, value] of values.entries()) body.writeDoubleLE(value, 8 * at);
  return body;
}

/** Returns null if the body is malformed. */
export function parsePartialAnswer(body: Uint8Array): PartialAnswer | null {
  if (body.length < 8 * FIELDS) return null;
  const length = Math.min(FIELDS + 1, Math.floor(body.length / 8));
  const values = Array.from({ length }, (_, at) => bufferOf(body).readDoubleLE(8 * at));
  if (!values.every((value) => Number.isSafeInteger(value) && value >= 0)) return null;
  const [boot = 0, sequence = 0, index = 0, term = 0, count = 0, wanted] = values;
  return {
    kind: 'ProposeAnswer',
    requestId: { boot, sequence },
    accepted: true,
    first: { index, term },
    count,
    wanted,
  };
}
