import type { Clock } from '../../doors/clock.ts';
import type { Random } from '../../doors/random.ts';
import { isRaftMessage } from '../../raft/admission.ts';
import { envelopeOf } from '../../raft/context.ts';
import { type ClusterId, type GroupId, type NodeId, sameMember } from '../../raft/identity.ts';
import type { Configuration, Metadata } from '../../raft/membership/configuration.ts';
import { currentConfiguration } from '../../raft/membership/membership.ts';
import type { MembershipChange } from '../../raft/membership/membership-change.ts';
import type {
  BootstrapMember,
  BootstrapQuery,
  Envelope,
  JoinAnswer,
  JoinOutcome,
  JoinRequest,
  Message,
} from '../../raft/message.ts';
import type { RaftOptions } from '../../raft/options.ts';
import { bootOf } from '../../raft/replication/boots.ts';
import type { PutAside } from '../../storage/contract.ts';
import type { Peer, Transport } from '../../transport/contract.ts';
import type { Boot } from '../boot.ts';
import { Announcing } from './announcing.ts';
import { Bootstrapping } from './bootstrapping.ts';
import type { BootstrapWaiting } from './founding.ts';
import { Joining } from './joining.ts';
import type { OwnAddress } from './own-address.ts';
import { isFoundedBy, newClusterId } from './own-cluster-id.ts';
import { OwnMetadata } from './own-metadata.ts';

export interface EnteringSettings {
  readonly group: GroupId;
  readonly bootstrap: readonly BootstrapMember[] | null;
  /** Seeds of a cluster that is there already; null: it founds one, or is invited. */
  readonly join: readonly BootstrapMember[] | null;
  readonly ownAddress: OwnAddress;
  readonly metadata: Metadata;
  readonly transport: Pick<Transport, 'setIdentity' | 'callers' | 'callsAgainWithinMs'>;
  readonly raft: RaftOptions;
  readonly clock: Clock;
  readonly random: Random;
}

/** What the replica's loop does for it. */
export interface EnteringActions {
  input(give: (now: number) => void): void;
  send(envelope: Envelope): void;
  waiting(waiting: BootstrapWaiting): void;
  joining(from: NodeId, answer: JoinAnswer): void;
  retired(): void;
  bootWentBack(): void;
  removed(): void;
  /** This storage began anew, and the replica is not let in again yet. Once. */
  putAside(aside: PutAside): void;
  /** At the end of this turn the loop looks at everything: there is somebody else to reach, or something to tell. */
  wake(): void;
  storageFailed(error: unknown): void;
}

/** Who speaks to this replica of a group that it does not serve. */
export interface OtherGroup {
  readonly by: NodeId;
  readonly name: GroupId;
}

export interface EnteringAnswer {
  readonly from: NodeId;
  readonly answer: JoinOutcome;
}

const CONTACTS_MAX = 32;

/**
 * How a replica comes into a cluster: it founds one, as the first of its list, adopts the one that invites
 * it, or asks to be let in. It founds or adopts at most once, and from the moment it begins to, it tells
 * nobody any more that it is empty: otherwise two founders could each count the other as theirs.
 */
export class Entering {
  readonly #boot: Boot;
  readonly #settings: EnteringSettings;
  readonly #actions: EnteringActions;
  readonly #joining: Joining;
  readonly #announcing: Announcing;
  readonly #ownMetadata: OwnMetadata;
  readonly #bootstrapping: Bootstrapping;
  #answer: EnteringAnswer | null = null;
  #told = '';
  /**
   * Who said where it is, and is to be answered though no configuration here has it there: a founder that asks, by its own
   * list, until the first configuration; from then on the leader.
   */
  #contacts: readonly Peer[] = [];
  #hints: readonly Peer[] = [];
  #begun = false;
  #invitedAt: number | null = null;
  #putAsideTold = false;
  #otherGroup: OtherGroup | null = null;
  #stopped = false;

