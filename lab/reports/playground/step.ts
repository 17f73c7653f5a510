import type { Effect } from '../../../src/raft/effect.ts';
import type { Role } from '../../../src/raft/event.ts';
import type { NodeId } from '../../../src/raft/identity.ts';
import type { Index, Term } from '../../../src/raft/log/entry.ts';
import { lastTerm } from '../../../src/raft/log/log.ts';
import type { Envelope } from '../../../src/raft/message.ts';
import type { RaftState } from '../../../src/raft/state.ts';
import type { Timers } from '../../../src/raft/timers.ts';
import type { Action } from './action.ts';

/**
 * One event in a playground run (a message arrival, a timer or a user action), with the effects that the Raft
 * core produced in response.
 */
export interface Step {
  readonly atMs: number;
  /** The replica that handled this event, or null for a user action on a network link or a message. */
  readonly replica: NodeId | null;
  readonly cause: Cause;
  /**
   * The state, before this step, of the replica that handled it. Null if the step involved no replica, or
   * that replica was down.
   */
  readonly before: StateBefore | null;
  readonly effects: readonly Effect[];
}

export type Cause =
  | { readonly kind: 'message'; readonly envelope: Envelope }
  | { readonly kind: 'timer'; readonly timers: readonly (keyof Timers)[] }
  /** A user action. `refused` is the reason if the action had no effect. */
  | { readonly kind: 'action'; readonly action: Action; readonly refused: string | null };

/** The part of a replica's state that determines how it responds to a vote request. */
export interface StateBefore {
  readonly role: Role;
  readonly term: Term;
  readonly votedFor: NodeId | null;
  readonly lastIndex: Index;
  readonly lastTerm: Term;
  /** Whether the replica is the leader, or had contact with one so recently that it refuses to vote. */
  readonly hasRecentLeader: boolean;
  /**
   * Whether the replica started so recently that it refuses to vote, because a read lease from before the
   * restart may still be valid.
   */
  readonly inVoteHoldOff: boolean;
}

export function before(state: RaftState, now: number): StateBefore {
  const { role, hardState, log, leaderHeardAt, silentUntil, options } = state;
  return {
    role,
    term: hardState.term,
    votedFor: hardState.votedFor?.id ?? null,
    lastIndex: log.lastIndex,
    lastTerm: lastTerm(log),
    hasRecentLeader:
      role === 'leader' || (leaderHeardAt !== null && now - leaderHeardAt < options.electionTimeoutMinMs),
    inVoteHoldOff: now < silentUntil,
  };
}
