import { Removed } from '../../common/errors.ts';
import type { BootstrapWaiting } from '../../common/status/bootstrap.ts';
import type { Random } from '../../platform/random.ts';
import { isRaftMessage } from '../../raft/admission.ts';
import { envelopeOf } from '../../raft/context.ts';
import { type ClusterId, type NodeId, sameMember } from '../../raft/identity.ts';
import { logIsEmpty } from '../../raft/membership/bootstrap.ts';
import type { Configuration, Metadata } from '../../raft/membership/configuration.ts';
import { members } from '../../raft/membership/configuration.ts';
import { currentConfiguration } from '../../raft/membership/membership.ts';
import type { BootstrapQuery, Envelope, JoinAnswer, JoinRequest, Message } from '../../raft/message.ts';
import type { RaftOptions } from '../../raft/options.ts';
import { bootOf } from '../../raft/replication/boots.ts';
import { StorageRefused } from '../../storage/errors.ts';
import type { Peer, Transport } from '../../transport/contract.ts';
import type { Boot, BootActions } from '../base/boot.ts';
import { type BootService, Change } from '../base/service.ts';
import { AddressAnnouncer } from './address-announcer.ts';
import { Bootstrapping } from './bootstrapping.ts';
import { isCreatedBy, newClusterId } from './cluster-id.ts';
import { Contacts } from './contacts.ts';
import { Joining } from './joining.ts';
import { MetadataAnnouncer } from './metadata-announcer.ts';
import { addressOfSender, NoticeSender } from './notices.ts';
import { Retirement } from './retirement.ts';
import { type DiagnosticsSettings, StartupDiagnostics } from './startup-diagnostics.ts';

export interface ClusterStartupSettings extends DiagnosticsSettings {
  readonly metadata: Metadata;
  readonly transport: Pick<
    Transport,
    'setIdentity' | 'callers' | 'callsAgainWithinMs' | 'whyUnreachable' | 'foundBy'
  >;
  readonly raft: RaftOptions;
  readonly random: Random;
  /**
   * The clusters whose ids this node has given up, each with the bootstrap coordinator that told it to. The map
   * outlives a boot, because giving up an id wipes the storage.
   */
  readonly releasedBy: Map<ClusterId, NodeId>;
}

/**
 * Gets a replica into a cluster in one of three ways: it bootstraps one as the first member of the bootstrap
 * list, adopts the id of a cluster that contacts it, or asks to join. The replica bootstraps or adopts at
 * most once. As soon as it begins either, it stops answering bootstrap queries as an empty, available server;
 * otherwise two bootstrapping nodes could each count the other as a member.
 */
export class ClusterStartup implements BootService {
  readonly watches = Change.cluster | Change.deadline;
  readonly diagnostics: StartupDiagnostics;
  readonly retirement: Retirement;
  /** The peers that this replica must reach besides the configured members. A change replaces the array. */
  hints: readonly Peer[] = [];
  readonly #boot: Boot;
  readonly #settings: ClusterStartupSettings;
  readonly #actions: BootActions;
  readonly #joining: Joining;
  readonly #addressAnnouncer: AddressAnnouncer;
  readonly #metadataAnnouncer: MetadataAnnouncer;
  readonly #bootstrapping: Bootstrapping;
  readonly #notices: NoticeSender;
  readonly #contacts = new Contacts(() => this.#setHints());
  #begun = false;
  #stopped = false;

