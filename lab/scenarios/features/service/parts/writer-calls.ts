// Follows the messages between a member and its SQL writers, which shows what SQLite runs without asking Kontiki.
import type { Work } from '../../../../../src/sqlite/database/commands/commands.ts';
import type { Reply, Request } from '../../../../../src/sqlite/database/writer/messages.ts';
import { type SimulatedChild, watchChildren } from '../../../../worlds/world/simulated/service/sql-child.ts';
import type { SimulatedThread } from '../../../../worlds/world/simulated/service/thread.ts';

export interface WriterFollower {
  onCall?(call: Request): void;
  /** Called when the writer has carried a call out, before its reply is sent. */
  onResult?(call: Request, result: unknown): void;
}

/** Calls `follow` for each writer that the member's thread starts. */
export function followWriters(
  worker: SimulatedThread,
  follow: (writer: SimulatedChild) => WriterFollower,
): void {
  watchChildren(worker, (child) => {
    const calls = new Map<number, Request>();
    let follower: WriterFollower | undefined;
    child.taps.push({
      toChild(requests: readonly Request[]) {
        if (requests[0]?.[1] === 'start') follower = follow(child);
        for (const call of follower === undefined ? [] : requests) {
          calls.set(call[0], call);
          follower?.onCall?.(call);
        }
      },
      toParent([kind, id, result]: Reply) {
        const call = calls.get(id);
        calls.delete(id);
        if (call !== undefined && kind === 'result') follower?.onResult?.(call, result);
      },
    });
  });
}

/** Returns the commands whose SQL a call has run, in a trial or for good. */
export function workDoneBy([, method, [work, upcoming]]: Request, result: unknown): Work[] {
  if (method === 'try') return result === 'late' ? [] : [work as Work];
  if (method !== 'run') return [];
  return [work as Work, ...(upcoming as Work[])].slice(0, Object(result).outcomes?.length ?? 0);
}
