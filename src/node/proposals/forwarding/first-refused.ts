import { ProposalDropped } from '../../../common/errors.ts';
import { bufferOf } from '../../../platform/bytes/buffer-of.ts';
import type { RequestId } from '../../../raft/identity.ts';

/**
 * The topic of an extension message that refuses the first proposal of a request, because it exceeds the weight limit. The leader
 * has appended none of the request, and the follower sends the other proposals again.
 */
export const FIRST_REFUSED_TOPIC = 'first-refused';

export interface FirstRefused {
  readonly requestId: RequestId;
  readonly refusal: Error;
}

/** The body has the request's boot and sequence as little-endian doubles, an unused zero byte, and the message. */
const MESSAGE_AT = 17;

export function encodeFirstRefused({ requestId, refusal }: FirstRefused): Uint8Array {
  const head = Buffer.alloc(MESSAGE_AT);
  head.writeDoubleLE(requestId.boot, 0);
  head.writeDoubleLE(requestId.sequence, 8);
  return Buffer.concat([head, Buffer.from(refusal.message)]);
}

/** Returns null if the body is malformed. */
export function parseFirstRefused(body: Uint8Array): FirstRefused | null {
  if (body.length < MESSAGE_AT) return null;
  const bytes = bufferOf(body);
  return {
    requestId: { boot: bytes.readDoubleLE(0), sequence: bytes.readDoubleLE(8) },
    refusal: new ProposalDropped(bytes.toString('utf8', MESSAGE_AT), { reason: 'too-large' }),
  };
}
