import { Revocations } from '../../../../src/transport/revocations.ts';
import type { MemberView } from '../cluster-view.ts';

interface CallerFinding {
  readonly kind: string;
  readonly member: string | null;
  readonly message: string;
  readonly advice: string;
}

const ENTRIES_SHOWN_MAX = 10;

export function unreadLists(members: readonly MemberView[]): CallerFinding[] {
  return members.flatMap(({ id, status }) => {
    const problem = status?.callers?.revokedProblem ?? null;
    if (problem === null) return [];
    const message = `${id} keeps its previous list of revoked callers, and adds any valid entries of the new one: ${problem}.`;
    return {
      kind: 'revoked-unreadable',
      member: id,
      message,
      advice: 'Correct the list. The member reads it again by itself.',
    };
  });
}

/** These are notes, because the lists differ in the middle of every restart that changes KONTIKI_REVOKED. */
export function differingLists(members: readonly MemberView[]): CallerFinding[] {
  const lists = members.flatMap(({ id, status }) =>
    status?.callers === undefined ? [] : { id, own: new Revocations(status.callers.revoked) },
  );
  const all = new Set(lists.flatMap(({ own }) => own.entries));
  return lists.flatMap(({ id, own }) => {
    const lacking = [...all].filter((entry) => !own.covers(entry));
    if (lacking.length === 0) return [];
    const message = `${id} still accepts callers that other members have revoked: ${shortList(lacking)}.`;
    return {
      kind: 'revoked-differs',
      member: id,
      message,
      advice: 'Give every member the same KONTIKI_REVOKED and KONTIKI_REVOKED_FILE.',
    };
  });
}

/** Returns a line that names the connected callers, or none if there are none. */
export function connectedCallers(members: readonly MemberView[]): string[] {
  const names = new Set(members.flatMap(({ status }) => status?.callers?.connected ?? []));
  return names.size === 0 ? [] : [`Connected callers: ${shortList([...names])}`];
}

function shortList(entries: readonly string[]): string {
  const others = entries.length - ENTRIES_SHOWN_MAX;
  return (
    entries.toSorted().slice(0, ENTRIES_SHOWN_MAX).join(', ') + (others > 0 ? ` and ${others} more` : '')
  );
}
