import type { Clock } from '../../platform/clock.ts';
import { Timer } from '../../platform/timer.ts';
import type { MemberId } from '../../raft/identity.ts';
import type { Configuration, Metadata } from '../../raft/membership/configuration.ts';
import { currentConfiguration } from '../../raft/membership/membership.ts';
import type { JoinRequest } from '../../raft/message.ts';
import type { RaftState } from '../../raft/state.ts';
import { configuredAddress, type OwnAddress, type ProbeResult } from './own-address.ts';

export interface AddressAnnouncerSettings {
  readonly clock: Clock;
  readonly metadata: Metadata;
  readonly ownAddress: OwnAddress;
}

export interface AddressAnnouncerActions {
  send(to: MemberId, message: JoinRequest): void;
  /** Called when this replica is the leader and its configuration lists it at an outdated address. */
  moved(address: string): void;
}

/**
 * Announces this replica's address to peers that cannot know it. The announcement is a `JoinRequest`.
 * There are two cases:
 *
 * - A leader announces itself to members that do not respond. A member that was down while the others moved
 *   or were replaced receives the leader's messages but has no address to reply to, and only the leader can
 *   supply one.
 * - A member that was started at a new address, and is not reachable at the one in the configuration,
 *   announces itself to the leader, which corrects the configuration. Nodes that arrive later without an
 *   up-to-date list rely on the configuration alone.
 */
export class AddressAnnouncer {
  readonly #state: RaftState;
  readonly #settings: AddressAnnouncerSettings;
  readonly #actions: AddressAnnouncerActions;
  /**
   * This replica's address in the cluster configuration at startup. If the configuration later lists a
   * different address, that address is newer than the one in the startup options and takes precedence.
   */
  readonly #addressAtStart: string | null;
  #configuration: Configuration | null = null;
  #hasMoved = false;
  /**
   * True while this replica is testing whether its address in the configuration still reaches it, or the next
   * such test is scheduled.
   */
  #isProbing = false;
  /**
   * An address from the cluster configuration at which this replica succeeded in connecting to itself. Until
   * the storage is reopened, this address is never treated as outdated, because a later attempt may fail
   * merely on a brief DNS outage.
   */
  #confirmedAddress: string | null = null;
  /**
   * An address from the cluster configuration that is outdated: when this replica tried to connect to itself,
   * the address from the startup options worked better.
   */
  #staleAddress: string | null = null;
  readonly #timer: Timer;
  readonly #probeTimer: Timer;
  #stopped = false;

  constructor(state: RaftState, settings: AddressAnnouncerSettings, actions: AddressAnnouncerActions) {
    this.#probeTimer = new Timer(settings.clock);
    this.#timer = new Timer(settings.clock);
    this.#state = state;
    this.#settings = settings;
    this.#actions = actions;
    this.#addressAtStart = configuredAddress(state);
  }

  /** Whether a peer of this leader may become unresponsive before the next heartbeat. */
  get isPeerLate(): boolean {
    const { progress, options } = this.#state;
    return progress.some((one) => this.#isUnresponsive(one, options.heartbeatIntervalMs));
  }

  /** Schedules an announcement of this replica's address if peers need one. */
  afterDrain(): void {
    const configuration = currentConfiguration(this.#state);
    if (configuration !== this.#configuration) {
      this.#configuration = configuration;
      this.#hasMoved = this.#isConfiguredAddressStale();
      this.#probeAddresses();
    }
    if (this.#timer.isRunning || this.#stopped || !this.#needsAnnouncement()) return;
    const { electionTimeoutMinMs } = this.#state.options;
    this.#timer.start(electionTimeoutMinMs, () => this.#announce());
  }

  stop(): void {
    this.#stopped = true;
    this.#timer.stop();
    this.#probeTimer.stop();
  }

  /**
   * Periodically probes which address reaches this replica, for as long as the configuration and the startup
   * options disagree.
   */
  #probeAddresses(): void {
    const { ownAddress } = this.#settings;
    const conflicting = ownAddress.conflicting(this.#state);
    if (this.#isProbing || this.#stopped || conflicting === null) return;
    this.#isProbing = true;
    const onProbed = (result: ProbeResult): void => {
      if (this.#stopped) return;
      if (result === 'configured') this.#confirmedAddress = conflicting;
      this.#staleAddress = result === 'given' && this.#confirmedAddress !== conflicting ? conflicting : null;
      this.#hasMoved = this.#isConfiguredAddressStale();
      this.#probeTimer.start(PROBE_INTERVAL_MS, () => {
        this.#isProbing = false;
        this.#probeAddresses();
      });
      this.afterDrain();
    };
    const isConfirmed = this.#confirmedAddress === conflicting && this.#state.leader !== null;
    if (isConfirmed) onProbed('configured');
    else ownAddress.probe(this.#state).then(onProbed, () => onProbed('unknown'));
  }

  #announce(): void {
    const { role, leader, progress, log } = this.#state;
    const { ownAddress, metadata } = this.#settings;
    const address = ownAddress.in(this.#state);
    if (address === null || !this.#needsAnnouncement()) return;
    const request: JoinRequest = { kind: 'JoinRequest', address, metadata, lastLogIndex: log.lastIndex };
    if (role === 'leader') {
      for (const one of progress) if (this.#isUnresponsive(one)) this.#actions.send(one.member, request);
      if (this.#hasMoved) this.#actions.moved(address);
    } else if (leader !== null) this.#actions.send(leader, request);
    this.afterDrain();
  }

  #needsAnnouncement(): boolean {
    const { role, leader, progress } = this.#state;
    if (role === 'leader') return this.#hasMoved || progress.some((one) => this.#isUnresponsive(one));
    return this.#hasMoved && leader !== null;
  }

  #isUnresponsive({ contactAt }: RaftState['progress'][number], inMs = 0): boolean {
    const { now, options } = this.#state;
    return contactAt === null || now + inMs - contactAt > options.electionTimeoutMinMs;
  }

  /**
   * Whether the cluster configuration lists this replica at an outdated address that must be corrected. The
   * configuration is compared only with an address that the operator specified, never with the transport's
   * listening address, because peers may reach that same socket under a different name.
   */
  #isConfiguredAddressStale(): boolean {
    const { specified } = this.#settings.ownAddress;
    const configured = configuredAddress(this.#state);
    if (specified === null || configured === null || configured !== this.#addressAtStart) return false;
    return specified !== configured && configured === this.#staleAddress;
  }
}

const PROBE_INTERVAL_MS = 10_000;
