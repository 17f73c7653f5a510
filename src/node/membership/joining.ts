import type { Clock } from '../../platform/clock.ts';
import { Timer } from '../../platform/timer.ts';
import type { ClusterId } from '../../raft/identity.ts';
import { isMember, type Metadata, members } from '../../raft/membership/configuration.ts';
import { currentConfiguration, selfIsSoleVoter } from '../../raft/membership/membership.ts';
import type { BootstrapMember, Envelope, JoinAnswer, JoinRequest } from '../../raft/message.ts';
import type { RaftState } from '../../raft/state.ts';
import type { Peer } from '../../transport/contract.ts';

const REQUEST_INTERVAL_MS = 300;
/**
 * How long a member goes without a leader before it sends join requests, as a multiple of the maximum
 * election timeout. By then an ordinary election is no longer a likely explanation.
 */
const LEADERLESS_AFTER = 2;
const TARGETS_MAX = 32;
const NO_HINTS: readonly Peer[] = [];

export interface JoiningSettings {
  readonly clock: Clock;
  readonly metadata: Metadata;
  /** The nodes to send join requests to, besides the members that this replica knows of. */
  readonly seeds: readonly BootstrapMember[];
  /**
   * Returns the address at which peers reach this replica, or null if it has none to advertise. Called only
   * once the transport is open.
   */
  address(): string | null;
}

export interface JoiningActions {
  send(to: string, message: JoinRequest): void;
  answered(from: string, answer: JoinAnswer): void;
  /**
   * Called when the answer to a join request says that the cluster has permanently retired this replica's
   * incarnation, which can never rejoin.
   */
  retired(successorAddress: string | null): void;
  /**
   * Called when the answer to a join request shows that this replica's disk was copied or rolled back. The
   * storage must be given up, and the replica must take a new incarnation.
   *
   * @param coordinator - The sender if it has no cluster, and so releases this replica from an abandoned one.
   */
  bootRolledBack(coordinator: string | null): void;
  /** Called when this replica learns that it has been removed from the cluster. */
  removed(): void;
  /** Called when the list of peers to contact has changed. */
  hintsChanged(): void;
}

/**
 * Sends join requests for a replica that has no data, or that has had no leader for a long time. The latter
 * happens if the replica was removed, has moved to another address, or runs on a copied or rolled-back disk.
 * The requests go to every known node and to the node that they name as leader, until the replica has contact
 * with a leader that its own configuration lists. The leader decides the outcome.
 */
export class Joining {
  readonly #state: RaftState;
  readonly #settings: JoiningSettings;
  readonly #actions: JoiningActions;
  readonly #timer: Timer;
  /**
   * The time since which this replica has had no leader that it can respond to. It is reset when the replica
   * adopts a cluster id.
   */
  #leaderlessSince: number | null = null;
  #clusterId: ClusterId | null = null;
  /** The time at which this boot first knew that a committed configuration had listed the replica. */
  #memberSince: number | null = null;
  #requesting = false;
  /**
   * Additional targets for join requests: cluster members that contacted this replica from an id or address
   * that is not in its seed list.
   */
  #discovered: readonly BootstrapMember[] = [];
  #leader: BootstrapMember | null = null;
  #hints: readonly Peer[] = NO_HINTS;
  #stopped = false;

  constructor(state: RaftState, settings: JoiningSettings, actions: JoiningActions) {
    this.#timer = new Timer(settings.clock);
    this.#state = state;
    this.#settings = settings;
    this.#actions = actions;
  }

  /**
   * The addresses to send join requests to, besides those in the configuration. The same array is returned
   * until the list changes.
   */
  get hints(): readonly Peer[] {
    return this.#hints;
  }

