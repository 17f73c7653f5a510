import type { ProposeRequest } from '../../../raft/message.ts';
import { MalformedFrame } from '../../../transport/errors.ts';
import { HeaderReader } from '../../../transport/wire/header-reader.ts';
import { HeaderWriter } from '../../../transport/wire/header-writer.ts';
import { readProposeRequest, writeProposeRequest } from '../../../transport/wire/propose.ts';

/**
 * The topic of an extension message whose body is a `ProposeRequest` with high-priority commands.
 * Both forms share one sequence of request ids and
 * are answered alike, so a request that is sent in both is still proposed at most once.
 */
export const PRIORITY_TOPIC = 'priority-proposals';

export function encodePriorityRequest(request: ProposeRequest): Uint8Array {
  const writer = new HeaderWriter();
  return writer.pack(writeProposeRequest(request, writer));
}

/** Returns null if the body is malformed. */
export function parsePriorityRequest(body: Uint8Array): ProposeRequest | null {
  try {
    const reader = new HeaderReader(body);
    reader.arrayLength('request');
    return readProposeRequest(reader, body);
  } catch (error) {
    if (error instanceof MalformedFrame) return null;
    throw error;
  }
}
