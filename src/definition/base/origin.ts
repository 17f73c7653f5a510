// The origin of a call says who has made it. A call with an origin has `{ format, caller, user, lease, task }` in the place of its format (envelope.ts), so that its
// other fields keep their positions. Replicas that replay commands refuse such a command.
import { sha256Of } from '../../platform/bytes/digest.ts';

export interface Origin {
  /** The name in a credential. Only the member that has the connection adds it. */
  readonly caller?: string;
  /** The user whom the calling process has named. */
  readonly user?: string;
  /** The lease through which the command was called. The leader refuses it once that has ended. */
  readonly lease?: number;
  /** Likewise, the attempt at a task. */
  readonly task?: readonly [queue: string, id: string, token: number];
}

export const NO_ORIGIN: Origin = {};
export const USER_LENGTH_MAX = 255;

export function isUserName(user: unknown): user is string {
  return typeof user === 'string' && user !== '' && user.length <= USER_LENGTH_MAX && user.isWellFormed();
}

/** A field that only a later release knows may be a restriction, so it makes the call malformed. */
export function isOrigin(head: Origin): boolean {
  // Each call is checked several times, so this allocates nothing.
  let isNamed = false;
  for (const tag in head) {
    if (tag === 'format') continue;
    if (tag === 'caller' || tag === 'user' ? !isUserName(head[tag]) : !isFence(tag, head)) return false;
    isNamed = true;
  }
  return isNamed;
}

function isFence(tag: string, { lease, task }: Origin): boolean {
  if (tag === 'lease') return Number.isSafeInteger(lease);
  if (tag !== 'task' || !Array.isArray(task) || task.length !== 3) return false;
  return isUserName(task[0]) && isUserName(task[1]) && Number.isSafeInteger(task[2]);
}

/** Returns a short name of an origin, or null for a call without one. It is a part of stored keys, so it must never change. */
export function scopeOf({
  caller,
  user,
}: { readonly [Tag in 'caller' | 'user']?: string | undefined }): string | null {
  if (caller === undefined && user === undefined) return null;
  return sha256Of(JSON.stringify({ caller, user })).slice(0, 32);
}
