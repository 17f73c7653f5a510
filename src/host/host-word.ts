import type { GroupId } from '../raft/identity.ts';
import type { Stillness } from '../raft/rest.ts';

export type Resting = ReadonlyMap<GroupId, Stillness>;

/** The content of a heartbeat from one host to another. */
export interface Word {
  /** The groups that the sender leads and that are quiescent, or that it offers to quiesce. */
  readonly led: Resting;
  /** The groups in which the sender is a quiescent follower of the receiver. */
  readonly followed: Resting;
}

export function encodeWord({ led, followed }: Word): Uint8Array {
  const listed = (groups: Resting): unknown =>
    [...groups].map(([group, { term, index }]) => [group, term, index]);
  return Buffer.from(JSON.stringify([listed(led), listed(followed)]));
}

/** Parses the body of a host heartbeat, or returns null if it is malformed. */
export function parseWord(body: Uint8Array): Word | null {
  try {
    const [led, followed] = JSON.parse(Buffer.from(body).toString());
    return { led: restingOf(led), followed: restingOf(followed) };
  } catch {
    return null;
  }
}

function restingOf(listed: readonly unknown[]): Resting {
  return new Map(
    listed.map((one) => {
      const [group, term, index] = one as readonly unknown[];
      if (typeof group !== 'string' || !Number.isSafeInteger(term) || !Number.isSafeInteger(index))
        throw new TypeError('malformed group in a host heartbeat');
      return [group, { term: term as number, index: index as number }];
    }),
  );
}