  constructor(boot: Boot, settings: EnteringSettings, actions: EnteringActions) {
    this.#boot = boot;
    this.#settings = settings;
    this.#actions = actions;
    this.#joining = new Joining(
      boot.core.state,
      {
        clock: settings.clock,
        metadata: settings.metadata,
        seeds: (settings.join ?? settings.bootstrap ?? []).filter(({ id }) => id !== boot.self.id),
        address: () => settings.ownAddress.in(boot.core.state),
      },
      {
        send: (to, message) => this.#send({ id: to, incarnation: null }, message),
        answered: (from, answer) => {
          if (answer.answer !== 'ask-leader') this.#answer = { from, answer: answer.answer };
          actions.joining(from, answer);
        },
        retired: () => actions.retired(),
        bootWentBack: () => actions.bootWentBack(),
        removed: () => actions.removed(),
        hintsChanged: () => this.#setHints(),
      },
    );
    this.#bootstrapping = new Bootstrapping(
      { self: boot.self, listed: settings.bootstrap, ...settings },
      {
        send: (to, message) => this.#send(to, message),
        mayTakePart: () => this.#mayTakePart(),
        found: (configuration) => this.#found(configuration),
        changed: () => actions.wake(),
      },
    );
    this.#announcing = new Announcing(boot.core.state, settings, {
      send: (to, message) => this.#send(to, message),
      moved: (address) =>
        actions.input((now) => boot.core.proposeMembership(now, this.#movedTo(address), null)),
    });
    const { clock, metadata } = settings;
    this.#ownMetadata = new OwnMetadata(boot.core.state, clock, metadata, {
      send: (to, message) => this.#send(to, message),
      describe: () => {
        const { id, incarnation } = boot.self;
        const change = { update: [{ id, incarnation, metadata }] };
        actions.input((now) => boot.core.proposeMembership(now, change, null, true));
      },
    });
  }

  /** null unless this replica waits for a cluster to be founded, and knows what keeps it from being so. */
  get waiting(): BootstrapWaiting | null {
    return this.#bootstrapping.waiting;
  }

  /** What a leader said last to this replica, which asked to be let in; null: nothing yet. */
  get answer(): EnteringAnswer | null {
    return this.#answer;
  }

  /** The last one that it heard; null: none. */
  get otherGroup(): OtherGroup | null {
    return this.#otherGroup;
  }

  /** For how long it has known the id of a cluster, and held nothing of it; 0 where that is not so. */
  get invitedForMs(): number {
    return this.#invitedAt === null ? 0 : this.#settings.clock.now() - this.#invitedAt;
  }

  /** Whom else it has to reach; the same list until it changes. */
  get hints(): readonly Peer[] {
    return this.#hints;
  }

  start(): void {
    this.#joining.look();
    // The id of a cluster may be durable without its first entry.
    const mayFound = this.#settings.join === null && !this.#isReplacement() && this.#logIsEmpty();
    // Whoever was invited needs the others' word that nothing came of that cluster, and alone it has nobody to give it.
    const isSure = !this.#wasInvited() || (this.#settings.bootstrap ?? []).length > 1;
    if (mayFound && isSure) this.#bootstrapping.start();
    else if (!this.#belongsNowhere()) this.#bootstrapping.stop();
  }

  /** Called after every drain. */
  look(): void {
    if (!this.#putAsideTold) this.#tellPutAside();
    // Let in after all, with the id of the cluster from before it was restarted.
    if (this.#bootstrapping.isFounding && !this.#logIsEmpty()) this.#bootstrapping.stop();
    this.#noteInvitation();
    this.#tellIfChanged();
    this.#forgetContacts();
    this.#joining.look();
    this.#announcing.look();
    this.#ownMetadata.look();
  }

  /** The boot has ended: what was begun comes to nothing here, and goes on after the next open. */
  stop(): void {
    this.#stopped = true;
    this.#bootstrapping.stop();
    this.#joining.stop();
    this.#announcing.stop();
    this.#ownMetadata.stop();
  }

  /** @returns whether the envelope was about entering a cluster, and is done with. */
  receive(envelope: Envelope): boolean {
    const { message, from, group } = envelope;
    if (group !== this.#settings.group) this.#otherGroup = { by: from.id, name: group };
    else if (this.#otherGroup?.by === from.id) this.#otherGroup = null;
    switch (message.kind) {
      case 'BootstrapQuery':
        this.#onQuery(envelope, message);
        return true;
      case 'BootstrapAnswer':
        this.#bootstrapping.onAnswer(envelope, message);
        return true;
      case 'JoinAnswer':
        this.#joining.onAnswer(envelope, message);
        return true;
      case 'JoinRequest':
        return this.#onJoinRequest(envelope, message);
      default:
        if (envelope.clusterId === null || !this.#belongsNowhere()) return false;
        if (!this.#isInvitation(envelope)) {
          this.#bootstrapping.hear(envelope);
          return false;
        }
        this.#adopt(envelope.clusterId);
        return true;
    }
  }

  #tellPutAside(): void {
    const { putAside } = this.#boot.instance.identity;
    if (putAside !== undefined && this.#logIsEmpty()) this.#actions.putAside(putAside);
    this.#putAsideTold = true;
  }

  #noteInvitation(): void {
    const isInvited = this.#boot.core.state.clusterId !== null && this.#logIsEmpty();
    if (!isInvited) this.#invitedAt = null;
    else this.#invitedAt ??= this.#settings.clock.now();
  }

  #onQuery(envelope: Envelope, query: BootstrapQuery): void {
    const { id, incarnation } = envelope.from;
    const address = query.members.find((member) => member.id === id)?.address;
    if (address !== undefined && !this.#hasConfiguration()) this.#noteContact({ id, incarnation, address });
    this.#bootstrapping.onQuery(envelope, query);
  }

  /** @returns whether it was no request for the core to decide about. */
  #onJoinRequest(envelope: Envelope, { address, lastLogIndex }: JoinRequest): boolean {
    const { from, clusterId } = envelope;
    const { state } = this.#boot.core;
    const contact: Peer = { id: from.id, incarnation: from.incarnation, address };
    if (state.clusterId === null || this.#logIsEmpty()) {
      // Whoever holds nothing lets nobody in, and asks those who know it to be let in itself.
      this.#bootstrapping.hear(envelope);
      if (clusterId !== null && lastLogIndex > 0) this.#joining.meet(contact);
      return true;
    }
    // The leader that is followed says where it is, since it is not answered. Only that very run of it is believed: whoever
    // else speaks in a member's name may be a copy of it, and a copy that is answered could win votes.
    const isLeader = state.leader !== null && sameMember(state.leader, from) && clusterId === state.clusterId;
    if (!isLeader || bootOf(state, from) !== from.boot) return false;
    this.#noteContact(contact);
    return true;
  }

  /**
   * It began in the place of a member whose promises were lost, and what that one had acknowledged is on the disks of
   * others, or put aside. Were it to found a cluster, or be one of the empty members that somebody founds one with, a
   * cluster of which every member was struck at once would come up again without anything in it.
   */
  #isReplacement(): boolean {
    return this.#boot.instance.identity.putAside !== undefined;
  }

  /** It adopted the id of a cluster that another founded, or that this one did in the first release. */
  #wasInvited(): boolean {
    const { clusterId, self } = this.#boot.core.state;
    return clusterId !== null && !isFoundedBy(self.incarnation, clusterId);
  }

  /** One that was told to join waits for a cluster that is there already: so its operator means it. */
  #mayTakePart(): boolean {
    return this.#settings.join === null && !this.#isReplacement() && !this.#begun && this.#belongsNowhere();
  }

  /**
   * Only somebody whose configuration lists this very incarnation can name it in a message of Raft's; so it
   * may be believed.
   */
  #isInvitation(envelope: Envelope): boolean {
    return (
      envelope.group === this.#settings.group &&
      envelope.to.incarnation === this.#boot.self.incarnation &&
      isRaftMessage(envelope.message)
    );
  }

  #found(configuration: Configuration): void {
    this.#begun = true;
    this.#bootstrapping.stop();
    if (this.#wasInvited()) {
      // Under that id there may be a cluster after all: it founds as another server, which has never heard of it.
      this.#actions.bootWentBack();
      return;
    }
    const { core, instance } = this.#boot;
    const known = core.state.clusterId;
    const clusterId = known ?? newClusterId(this.#boot.self.incarnation, this.#settings.random);
    // The cluster id first: entry 1 without it would be an entry of no cluster.
    const adopted = known === null ? instance.adoptCluster(clusterId) : Promise.resolve();
    this.#enter(adopted, clusterId, (now) => {
      core.adoptCluster(now, clusterId);
      core.bootstrap(now, clusterId, configuration);
    });
  }

  /** Messages that arrive before the cluster id is durable are lost; Raft sends them again. */
  #adopt(clusterId: ClusterId): void {
    if (this.#begun) return;
    this.#begun = true;
    this.#bootstrapping.stop();
    const { core, instance } = this.#boot;
    this.#enter(instance.adoptCluster(clusterId), clusterId, (now) => core.adoptCluster(now, clusterId));
  }

  #enter(durable: Promise<void>, clusterId: ClusterId, give: (now: number) => void): void {
    durable.then(
      () => {
        if (this.#stopped) return;
        this.#settings.transport.setIdentity({ ...this.#boot.self, clusterId });
        this.#actions.input(give);
      },
      (error: unknown) => this.#actions.storageFailed(error),
    );
  }

  #send(to: Envelope['to'], message: Message): void {
    this.#actions.send(envelopeOf(this.#boot.core.state, to, message));
  }

  #noteContact(contact: Peer): void {
    const { id, incarnation, address } = contact;
    const known = this.#contacts.find((one) => one.id === id);
    if (known?.incarnation === incarnation && known.address === address) return;
    const others = this.#contacts.filter((one) => one.id !== id);
    this.#contacts = [...others, contact].slice(-CONTACTS_MAX);
    this.#setHints();
  }

  #forgetContacts(): void {
    const { state } = this.#boot.core;
    if (this.#contacts.length === 0 || !this.#hasConfiguration()) return;
    const { leader } = state;
    const leads = ({ id, incarnation }: Peer): boolean =>
      id === leader?.id && incarnation === leader.incarnation;
    if (this.#contacts.every(leads)) return;
    this.#contacts = this.#contacts.filter(leads);
    this.#setHints();
  }

  #movedTo(address: string): MembershipChange {
    const { id, incarnation } = this.#boot.self;
    return { update: [{ id, incarnation, address }] };
  }

  #setHints(): void {
    this.#hints = [...this.#joining.hints, ...this.#contacts];
    this.#actions.wake();
  }

  /** Only from the loop: it first runs when whoever opened this replica can listen. */
  #tellIfChanged(): void {
    const { waiting } = this;
    const text = waiting === null ? '' : JSON.stringify(waiting);
    if (waiting !== null && text !== this.#told) this.#actions.waiting(waiting);
    this.#told = text;
  }

  #hasConfiguration(): boolean {
    return currentConfiguration(this.#boot.core.state).voters.length > 0;
  }

  #belongsNowhere(): boolean {
    return this.#boot.core.state.clusterId === null && this.#logIsEmpty();
  }

  #logIsEmpty(): boolean {
    const { log, hardState } = this.#boot.core.state;
    return log.lastIndex === 0 && log.floorIndex === 0 && hardState.term === 0;
  }
}
