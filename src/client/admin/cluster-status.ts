import { AdminFailed } from '../../common/admin/errors.ts';
import { startingMsOf } from '../../common/admin/starting.ts';
import type { NodeStatus } from '../../common/status/node-status.ts';
import type { NodeId } from '../../raft/identity.ts';
import { members } from '../../raft/membership/configuration.ts';
import type { Survey } from './survey.ts';

/** The result of `Admin.status`. */
export interface ClusterStatus {
  /** The members of the latest configuration and any other replica that answered, sorted by id. */
  readonly members: readonly MemberStatus[];
  /** Present if the client's `members` lead to different clusters, or not to its `clusterId`. Other calls then fail. */
  readonly conflict?: string;
}

/** The answer of one member. Exactly one of `status` and `error` is null. */
export interface MemberStatus {
  /** Empty if only the address was given, and nothing answered there. */
  readonly id: NodeId;
  readonly address: string;
  readonly status: NodeStatus | null;
  /** `code` and `reason` are those of an `AdminFailed` or `AdminRefused` error. */
  readonly error: { readonly code: string; readonly reason?: string; readonly message: string } | null;
  /** Present with an `error` if the member's host is still opening the group. It is the time that this has taken so far. */
  readonly startingMs?: number;
}

/** @param unanswered - The error for the members whose answers are outstanding. */
export function clusterStatusOf(survey: Survey, unanswered: Error | null): ClusterStatus {
  const listed = new Map<string, MemberStatus>();
  for (const { id, address, status } of survey.answersOf(undefined))
    listed.set(id, { id, address, status, error: null });
  const [latest] = survey.clusterId === null ? [] : survey.answersOf(survey.clusterId);
  const { replies } = survey;
  // Without a known leader, the configuration may be outdated, so an endpoint that it lacks may still be a member.
  const expected = [
    ...(latest === undefined ? [] : members(latest.status.configuration)),
    ...(latest?.status.leader ? [] : replies.filter(({ status }) => status === null)),
  ];
  for (const { id, address } of expected) {
    if (id === '' ? listed.values().some((one) => one.address === address) : listed.has(id)) continue;
    const error =
      replies.find((reply) => reply.id === id && reply.address === address)?.error ??
      new AdminFailed(`no answer: ${unanswered?.message}`, { reason: 'timed-out' });
    const reason = 'reason' in error ? { reason: String(error.reason) } : {};
    const startingMs = startingMsOf(error);
    listed.set(id || ` ${address}`, {
      id,
      address,
      status: null,
      error: { code: error.code, ...reason, message: error.message },
      ...(startingMs !== undefined && { startingMs }),
    });
  }
  return { members: [...listed.values()].sort((a, b) => Number(a.id > b.id) - Number(a.id < b.id)) };
}
