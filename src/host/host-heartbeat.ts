import type { GroupId } from '../raft/identity.ts';
import type { IdleState } from '../raft/quiescence.ts';

export type QuiescentGroups = ReadonlyMap<GroupId, IdleState>;

/** The content of a heartbeat from one host to another. */
export interface HostHeartbeatBody {
  /**
   * The idle groups that the sender leads, whose own Raft heartbeats it has suspended (quiescence) or
   * proposes to suspend.
   */
  readonly led: QuiescentGroups;
  /**
   * The idle groups in which the sender follows the receiver and has agreed to do without Raft heartbeats
   * (quiescence).
   */
  readonly followed: QuiescentGroups;
}

export function encodeHostHeartbeat({ led, followed }: HostHeartbeatBody): Uint8Array {
  const listed = (groups: QuiescentGroups): unknown =>
    [...groups].map(([group, { term, index }]) => [group, term, index]);
  return Buffer.from(JSON.stringify([listed(led), listed(followed)]));
}

/** Parses the body of a host heartbeat, or returns null if it is malformed. */
export function parseHostHeartbeat(body: Uint8Array): HostHeartbeatBody | null {
  try {
    const [led, followed] = JSON.parse(Buffer.from(body).toString());
    return { led: parseGroups(led), followed: parseGroups(followed) };
  } catch {
    return null;
  }
}

function parseGroups(listed: readonly unknown[]): QuiescentGroups {
  return new Map(
    listed.map((one) => {
      const [group, term, index] = one as readonly unknown[];
      if (typeof group !== 'string' || !Number.isSafeInteger(term) || !Number.isSafeInteger(index))
        throw new TypeError('malformed group in a host heartbeat');
      return [group, { term: term as number, index: index as number }];
    }),
  );
}
