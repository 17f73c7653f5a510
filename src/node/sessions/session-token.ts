import type { SessionId } from '../../common/sessions/session-record.ts';

/**
 * A session as plain data, with which another replica or process can continue it. A token records which
 * commands were unanswered when it was read, so read it again after each result. If a call's outcome must
 * survive this process, store the token together with the command before making the call.
 */
export interface SessionToken {
  readonly id: string;
  /**
   * The sequence numbers below `nextSequence` that were neither answered nor given up, in ascending order.
   */
  readonly unanswered: readonly number[];
  readonly nextSequence: number;
  readonly window: number;
}

export function formatSessionId({ index, salt }: SessionId): string {
  return `${index}.${salt}`;
}

/**
 * Validates a token from which a client session is resumed, and returns it with the parsed session id.
 *
 * @throws RangeError if no session could have produced this token.
 */
export function parseSessionToken(token: SessionToken): { id: SessionId; token: SessionToken } {
  const { id, unanswered, nextSequence, window } = (token ?? {}) as Partial<SessionToken>;
  const [, index = '', salt = ''] = /^(\d{1,16})\.([0-9a-f]{16})$/.exec(String(id)) ?? [];
  if (!isCount(Number(index))) throw invalidToken(`id ${String(id)}`);
  if (!isCount(nextSequence)) throw invalidToken(`nextSequence ${String(nextSequence)}`);
  if (!isCount(window)) throw invalidToken(`window ${String(window)}`);
  if (!Array.isArray(unanswered)) throw invalidToken(`unanswered ${String(unanswered)}`);
  let last = 0;
  for (const sequence of unanswered as readonly unknown[]) {
    if (!isCount(sequence) || sequence <= last || sequence >= nextSequence) {
      throw invalidToken(`unanswered ${String(sequence)}, which is not between ${last} and ${nextSequence}`);
    }
    last = sequence;
  }
  const [lowest = nextSequence] = unanswered;
  if (nextSequence - lowest > window)
    throw invalidToken(`unanswered ${lowest}, which is more than ${window} below nextSequence`);
  const copy = { id: `${index}.${salt}`, unanswered: [...unanswered], nextSequence, window };
  return { id: { index: Number(index), salt }, token: copy };
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && Number(value) >= 1;
}

function invalidToken(detail: string): RangeError {
  return new RangeError(`invalid session token: ${detail}`);
}
