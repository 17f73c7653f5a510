import type { Clock } from '../../platform/clock.ts';
import { type NodeId, type ReplicaId, sameMember } from '../../raft/identity.ts';
import { isVoter, members } from '../../raft/membership/configuration.ts';
import { currentConfiguration } from '../../raft/membership/membership.ts';
import { isQuorum } from '../../raft/membership/quorum.ts';
import { bootOf } from '../../raft/replication/boots.ts';
import type { RaftState } from '../../raft/state.ts';
import type { Emit } from '../base/events.ts';

/** The messages of one earlier boot of a member that have arrived without a break. */
interface Sighting {
  readonly boot: number;
  readonly firstAt: number;
  readonly lastAt: number;
}

/**
 * A member without a leader campaigns within this multiple of `electionTimeoutMaxMs`, so a longer silence is
 * a break.
 */
const BREAK_AFTER = 3;

/**
 * Explains a cluster that has no leader because the storages of members were rolled back.
 *
 * A leader has such a member replaced. If a majority is rolled back, there is no leader: the members ignore
 * each other on purpose, because a leader among them could lack acknowledged writes. They know that only in
 * memory, so the restart that an unexplained outage invites would lose those writes. This class only reports,
 * and changes no decision.
 */
export class RollbackWatch {
  readonly #state: RaftState;
  readonly #clock: Pick<Clock, 'now'>;
  readonly #emit: Emit;
  readonly #sightings = new Map<NodeId, Sighting>();
  #hasEmitted = false;

  constructor(state: RaftState, clock: Pick<Clock, 'now'>, emit: Emit) {
    this.#state = state;
    this.#clock = clock;
    this.#emit = emit;
  }

  /**
   * The members, possibly including this one, that are running from a storage whose later boot is known. One
   * message of an earlier boot may just have been delayed, so they must have kept arriving for an election
   * timeout.
   */
  get members(): NodeId[] {
    const { electionTimeoutMinMs, electionTimeoutMaxMs } = this.#state.options;
    const since = this.#clock.now() - BREAK_AFTER * electionTimeoutMaxMs;
    return [...this.#sightings]
      .filter(([, { firstAt, lastAt }]) => lastAt > since && lastAt - firstAt >= electionTimeoutMinMs)
      .map(([id]) => id)
      .sort();
  }

  /** Says what has happened and what to do, or is null if no member is known to be rolled back. */
  get report(): string | null {
    const rolledBack = this.members;
    if (rolledBack.length === 0) return null;
    const intact = this.#votersBesides(rolledBack).join(', ');
    const cause = `the storage of ${rolledBack.join(', ')} was rolled back to an older copy`;
    if (this.#canElect(rolledBack)) return `${cause}, and is replaced once ${intact} have elected a leader`;
    const remedy = intact === '' ? 'the most recent directory' : `the directory of ${intact}`;
    return (
      `${cause}, so the members elect no leader, which could lack acknowledged writes. Do not restart them: they would forget ` +
      `the rollback. Put the current disks back, or stop all members and run \`kontiki recover\` on ${remedy}`
    );
  }

  /** Records a message of a member, or a peer's report of a later boot of this replica. */
  saw(replica: ReplicaId, laterBoot = bootOf(this.#state, replica) ?? 0): void {
    const { id, boot } = replica;
    if (boot >= laterBoot) {
      if (!sameMember(replica, this.#state.self)) this.#sightings.delete(id);
      return;
    }
    const now = this.#clock.now();
    const last = this.#sightings.get(id);
    const isUnbroken =
      last?.boot === boot && now - last.lastAt < BREAK_AFTER * this.#state.options.electionTimeoutMaxMs;
    this.#sightings.set(id, { boot, firstAt: isUnbroken ? last.firstAt : now, lastAt: now });
    const { members: rolledBack, report } = this;
    const isStopped = report !== null && !this.#canElect(rolledBack);
    if (!isStopped || this.#hasEmitted) return;
    this.#hasEmitted = true;
    this.#emit('majority-rolled-back', { members: rolledBack, report });
  }

  #canElect(rolledBack: readonly NodeId[]): boolean {
    return isQuorum(currentConfiguration(this.#state), ({ id }) => !rolledBack.includes(id));
  }

  #votersBesides(rolledBack: readonly NodeId[]): NodeId[] {
    const configuration = currentConfiguration(this.#state);
    const voters = members(configuration).filter((one) => isVoter(configuration, one));
    return voters.map(({ id }) => id).filter((id) => !rolledBack.includes(id));
  }
}