  constructor(boot: Boot, settings: ClusterStartupSettings, actions: BootActions) {
    this.#boot = boot;
    this.#settings = settings;
    this.#actions = actions;
    this.retirement = new Retirement(boot.self, settings, actions);
    this.#joining = new Joining(
      boot.core.state,
      {
        clock: settings.clock,
        metadata: settings.metadata,
        seeds: (settings.join ?? settings.bootstrap ?? []).filter(({ id }) => id !== boot.self.id),
        address: () => settings.ownAddress.in(boot.core.state),
      },
      {
        send: (to, message) => this.#askToJoin(to, message),
        answered: (from, { answer, leader }) => {
          this.diagnostics.peers.onJoinAnswer(from, answer);
          actions.emit('joining', { from, answer, leader });
        },
        retired: (successorAddress) => void this.retirement.onRetired(successorAddress),
        bootRolledBack: (coordinator) => {
          const { clusterId, log, lostEntries } = boot.core.state;
          // A quarantine would keep the replica out of the bootstrap for which it may have been released.
          const hasNothingToKeep = log.lastIndex === 0 && !lostEntries;
          if (coordinator !== null && clusterId !== null) settings.releasedBy.set(clusterId, coordinator);
          actions.startAfresh(hasNothingToKeep ? null : 'it was copied or rolled back');
        },
        removed: () => {
          actions.stopAfterDrain(new Removed());
          actions.emit('removed', { configuration: currentConfiguration(boot.core.state) });
          actions.wake();
        },
        hintsChanged: () => this.#setHints(),
      },
    );
    this.#bootstrapping = new Bootstrapping(
      { self: boot.self, listed: settings.bootstrap, ...settings },
      {
        send: (to, message) => this.#send(to, message),
        mayParticipate: () => this.#mayParticipate(),
        bootstrap: (configuration) => this.#bootstrap(configuration),
        changed: () => this.#wake(),
      },
    );
    this.#notices = new NoticeSender(settings.clock, {
      send: actions.send,
      requestersChanged: () => this.#setHints(),
    });
    this.diagnostics = new StartupDiagnostics(boot, settings, {
      bootstrapping: this.#bootstrapping,
      joining: this.#joining,
      notices: this.#notices,
      emit: actions.emit,
    });
    const member = { id: boot.self.id, incarnation: boot.self.incarnation };
    this.#addressAnnouncer = new AddressAnnouncer(boot.core.state, settings, {
      send: (to, message) => this.#send(to, message),
      moved: (address) =>
        actions.input((now, core) => core.proposeMembership(now, { update: [{ ...member, address }] }, null)),
    });
    const { clock, metadata } = settings;
    this.#metadataAnnouncer = new MetadataAnnouncer(boot.core.state, clock, metadata, {
      send: (to, message) => this.#send(to, message),
      proposeMetadata: () => {
        const change = { update: [{ ...member, metadata }] };
        actions.input((now) => boot.core.proposeMembership(now, change, null, true));
      },
    });
  }

  /**
   * The reasons why bootstrap is blocked, or null if this replica is not waiting for bootstrap or knows of no
   * reason.
   */
  get waiting(): BootstrapWaiting | null {
    return this.diagnostics.waiting;
  }

  begin(): void {
    this.#joining.afterDrain();
    // Bootstrapping requires an empty log but not a missing cluster id, because an interrupted bootstrap may
    // have persisted the id without the first entry, and must be able to resume.
    const mayBootstrap = this.#settings.join === null && !this.#isReplacement() && this.#logIsEmpty();
    // A replica that stored the id of a cluster created by another node may bootstrap only after the other
    // members confirm that this cluster never started. If it is alone in the bootstrap list, there are none
    // to ask.
    const canVerify = !this.#wasInvited() || (this.#settings.bootstrap ?? []).length > 1;
    if (mayBootstrap && canVerify) this.#bootstrapping.start();
    else if (!this.#hasNoCluster()) this.#bootstrapping.stop();
  }

  /**
   * Advances bootstrap, joining, and the announcements of this replica's address and metadata.
   */
  afterDrain(): boolean {
    // Entries have arrived, so the cluster whose id this replica stored before its restart does exist and has
    // admitted it. Stop trying to bootstrap a new one.
    if (this.#bootstrapping.isCoordinating && !this.#logIsEmpty()) this.#bootstrapping.stop();
    this.diagnostics.afterDrain();
    this.#contacts.prune(this.#boot.core.state);
    this.#joining.afterDrain();
    this.#addressAnnouncer.afterDrain();
    this.#metadataAnnouncer.afterDrain();
    return this.#logIsEmpty() || this.waiting !== null || this.#addressAnnouncer.isPeerLate;
  }

  /**
   * Stops bootstrapping, joining and announcing when the storage closes. Unfinished steps are abandoned and
   * resume after the next open.
   */
  stop(): void {
    this.#stopped = true;
    this.#bootstrapping.stop();
    this.#joining.stop();
    this.#notices.stop();
    this.#addressAnnouncer.stop();
    this.#metadataAnnouncer.stop();
  }

  /**
   * @returns True if the envelope concerned bootstrap or joining and has been handled, so the core must not
   *   see it.
   */
  receive(envelope: Envelope): boolean {
    const { message } = envelope;
    this.diagnostics.observe(envelope);
    switch (message.kind) {
      case 'BootstrapQuery':
        this.#onQuery(envelope, message);
        return true;
      case 'BootstrapAnswer':
        this.#bootstrapping.onAnswer(envelope, message);
        return true;
      case 'JoinAnswer':
        if (!this.#isFalseRelease(message)) this.#joining.onAnswer(envelope, message);
        return true;
      case 'JoinRequest':
        return this.#onJoinRequest(envelope, message);
      default:
        if (envelope.clusterId === null || !this.#hasNoCluster()) return false;
        if (!this.#isInvitation(envelope)) {
          this.#bootstrapping.observe(envelope);
          return false;
        }
        this.#adopt(envelope.clusterId, envelope);
        return true;
    }
  }

  /**
   * Whether a bootstrap coordinator tells this replacement to give up its cluster id. The coordinator concludes
   * from empty logs that the cluster never started, but this log is empty because it was lost. Unlike a
   * coordinator, a leader names itself in its answers.
   */
  #isFalseRelease({ answer, leader }: JoinAnswer): boolean {
    return answer === 'boot-went-back' && leader === null && this.#isReplacement() && this.#logIsEmpty();
  }

  #onQuery(envelope: Envelope, query: BootstrapQuery): void {
    const { id, incarnation } = envelope.from;
    const address = addressOfSender(id, query);
    if (address !== undefined && !this.#hasConfiguration())
      this.#contacts.record({ id, incarnation, address });
    this.#bootstrapping.onQuery(envelope, query);
  }

  /**
   * Handles another node's join request if this replica has no data, or if the request is only the leader
   * announcing its address.
   *
   * @returns True if the request was handled here, false if the Raft core must decide on it.
   */
  #onJoinRequest(envelope: Envelope, { address, lastLogIndex }: JoinRequest): boolean {
    const { from, clusterId } = envelope;
    const { state } = this.#boot.core;
    const contact: Peer = { id: from.id, incarnation: from.incarnation, address };
    if (state.clusterId === null || this.#logIsEmpty()) {
      // This replica has no data, so it cannot admit the sender of the join request. If the sender has data,
      // this replica asks to join the sender's cluster instead.
      this.#bootstrapping.observe(envelope);
      if (clusterId !== null && lastLogIndex > 0) this.#joining.addSeed(contact);
      return true;
    }
    // A leader that gets no responses announces its address in a join request. Accept the address only from
    // the current leader, with the boot number already known for it. Any other sender with a member's
    // identity may run on a copy of that member's disk, and a copy that gets responses could win votes.
    const isLeader = state.leader !== null && sameMember(state.leader, from) && clusterId === state.clusterId;
    if (!isLeader || bootOf(state, from) !== from.boot) return false;
    this.#contacts.record(contact);
    return true;
  }

  /**
   * Whether this replica replaces a member whose storage was quarantined, or was lost while its state machine's
   * files survived. The entries that the member acknowledged are now only on other disks, in quarantine or in
   * those files. A replacement must neither bootstrap a cluster nor count as an empty member in a bootstrap.
   * Otherwise a cluster whose members all lost their storages at once would come back up empty.
   */
  #isReplacement(): boolean {
    return this.#boot.instance.identity.putAside !== undefined || Boolean(this.#boot.orphan);
  }

  /**
   * Whether this replica has stored a cluster id that it did not create. Also true for an id that it created
   * under Kontiki's first release, whose ids do not identify their creator.
   */
  #wasInvited(): boolean {
    const { clusterId, self } = this.#boot.core.state;
    return clusterId !== null && !isCreatedBy(self.incarnation, clusterId);
  }

  /**
   * Whether this replica may take part in a bootstrap. One that was configured with `join` never does,
   * because the operator wants it to wait for an existing cluster.
   */
  #mayParticipate(): boolean {
    return this.#settings.join === null && !this.#isReplacement() && !this.#begun && this.#hasNoCluster();
  }

  /**
   * Whether the envelope shows that a cluster has this replica as a member. A Raft message addressed to this
   * replica's exact incarnation shows that, because a sender learns the incarnation to address only from its
   * own configuration.
   */
  #isInvitation(envelope: Envelope): boolean {
    return (
      envelope.group === this.#settings.group &&
      envelope.to.incarnation === this.#boot.self.incarnation &&
      isRaftMessage(envelope.message)
    );
  }

  #bootstrap(configuration: Configuration): void {
    this.#begun = true;
    this.#bootstrapping.stop();
    if (this.#wasInvited()) {
      // This replica stored the id of a cluster that another node created, and that cluster may still exist.
      // To avoid reusing the id, wipe the storage and bootstrap as a new incarnation, which has no cluster
      // id.
      this.#actions.startAfresh(null);
      return;
    }
    const { core, instance } = this.#boot;
    const known = core.state.clusterId;
    const clusterId = known ?? newClusterId(this.#boot.self.incarnation, this.#settings.random);
    if (this.#stopsInsteadOfEntering(clusterId)) return;
    // Persist the cluster id first, because without it entry 1 would belong to no cluster.
    const adopted = known === null ? instance.adoptCluster(clusterId) : Promise.resolve();
    this.#enter(adopted, clusterId, (now) => {
      core.adoptCluster(now, clusterId);
      core.bootstrap(now, clusterId, configuration);
    });
  }

  /**
   * Stores the id of the cluster that contacted this replica. The invitation is handled once the id is
   * durable, because in a new cluster it is the first pre-vote, which would be repeated only after an election
   * timeout. Other messages that arrive meanwhile are dropped, and Raft resends them.
   */
  #adopt(clusterId: ClusterId, invitation: Envelope): void {
    if (this.#begun) return;
    this.#begun = true;
    this.#bootstrapping.stop();
    if (this.#stopsInsteadOfEntering(clusterId)) return;
    const { core, instance } = this.#boot;
    this.#enter(instance.adoptCluster(clusterId), clusterId, (now) => {
      core.adoptCluster(now, clusterId);
      core.receive(now, invitation);
    });
  }

  /** A running replica whose storage was emptied may rejoin its cluster. Another's entries would corrupt its state. */
  #stopsInsteadOfEntering(clusterId: ClusterId): boolean {
    const { self, appliedCluster = null } = this.#boot;
    if (appliedCluster === null || appliedCluster === clusterId) return false;
    this.#actions.stop(
      new StorageRefused(
        'other-cluster',
        `the storage of ${self.id} was empty when it was reopened after a failure, and was about to leave cluster ` +
          `${appliedCluster} for another; check which volume or directory it uses, and restart the process`,
      ),
    );
    return true;
  }

  #enter(durable: Promise<void>, clusterId: ClusterId, feedCore: (now: number) => void): void {
    durable.then(
      () => {
        if (this.#stopped) return;
        this.#settings.transport.setIdentity({ ...this.#boot.self, clusterId });
        this.#actions.input(feedCore);
      },
      (error: unknown) => this.#actions.storageFailed(error),
    );
  }

  #send(to: Envelope['to'], message: Message): void {
    this.#actions.send(envelopeOf(this.#boot.core.state, to, message));
  }

  /**
   * A replica with an orphaned state asks in the name of that state's cluster, so that the leader of any other
   * refuses it. Without a `bootstrap` list, the operator has asked it to join whichever cluster admits it.
   */
  #askToJoin(id: NodeId, request: JoinRequest): void {
    const { core, orphan } = this.#boot;
    const envelope = envelopeOf(core.state, { id, incarnation: null }, request);
    const wanted = this.#settings.bootstrap === null ? null : (orphan?.position?.cluster ?? null);
    this.#actions.send(
      wanted !== null && this.#hasNoCluster() ? { ...envelope, clusterId: wanted } : envelope,
    );
  }

  #setHints(): void {
    const hints = [...this.#joining.hints, ...this.#contacts.peers];
    const known = [...hints, ...members(currentConfiguration(this.#boot.core.state))];
    this.hints = [...hints, ...this.#notices.requestersBesides(known)];
    this.#wake();
  }

  #wake(): void {
    this.#actions.schedule(this);
    this.#actions.wake();
  }

  #hasConfiguration(): boolean {
    return currentConfiguration(this.#boot.core.state).voters.length > 0;
  }

  #hasNoCluster(): boolean {
    return this.#boot.core.state.clusterId === null && this.#logIsEmpty();
  }

  #logIsEmpty(): boolean {
    return logIsEmpty(this.#boot.core.state);
  }
}
