import { isStoringVote, noVoteWait } from '../../../src/raft/election/slow-votes.ts';
import type { MemberId, NodeId } from '../../../src/raft/identity.ts';
import type { Envelope } from '../../../src/raft/message.ts';
import { noFreshness } from '../../../src/raft/reads/state.ts';
import type { RaftState } from '../../../src/raft/state.ts';
import { canonical } from './canonical.ts';
import { mayHappen, type Scope } from './scope.ts';

/**
 * Returns the canonical form of a core, without the differences that no step of a search can observe. The
 * tests check that states with equal forms have equal successors.
 */
export function coreForm(state: RaftState, scope: Scope): string {
  const { now, timers, self } = state;
  const isWiped = (id: NodeId): boolean =>
    mayHappen(scope, 'wipe', id) || scope.preparation.includes(`wipe ${id}`);
  const restarts = ({ id }: MemberId): boolean =>
    isWiped(id) || mayHappen(scope, 'crash', id) || scope.preparation.includes(`crash ${id}`);
  const form = canonical({
    ...state,
    // The step `timeout` advances the clock past any election timeout, so it only matters whether one is set.
    timers: { ...timers, election: timers.election === null ? null : now },
    voteWait: { ...noVoteWait, storingSince: isStoringVote(state) ? now : null },
    // This list and the next are only ever searched, so their order does not matter.
    votes: state.votes.toSorted(byMember),
    // A peer's boot number matters only if it can change, and the time of its last message only if a
    // successor can ask to join. `sinceRound` decides only about a notice that the network does not carry,
    // and `isLost` only about leadership transfers and quiescence, which no step begins.
    boots: state.boots
      .filter(({ member }) => restarts(member))
      .map((known) => ({
        ...known,
        sinceRound: 0,
        isLost: false,
        heardAt: isWiped(known.member.id) ? known.heardAt : now,
      }))
      .sort(byMember),
    // The network removes the timestamps on which the staleness bounds of local reads rest.
    freshness: noFreshness,
    reads: state.reads.map((read) => ({ ...read, stamp: null })),
    progress: state.progress.map((progress) => ({
      ...progress,
      stamped: null,
      provenFreshness: null,
      boot: restarts(progress.member) ? progress.boot : null,
    })),
  });
  // The id of a read appears in messages and in the checkers' memory, so its absolute value matters.
  return mayHappen(scope, 'read', self.id) ? `${form}${state.lastSequence}` : form;
}

/**
 * Removes the absolute times from a message. They serve only to bound the staleness of local reads, and would
 * make two replicas with the same canonical form send different messages.
 */
export function withoutStamps(envelope: Envelope): Envelope {
  const { message } = envelope;
  if (message.kind === 'Heartbeat') return { ...envelope, message: { ...message, freshness: null } };
  if (message.kind === 'HeartbeatResponse') return { ...envelope, message: { ...message, stamp: 0 } };
  return envelope;
}

function byMember(a: { readonly member: MemberId }, b: { readonly member: MemberId }): number {
  return a.member.incarnation < b.member.incarnation ? -1 : 1;
}
