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

export interface ConnectedCaller {
  readonly name: string;
  /** The earliest expiry of its connected credentials. Null if none expires, or if only members of 0.13.0 have the caller. */
  readonly expiresAt: number | null;
}

/** Returns the callers that are connected to any member, beginning with those that expire first. */
export function connectedCallers(members: readonly MemberView[]): ConnectedCaller[] {
  const dates = new Map<string, number>();
  for (const { connected, expiries = [] } of members.flatMap(({ status }) => status?.callers ?? [])) {
    for (const name of connected) dates.getOrInsert(name, Infinity);
    for (const { name, expiresAt } of expiries)
      dates.set(name, Math.min(dates.get(name) ?? Infinity, expiresAt));
  }
  return [...dates]
    .sort(([a, first], [b, second]) => first - second || (a < b ? -1 : 1))
    .map(([name, dateMs]) => ({ name, expiresAt: dateMs === Infinity ? null : dateMs }));
}

function shortList(entries: readonly string[]): string {
  const others = entries.length - ENTRIES_SHOWN_MAX;
  return (
    entries.toSorted().slice(0, ENTRIES_SHOWN_MAX).join(', ') + (others > 0 ? ` and ${others} more` : '')
  );
}
