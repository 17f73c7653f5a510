import type { Clock, TimerHandle } from '../../doors/clock.ts';
import type { MemberId } from '../../raft/identity.ts';
import type { Configuration, Metadata } from '../../raft/membership/configuration.ts';
import { currentConfiguration } from '../../raft/membership/membership.ts';
import type { JoinRequest } from '../../raft/message.ts';
import type { RaftState } from '../../raft/state.ts';
import { configuredAddress, type OwnAddress, type RightAddress } from './own-address.ts';

export interface AnnouncingSettings {
  readonly clock: Clock;
  readonly metadata: Metadata;
  readonly ownAddress: OwnAddress;
}

export interface AnnouncingActions {
  send(to: MemberId, message: JoinRequest): void;
  /** Called when this replica is the leader and its configuration lists it at an outdated address. */
  moved(address: string): void;
}

/**
 * Announces this replica's address to peers that cannot know it. The announcement is a `JoinRequest`, which
 * every release understands. There are two cases:
 *
 * - A leader announces itself to members that do not respond. A member that was down while the others moved
 *   or were replaced receives the leader's messages but has no address to reply to, and only the leader can
 *   supply one.
 * - A member that was started at a new address, and is not reachable at the one in the configuration,
 *   announces itself to the leader, which corrects the configuration. Nodes that arrive later without an
 *   up-to-date list rely on the configuration alone.
 */
export class Announcing {
  readonly #state: RaftState;
  readonly #settings: AnnouncingSettings;
  readonly #actions: AnnouncingActions;
  /**
   * This replica's address in the configuration at startup. If the configuration changes it later, that
   * change is newer than the startup options and takes precedence.
   */
  readonly #addressBefore: string | null;
  #configuration: Configuration | null = null;
  #isMisplaced = false;
  /** True while a probe of the configured address is running or the next one is scheduled. */
  #isLooking = false;
  /**
   * A configured address at which a probe reached this replica. It is not corrected during this boot, because
   * a later probe may fail on a brief DNS outage.
   */
  #found: string | null = null;
  /**
   * A configured address at which a probe failed to reach this replica, while the address from the startup
   * options worked.
   */
  #wrong: string | null = null;
  #timer: TimerHandle | null = null;
  #lookAgain: TimerHandle | null = null;
  #stopped = false;

  constructor(state: RaftState, settings: AnnouncingSettings, actions: AnnouncingActions) {
    this.#state = state;
    this.#settings = settings;
    this.#actions = actions;
    this.#addressBefore = configuredAddress(state);
  }

  /** Schedules an announcement if one is needed. Called after every drain of the core's effects. */
  look(): void {
    const configuration = currentConfiguration(this.#state);
    if (configuration !== this.#configuration) {
      this.#configuration = configuration;
      this.#isMisplaced = this.#differs();
      this.#lookForItself();
    }
    if (this.#timer !== null || this.#stopped || !this.#hasToTell()) return;
    const { electionTimeoutMinMs } = this.#state.options;
    this.#timer = this.#settings.clock.setTimer(electionTimeoutMinMs, () => this.#tell());
  }

  stop(): void {
    this.#stopped = true;
    for (const timer of [this.#timer, this.#lookAgain]) {
      if (timer !== null) this.#settings.clock.clearTimer(timer);
    }
    this.#timer = null;
    this.#lookAgain = null;
  }

  /**
   * Periodically probes which address reaches this replica, for as long as the configuration and the startup
   * options disagree.
   */
  #lookForItself(): void {
    const { ownAddress, clock } = this.#settings;
    const disputed = ownAddress.disputed(this.#state);
    if (this.#isLooking || this.#stopped || disputed === null) return;
    this.#isLooking = true;
    const onSettled = (right: RightAddress): void => {
      if (this.#stopped) return;
      if (right === 'configured') this.#found = disputed;
      this.#wrong = right === 'given' && this.#found !== disputed ? disputed : null;
      this.#isMisplaced = this.#differs();
      this.#lookAgain = clock.setTimer(LOOK_AGAIN_MS, () => {
        this.#isLooking = false;
        this.#lookForItself();
      });
      this.look();
    };
    const isWell = this.#found === disputed && this.#state.leader !== null;
    if (isWell) onSettled('configured');
    else ownAddress.settle(this.#state).then(onSettled, () => onSettled('unknown'));
  }

  #tell(): void {
    this.#timer = null;
    const { role, leader, progress, log } = this.#state;
    const { ownAddress, metadata } = this.#settings;
    const address = ownAddress.in(this.#state);
    if (address === null || !this.#hasToTell()) return;
    const request: JoinRequest = { kind: 'JoinRequest', address, metadata, lastLogIndex: log.lastIndex };
    if (role === 'leader') {
      for (const one of progress) if (this.#isSilent(one)) this.#actions.send(one.member, request);
      if (this.#isMisplaced) this.#actions.moved(address);
    } else if (leader !== null) this.#actions.send(leader, request);
    this.look();
  }

  #hasToTell(): boolean {
    const { role, leader, progress } = this.#state;
    if (role === 'leader') return this.#isMisplaced || progress.some((one) => this.#isSilent(one));
    return this.#isMisplaced && leader !== null;
  }

  #isSilent({ contactAt }: RaftState['progress'][number]): boolean {
    const { now, options } = this.#state;
    return contactAt === null || now - contactAt > options.electionTimeoutMinMs;
  }

  /**
   * Whether the address in the configuration must be corrected. Only an address that the operator specified
   * counts, because a listening address can differ from the name by which peers reach the same socket.
   */
  #differs(): boolean {
    const { said } = this.#settings.ownAddress;
    const configured = configuredAddress(this.#state);
    if (said === null || configured === null || configured !== this.#addressBefore) return false;
    return said !== configured && configured === this.#wrong;
  }
}

const LOOK_AGAIN_MS = 10_000;
