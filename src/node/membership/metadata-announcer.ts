import type { Clock } from '../../platform/clock.ts';
import { Timer } from '../../platform/timer.ts';
import { type MemberId, sameMember } from '../../raft/identity.ts';
import {
  type Configuration,
  type Member,
  type Metadata,
  members,
} from '../../raft/membership/configuration.ts';
import { currentConfiguration } from '../../raft/membership/membership.ts';
import type { JoinRequest } from '../../raft/message.ts';
import type { RaftState } from '../../raft/state.ts';

/**
 * The interval at which a replica resends its metadata to the leader while the configuration lacks it.
 */
const RETRY_INTERVAL_MS = 10_000;

export interface MetadataAnnouncerActions {
  send(to: MemberId, message: JoinRequest): void;
  /**
   * Proposes adding this replica's metadata to the configuration. Called when the configuration lacks it and
   * this replica is itself the leader.
   */
  proposeMetadata(): void;
}

/**
 * Ensures that the configuration contains the metadata that this replica was started with. The bootstrap
 * coordinator collects metadata from all members, but a stored configuration may lack it, and a restored cluster starts
 * with only ids and addresses. In those cases the replica sends its metadata to the leader in a
 * `JoinRequest`. Existing metadata is never overwritten, because there is no
 * way to know whether it or the startup options are newer, and an operator can change it.
 */
export class MetadataAnnouncer {
  readonly #state: RaftState;
  readonly #metadata: Metadata;
  readonly #actions: MetadataAnnouncerActions;
  #configuration: Configuration | null = null;
  /** This replica's record in the configuration if that record has no metadata, otherwise null. */
  #memberWithoutMetadata: Member | null = null;
  readonly #timer: Timer;
  #stopped = false;

  constructor(state: RaftState, clock: Clock, metadata: Metadata, actions: MetadataAnnouncerActions) {
    this.#timer = new Timer(clock);
    this.#state = state;
    this.#metadata = metadata;
    this.#actions = actions;
    this.#stopped = Object.keys(metadata).length === 0;
  }

  /** Schedules sending this replica's metadata to the leader if the configuration lacks it. */
  afterDrain(): void {
    if (this.#stopped) return;
    const configuration = currentConfiguration(this.#state);
    if (configuration !== this.#configuration) {
      this.#configuration = configuration;
      const local = members(configuration).find((member) => sameMember(member, this.#state.self));
      this.#memberWithoutMetadata = local !== undefined && local.metadata === undefined ? local : null;
      // Restart the timer for sending this replica's metadata to the leader whenever the configuration
      // changes. The leader makes one membership change at a time, so when several replicas send their
      // metadata together, all but one must retry.
      this.#timer.stop();
    }
    if (this.#memberWithoutMetadata === null || this.#state.leader === null || this.#timer.isRunning) return;
    this.#announceAfter(this.#state.options.electionTimeoutMinMs);
  }

  stop(): void {
    this.#stopped = true;
    this.#timer.stop();
  }

  #announceAfter(delayMs: number): void {
    this.#timer.start(delayMs, () => this.#announce());
  }

  #announce(): void {
    const { role, leader, log } = this.#state;
    if (this.#memberWithoutMetadata === null || leader === null) return;
    // The metadata travels in a join request. Put the address from the configuration in it, so that the
    // leader does not mistake it for an address change.
    const { address } = this.#memberWithoutMetadata;
    const metadata = this.#metadata;
    if (role === 'leader') this.#actions.proposeMetadata();
    else this.#actions.send(leader, { kind: 'JoinRequest', address, metadata, lastLogIndex: log.lastIndex });
    this.#announceAfter(RETRY_INTERVAL_MS);
  }
}
