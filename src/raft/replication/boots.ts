import type { MemberId, NodeId, ReplicaId } from '../identity.ts';
import { sameMember } from '../identity.ts';
import { isMember } from '../membership/configuration.ts';
import { currentConfiguration } from '../membership/membership.ts';
import type { RaftMessage } from '../message.ts';
import type { RaftState } from '../state.ts';
import { restartProgress } from './progress.ts';
import type { KnownBoot } from './state.ts';

/**
 * The number of senders whose boot number (restart count) a replica remembers. At this limit, it evicts the
 * record of a sender that is not a cluster member before it adds another.
 */
const KNOWN_MAX = 128;

/** Returns the highest known boot number (restart count) of a member, or null if none is known. */
export function bootOf(state: RaftState, member: MemberId): number | null {
  return knownBoot(state, member)?.boot ?? null;
}

export function knownBoot(state: RaftState, member: MemberId): KnownBoot | null {
  for (const known of state.boots) if (sameMember(known.member, member)) return known;
  return null;
}

/**
 * Records the sender's boot number, which increases at each restart. A restarted member may have lost entries
 * that it held only in memory, so the leader resets its replication progress.
 *
 * Vote and pre-vote requests are not recorded. They are what a copy of a data directory sends if it is
 * started elsewhere while the original is still running. The responses go to the original's address, so the
 * copy never becomes leader, and its higher boot number must not make peers drop the original's messages.
 */
export function recordBoot(state: RaftState, from: ReplicaId, message: RaftMessage): void {
  if (message.kind === 'RequestPreVote' || message.kind === 'RequestVote') return;
  const known = knownBoot(state, from);
  if (known === null || known.boot !== from.boot) raiseBoot(state, from, state.now);
  else {
    known.heardAt = state.now;
    known.isLost = false;
  }
}

/** Records the transport's report that the process of `peer` is gone. Its next message undoes that. */
export function recordLoss(state: RaftState, peer: NodeId): void {
  for (const known of state.boots) if (known.member.id === peer) known.isLost = true;
}

/**
 * Records a boot number that another member has seen. The report is no sign that the replica is still alive.
 *
 * Every reported number goes back to a message that `recordBoot` accepted somewhere, so that boot really happened. It began
 * after all lower boots of the same storage had ended. A report therefore only makes this replica drop delayed messages,
 * which Raft tolerates (paper 5.1), and those of a copied or rolled-back storage, which must not count. A late or repeated
 * report cannot harm an intact member: its current number is its highest, and a rollback notice names the boot that it is for.
 */
export function recordReportedBoot(state: RaftState, replica: ReplicaId): void {
  const known = knownBoot(state, replica);
  if (sameMember(replica, state.self) || replica.boot <= (known?.boot ?? 0)) return;
  raiseBoot(state, replica, known?.heardAt ?? null);
}

function raiseBoot(state: RaftState, from: ReplicaId, heardAt: number | null): void {
  const known = knownBoot(state, from);
  const latest = { boot: from.boot, heardAt, sinceRound: state.lastRound, isLost: false };
  if (known === null) {
    evictNonMember(state);
    state.boots.push({ member: { id: from.id, incarnation: from.incarnation }, ...latest });
  } else Object.assign(known, latest);
  const progress = state.progress.find(({ member }) => sameMember(member, from));
  if (progress === undefined || progress.boot === from.boot) return;
  if (progress.boot === null) progress.boot = from.boot;
  else restartProgress(progress, from.boot, state.log.lastIndex + 1);
}

function evictNonMember(state: RaftState): void {
  if (state.boots.length < KNOWN_MAX) return;
  const configuration = currentConfiguration(state);
  const nonMemberPosition = state.boots.findIndex(({ member }) => !isMember(configuration, member));
  if (nonMemberPosition >= 0) state.boots.splice(nonMemberPosition, 1);
}
