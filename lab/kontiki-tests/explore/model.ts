import type { NodeId } from '../../../src/raft/identity.ts';
import type { Envelope } from '../../../src/raft/message.ts';
import { Automaton, digestOf, type Node } from './automaton.ts';
import { Cluster, localFailure, messageText } from './cluster.ts';
import { type Fact, type Failure, Monitor } from './monitor.ts';
import { type Input, type Outcome, Replica } from './replica.ts';
import { type Action, type ReplicaView, replicasOf, type Scope } from './scope.ts';

/** The state of a cluster apart from its network: that of every replica, and of the checkers. */
export interface Situation {
  readonly replicas: readonly ReplicaNode[];
  readonly monitor: Node<readonly Fact[], Failure | null, null>;
}

type ReplicaNode = Node<
  Input,
  Outcome,
  { readonly state: ReplicaView; readonly actions: readonly Action[]; readonly failure: Failure | null }
>;

/** A distinct message. `to` is the position of its recipient among the replicas. */
export interface Message {
  readonly id: number;
  readonly to: number;
  readonly envelope: Envelope;
}

export interface Transition extends Situation {
  /** The ids of the messages that were sent. */
  readonly sent: readonly number[];
  readonly failure: Failure | null;
}

/**
 * The transitions of a scope's cluster. A replica has few distinct states compared with the cluster, and so
 * have the checkers, so each of them is memoized on its own. Most transitions of the cluster are then two
 * table lookups.
 */
export class Model {
  readonly ids: readonly NodeId[];
  /** The prepared state, with the messages in flight as `sent`. */
  readonly start: Transition;
  /** The messages seen so far, by id. */
  readonly messages: Message[] = [];
  readonly replicas: readonly Automaton<Input, Outcome, ReplicaNode['view'], Replica>[];
  readonly monitor: Automaton<readonly Fact[], Failure | null, null, Monitor>;
  readonly #lost: readonly string[];
  readonly #messageIds = new Map<string, number>();
  readonly #facts = new Map<string, readonly Fact[]>();
  readonly #interned = new Map<
    Outcome,
    { readonly facts: readonly Fact[]; readonly sent: readonly number[] }
  >();

  constructor(scope: Scope) {
    const prepared = new Cluster(scope);
    this.ids = replicasOf(scope);
    this.#lost = scope.lost ?? [];
    this.replicas = this.ids.map((id) => {
      const create = (): Replica => {
        const replica = new Replica(id, scope);
        for (const step of prepared.inputs) if (step.replica === id) replica.step(step.input);
        return replica;
      };
      return new Automaton(create, (replica) => ({
        state: replica.view,
        actions: replica.actions,
        failure: localFailure(replica),
      }));
    });
    const createMonitor = (): Monitor => {
      const monitor = new Monitor();
      monitor.step(prepared.facts);
      return monitor;
    };
    this.monitor = new Automaton(createMonitor, () => null);
    this.start = {
      replicas: this.replicas.map(({ start }) => start),
      monitor: this.monitor.start,
      sent: this.#transmit(prepared.network),
      failure: prepared.failure,
    };
  }

  /** Passes an input to the replica at this position. A message must be the `envelope` of a `Message`. */
  next({ replicas, monitor }: Situation, position: number, input: Input): Transition {
    const [automaton, from] = [this.replicas[position], replicas[position]];
    if (automaton === undefined || from === undefined)
      throw new RangeError(`there is no replica ${position}`);
    const { to, output } = automaton.next(from, input);
    const { facts, sent } = this.#intern(output);
    const judged = this.monitor.next(monitor, facts);
    return {
      replicas: replicas.with(position, to),
      monitor: judged.to,
      sent,
      failure: judged.output ?? to.view.failure,
    };
  }

  /** Replaces the facts and messages of an outcome with the first equal ones, so that identity compares them. */
  #intern(outcome: Outcome): { readonly facts: readonly Fact[]; readonly sent: readonly number[] } {
    let interned = this.#interned.get(outcome);
    if (interned !== undefined) return interned;
    const key = digestOf(JSON.stringify(outcome.facts));
    const facts = this.#facts.get(key) ?? outcome.facts;
    this.#facts.set(key, facts);
    interned = { facts, sent: this.#transmit(outcome.sent) };
    this.#interned.set(outcome, interned);
    return interned;
  }

  /** Returns the ids of those messages that the scope's network does not always lose. */
  #transmit(envelopes: readonly Envelope[]): number[] {
    return envelopes
      .filter((envelope) => !this.#lost.some((part) => messageText(envelope).includes(part)))
      .map((envelope) => this.#idOf(envelope));
  }

  #idOf(envelope: Envelope): number {
    const key = JSON.stringify(envelope);
    let id = this.#messageIds.get(key);
    if (id === undefined) {
      id = this.messages.length;
      this.messages.push({ id, to: this.ids.indexOf(envelope.to.id), envelope });
      this.#messageIds.set(key, id);
    }
    return id;
  }
}