  /** Starts or stops sending join requests as needed. */
  afterDrain(): void {
    if (this.#state.wasMember) this.#memberSince ??= this.#settings.clock.now();
    const dueAt = this.#dueAt();
    if (dueAt === null) {
      this.#stopRequesting();
    } else if (!this.#timer.isRunning) {
      if (hasEmptyLog(this.#state)) this.#setHints();
      const { clock } = this.#settings;
      this.#timer.start(Math.max(0, dueAt - clock.now()), () => this.#sendRequests());
    }
  }

  stop(): void {
    this.#stopped = true;
    this.#stopRequesting();
  }

  /**
   * Adds a node to send join requests to. Called when a cluster member contacts this replica while it has no
   * data.
   */
  addSeed({ id, address }: BootstrapMember): void {
    const known = this.#seeds().find((one) => one.id === id);
    if (known?.address === address) return;
    this.#discovered = [...this.#discovered.filter((one) => one.id !== id), { id, address }].slice(
      -TARGETS_MAX,
    );
    this.#setHints();
  }

  /**
   * Handles the answer to a join request. An answer for another id, incarnation or boot number is ignored.
   */
  onAnswer(envelope: Envelope, message: JoinAnswer): void {
    const { self } = this.#state;
    if (envelope.to.incarnation !== self.incarnation || message.boot !== self.boot) return;
    if (this.#stopped || envelope.to.id !== self.id) return;
    // Ignore answers while no join request is pending, except `boot-went-back` (this replica's disk was
    // copied or rolled back). A leader sends that one unprompted, in reply to a heartbeat response.
    if (!this.#requesting && message.answer !== 'boot-went-back') return;
    // A sender without a cluster id is a bootstrap coordinator, which uses this answer to make replicas wipe
    // the id of a cluster that never started (see `BootstrapCoordinator`). Obey it only if the log is empty.
    const coordinator = envelope.clusterId === null ? envelope.from.id : null;
    if (message.answer === 'boot-went-back' && coordinator !== null && !hasEmptyLog(this.#state)) return;
    const { leader, successor } = contactsIn(message, self.id);
    this.#actions.answered(envelope.from.id, { ...message, leader });
    const isNewLeader = leader?.id !== this.#leader?.id || leader?.address !== this.#leader?.address;
    if (leader !== null && leader.id !== self.id && isNewLeader) {
      this.#leader = leader;
      if (this.#hints !== NO_HINTS) this.#setHints();
    }
    if (message.answer === 'retired') this.#actions.retired(successor?.address ?? null);
    else if (message.answer === 'boot-went-back') this.#actions.bootRolledBack(coordinator);
    else if (message.answer === 'waiting-for-operator' && wasRemoved(this.#state) && !this.#wasJustAdded())
      this.#actions.removed();
  }

  /**
   * Whether the replica became a member so recently that a deposed leader may not know it, and may still be
   * answering join requests (see `isLeadershipConfirmed` in raft/membership/newcomers.ts).
   */
  #wasJustAdded(): boolean {
    const state = this.#state;
    if (this.#memberSince === null || !isMember(currentConfiguration(state), state.self)) return false;
    return this.#settings.clock.now() - this.#memberSince < state.options.electionTimeoutMinMs;
  }

  /** Returns the time at which to send the next join request, or null if none is needed. */
  #dueAt(): number | null {
    const state = this.#state;
    if (this.#stopped || state.removed || leaderIsListed(state) || this.#settings.address() === null) {
      this.#leaderlessSince = null;
      return null;
    }
    if (this.#leaderlessSince === null || this.#clusterId !== state.clusterId)
      this.#leaderlessSince = this.#settings.clock.now();
    this.#clusterId = state.clusterId;
    if (hasEmptyLog(state)) {
      if (this.#seeds().length === 0) return null;
      // A replica without a cluster id sends a join request soon. One that has a cluster id and an empty log
      // waits longer: the cluster is probably still bootstrapping, and its future leader already knows this
      // replica.
      if (state.clusterId === null) return this.#leaderlessSince + REQUEST_INTERVAL_MS;
    }
    // A leader is known but missing from the local configuration, because the entry that added it lies beyond
    // the end of this replica's log. Send a join request soon: this replica cannot respond to the leader
    // until it learns the leader's address.
    if (state.leader !== null) return this.#leaderlessSince + REQUEST_INTERVAL_MS;
    if (selfIsSoleVoter(state)) return null;
    // A replica that its own log shows as removed sends a join request at once, to have the removal
    // confirmed. Other members first wait to see whether an election produces a leader.
    const seemsRemoved = state.wasMember && !isMember(currentConfiguration(state), state.self);
    return this.#leaderlessSince + (seemsRemoved ? 0 : LEADERLESS_AFTER * state.options.electionTimeoutMaxMs);
  }

  #sendRequests(): void {
    const dueAt = this.#dueAt();
    const address = this.#settings.address();
    if (dueAt === null || address === null || dueAt > this.#settings.clock.now()) {
      this.afterDrain();
      return;
    }
    this.#requesting = true;
    if (this.#hints === NO_HINTS) this.#setHints();
    const request: JoinRequest = {
      kind: 'JoinRequest',
      address,
      metadata: this.#settings.metadata,
      lastLogIndex: reportedLastIndex(this.#state),
    };
    for (const id of this.#targets()) this.#actions.send(id, request);
    this.#timer.start(REQUEST_INTERVAL_MS, () => this.#sendRequests());
  }

  #targets(): string[] {
    const { self } = this.#state;
    const known = members(currentConfiguration(this.#state));
    const ids = [...(this.#leader === null ? [] : [this.#leader]), ...known, ...this.#seeds()].map(
      ({ id }) => id,
    );
    return [...new Set(ids)].filter((id) => id !== self.id).slice(0, TARGETS_MAX);
  }

  #seeds(): readonly BootstrapMember[] {
    const others = this.#settings.seeds.filter((seed) => !this.#discovered.some(({ id }) => id === seed.id));
    return [...this.#discovered, ...others];
  }

  #stopRequesting(): void {
    this.#timer.stop();
    if (!this.#requesting && this.#hints === NO_HINTS) return;
    this.#requesting = false;
    // Keep the addresses of the seeds and the leader (`#hints`) until this replica has a configuration.
    // Without them it could not respond to the leader that sends the configuration.
    if (!this.#stopped && currentConfiguration(this.#state).voters.length === 0) return;
    this.#leader = null;
    this.#hints = NO_HINTS;
    if (!this.#stopped) this.#actions.hintsChanged();
  }

  #setHints(): void {
    // If several addresses are known for one node, the one in the configuration overrides the one in the seed
    // list, and the leader's address from a join answer overrides both.
    const known = members(currentConfiguration(this.#state));
    const seeds = this.#seeds().map((seed) => known.find(({ id }) => id === seed.id) ?? seed);
    const asked = this.#leader === null ? seeds : [this.#leader, ...seeds];
    this.#hints = asked
      .filter(({ id }) => id !== this.#state.self.id)
      .map(({ id, address }) => ({ id, incarnation: null, address }));
    this.#actions.hintsChanged();
  }
}

/** See `JoinAnswer.leader`. */
function contactsIn(
  { answer, leader }: JoinAnswer,
  ownId: string,
): Record<'leader' | 'successor', JoinAnswer['leader']> {
  const isSuccessor = answer === 'retired' && leader?.id === ownId;
  return isSuccessor ? { leader: null, successor: leader } : { leader, successor: null };
}

function leaderIsListed(state: RaftState): boolean {
  return state.leader !== null && isMember(currentConfiguration(state), state.leader);
}

function hasEmptyLog({ log }: RaftState): boolean {
  return log.lastIndex === 0 && log.floorIndex === 0;
}

/**
 * Returns the last log index for a join request, where 0 means that the replica has no data. A log that lost its
 * first entries or its snapshot also ends at index 0, but the storage may hold the only copy of all later entries.
 * A bootstrap coordinator would tell a replica that reports 0 to wipe that storage.
 */
function reportedLastIndex({ log, lostEntries }: RaftState): number {
  return Math.max(log.lastIndex, lostEntries ? 1 : 0);
}

/**
 * Whether this replica was removed from the cluster, given that its join request was answered with
 * `waiting-for-operator` (only an operator can admit it). It was not if it was never a member, or if it now
 * has a leader: then it was added again and the answer is stale.
 */
function wasRemoved({ wasMember, leader }: RaftState): boolean {
  return wasMember && leader === null;
}
