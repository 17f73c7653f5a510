import type { Clock } from '../../doors/clock.ts';
import type { NodeId, ReplicaId } from '../../raft/identity.ts';
import type { Configuration, Metadata } from '../../raft/membership/configuration.ts';
import type {
  BootstrapAnswer,
  BootstrapMember,
  BootstrapQuery,
  Envelope,
  Message,
} from '../../raft/message.ts';
import type { RaftOptions } from '../../raft/options.ts';
import type { Transport } from '../../transport/contract.ts';
import { type BootstrapWaiting, type DifferingList, Founding, sameList } from './founding.ts';
import { Recognition, saysThatItHoldsNothing } from './recognition.ts';

export interface BootstrappingSettings {
  readonly self: ReplicaId;
  /** The operator's list; null: it was given none. */
  readonly listed: readonly BootstrapMember[] | null;
  /** Of this replica. */
  readonly metadata: Metadata;
  readonly clock: Clock;
  readonly raft: RaftOptions;
  readonly transport: Pick<Transport, 'callers' | 'callsAgainWithinMs'>;
}

export interface BootstrappingActions {
  send(to: Envelope['to'], message: Message): void;
  /** It belongs to no cluster, and means to belong to a new one. */
  mayTakePart(): boolean;
  found(configuration: Configuration): void;
  /** Whom it waits for, and why, may have changed. */
  changed(): void;
}

const LISTS_MAX = 32;

/**
 * A replica's part in the founding of a cluster, as the first of its list or as one that the first asks.
 */
export class Bootstrapping {
  readonly #settings: BootstrappingSettings;
  readonly #actions: BootstrappingActions;
  readonly #recognition: Recognition;
  #founding: Founding | null = null;
  #differing: DifferingList[] = [];
  #isOver = false;

  constructor(settings: BootstrappingSettings, actions: BootstrappingActions) {
    this.#settings = settings;
    this.#actions = actions;
    this.#recognition = new Recognition(settings.transport, settings.clock, settings.raft);
  }

  /** null unless this replica waits for a cluster to be founded, and knows what keeps it from being so. */
  get waiting(): BootstrapWaiting | null {
    const { listed } = this.#settings;
    if (this.#isOver || listed === null) return null;
    const knownBy = this.#actions.mayTakePart() ? this.#recognition.knownBy : [];
    const isHeldUp = this.#founding !== null || this.#differing.length > 0 || knownBy.length > 0;
    if (!isHeldUp) return null;
    return {
      members: listed,
      ...(this.#founding?.waitingFor(this.#differing) ?? { unanswered: [], notEmpty: [] }),
      differing: this.#differing,
      ...(knownBy.length === 0 ? {} : { knownBy }),
    };
  }

  get isFounding(): boolean {
    return this.#founding !== null;
  }

  /** The first of the list founds. */
  start(): void {
    const { self, listed, metadata, clock } = this.#settings;
    if (listed === null || listed[0]?.id !== self.id) return;
    this.#founding = new Founding(listed, { ...self, metadata }, clock, {
      send: (to, message) => this.#actions.send({ id: to, incarnation: null }, message),
      found: (configuration) => this.#actions.found(configuration),
      mayFound: () => this.#differing.length === 0 && this.#recognition.isUnknown(),
      // To every release this says that the incarnation is to be given up.
      release: (who) =>
        this.#actions.send(who, {
          kind: 'JoinAnswer',
          answer: 'boot-went-back',
          boot: who.boot,
          leader: null,
        }),
      changed: () => this.#actions.changed(),
    });
    this.#founding.start();
  }

  /** It belongs to a cluster, or its boot has ended. */
  stop(): void {
    this.#isOver = true;
    this.#founding?.stop();
    this.#founding = null;
  }

  onQuery(envelope: Envelope, { members }: BootstrapQuery): void {
    const { from } = envelope;
    const { listed } = this.#settings;
    this.#recognition.hear(envelope);
    const differs = !this.#isOver && listed !== null && !sameList(listed, members);
    if (differs) this.#noteList({ id: from.id, members });
    else this.#forgetList(from.id);
    // One that founds a cluster itself is not free for another: two lists with different heads wait.
    const isFree = this.#actions.mayTakePart() && this.#founding === null;
    // It is asked again, and answers once it is known to nobody.
    if (isFree && !differs && !this.#recognition.isUnknown()) return;
    if (isFree) this.#describeItself(from, members);
    this.#actions.send(from, {
      kind: 'BootstrapAnswer',
      empty: isFree,
      otherMembers: differs ? listed : null,
    });
  }

  /** An answer has no room for it, and a founder of an earlier release passes this over. */
  #describeItself(founder: ReplicaId, listed: readonly BootstrapMember[]): void {
    const { self, metadata } = this.#settings;
    const address = listed.find(({ id }) => id === self.id)?.address;
    if (address === undefined || Object.keys(metadata).length === 0) return;
    this.#actions.send(founder, { kind: 'JoinRequest', address, metadata, lastLogIndex: 0 });
  }

  onAnswer(envelope: Envelope, answer: BootstrapAnswer): void {
    const { id } = envelope.from;
    if (answer.otherMembers === null) this.#forgetList(id);
    else this.#noteList({ id, members: answer.otherMembers });
    this.#founding?.onAnswer(envelope, answer);
  }

  /** Something that somebody said who may belong to a cluster. */
  hear(envelope: Envelope): void {
    if (this.#isOver) return;
    this.#recognition.hear(envelope);
    this.#founding?.onDescribed(envelope);
    if (envelope.clusterId === null) return;
    if (saysThatItHoldsNothing(envelope.message)) this.#founding?.onHollow(envelope.from);
    this.#actions.changed();
  }

  #noteList(list: DifferingList): void {
    if (this.#isOver) return;
    this.#differing = [...this.#differing.filter(({ id }) => id !== list.id), list].slice(-LISTS_MAX);
    this.#actions.changed();
  }

  #forgetList(id: NodeId): void {
    if (!this.#differing.some((list) => list.id === id)) return;
    this.#differing = this.#differing.filter((list) => list.id !== id);
    this.#actions.changed();
  }
}
