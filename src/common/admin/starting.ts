import type { GroupId } from '../../raft/identity.ts';
import { AdminRefused } from './errors.ts';

/**
 * Returns the refusal of a host that is still opening a group, which takes long with a large state. Clients of earlier
 * releases must see a reason that they know, so only the field `startingMs` distinguishes it from that of a missing group.
 */
export function stillStarting(group: GroupId, elapsedMs: number): AdminRefused {
  const startingMs = Math.max(0, Math.round(elapsedMs));
  const message = `the replica of group ${group} is still starting after ${Math.round(startingMs / 1000)} s`;
  return Object.assign(new AdminRefused(message, { reason: 'unknown-group' }), { startingMs });
}

/** Returns undefined unless the error is one of `stillStarting`. */
export function startingMsOf(error: unknown): number | undefined {
  const { startingMs } = Object(error);
  return typeof startingMs === 'number' ? startingMs : undefined;
}

/** Whether a server has refused a call, and will do so until an operator changes something. */
export function isLastingRefusal(error: unknown): error is AdminRefused {
  return error instanceof AdminRefused && startingMsOf(error) === undefined;
}
