import type { Clock } from '../../platform/clock.ts';
import { type MemberId, type NodeId, sameMember } from '../../raft/identity.ts';
import { isVoter, members } from '../../raft/membership/configuration.ts';
import { currentConfiguration } from '../../raft/membership/membership.ts';
import { isQuorum } from '../../raft/membership/quorum.ts';
import type { RaftState } from '../../raft/state.ts';
import type { Negotiation } from '../negotiation/negotiation.ts';

/** How long an answer counts, as a multiple of `electionTimeoutMaxMs`. */
const ANSWER_LASTS_FOR = 2;

/**
 * Finds out whether a follower reaches enough voters to win an election. Followers do not talk to each other,
 * so one that reaches only its leader looks healthy. The probe is a feature query.
 */
export class QuorumProbe {
  readonly #state: RaftState;
  readonly #clock: Clock;
  readonly #negotiation: Negotiation;
  /** The voters that were probed last, and when each has last answered. */
  #answeredAt = new Map<NodeId, number | undefined>();

  constructor(state: RaftState, clock: Clock, negotiation: Negotiation) {
    this.#state = state;
    this.#clock = clock;
    this.#negotiation = negotiation;
    negotiation.onReport(({ from }) => {
      if (this.#answeredAt.has(from.id)) this.#answeredAt.set(from.id, clock.now());
    });
  }

  /** Asks the other voters, unless this follower and its leader are a quorum already. */
  probe(): void {
    const configuration = currentConfiguration(this.#state);
    if (isQuorum(configuration, (member) => this.#isSelfOrLeader(member))) return;
    const others = members(configuration).filter(
      (one) => isVoter(configuration, one) && !this.#isSelfOrLeader(one),
    );
    this.#answeredAt = new Map(others.map(({ id }) => [id, this.#answeredAt.get(id)]));
    for (const other of others) this.#negotiation.ask(other);
  }

  get reachesQuorum(): boolean {
    const since = this.#clock.now() - ANSWER_LASTS_FOR * this.#state.options.electionTimeoutMaxMs;
    return isQuorum(
      currentConfiguration(this.#state),
      (member) => this.#isSelfOrLeader(member) || (this.#answeredAt.get(member.id) ?? since) > since,
    );
  }

  #isSelfOrLeader(member: MemberId): boolean {
    const { self, leader } = this.#state;
    return sameMember(member, self) || (leader !== null && sameMember(member, leader));
  }
}
