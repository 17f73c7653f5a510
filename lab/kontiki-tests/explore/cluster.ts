import { describeEnvelope } from '../../../src/raft/describe.ts';
import type { NodeId } from '../../../src/raft/identity.ts';
import { checkEntireLog, checkInvariants } from '../../../src/raft/invariants.ts';
import type { Envelope } from '../../../src/raft/message.ts';
import { type Fact, type Failure, Monitor } from './monitor.ts';
import { type Input, type Outcome, Replica } from './replica.ts';
import { replicasOf, type Scope } from './scope.ts';

/** A step that cannot be taken in the current state. */
export class ImpossibleStep extends Error {
  constructor(step: string, possible: readonly string[]) {
    super(`the step "${step}" is not possible; these are:\n${possible.map((one) => `  ${one}`).join('\n')}`);
    this.name = 'ImpossibleStep';
  }
}

interface Step {
  readonly text: string;
  readonly replica: Replica;
  readonly input: Input;
  /** The message that the step takes out of the network, if any. */
  readonly consumes?: Envelope;
}

/**
 * One execution of a scope, step by step, without memoization or budgets. It prepares the initial state of a
 * search, and replays traces. A step is named by a line of text, such as `timeout n1`.
 */
export class Cluster {
  readonly replicas: readonly Replica[];
  readonly monitor = new Monitor();
  /** The messages in flight, oldest first. */
  network: Envelope[] = [];
  /** The first violation, after which no step may be taken. */
  failure: Failure | null = null;
  /** The inputs and facts so far, from which the same state can be built again. */
  readonly inputs: { readonly replica: NodeId; readonly input: Input }[] = [];
  readonly facts: Fact[] = [];

  /** Creates the cluster in the prepared state of the scope, unless the preparation violates a property. */
  constructor(scope: Scope) {
    this.replicas = replicasOf(scope).map((id) => new Replica(id, scope));
    for (const replica of this.replicas) this.#take(replica, 'start');
    for (const line of scope.preparation) if (this.failure === null) this.prepare(line);
  }

  /** The steps that are possible now. */
  get steps(): string[] {
    return this.#steps().map(({ text }) => text);
  }

  /** @throws ImpossibleStep */
  perform(text: string): { readonly replica: Replica; readonly outcome: Outcome } {
    const step = this.#steps().find((one) => one.text === text);
    if (step === undefined) throw new ImpossibleStep(text, this.steps);
    const { replica, input, consumes } = step;
    if (consumes !== undefined) this.network.splice(this.network.indexOf(consumes), 1);
    return { replica, outcome: this.#take(replica, input) };
  }

  /**
   * Runs one line of a scope's preparation, which is one of these:
   *
   * - The beginning of a step, such as `deliver n1->n2 RequestVote`. The oldest message that matches is used.
   * - `settle n1 n2` completes the writes of these replicas and delivers the messages between them, until
   *   none are left. `settle` alone does so for all replicas.
   * - `lose` empties the network, and `lose n1->n3` one link.
   */
  prepare(line: string): void {
    const [verb, ...words] = line.split(' ');
    if (verb === 'settle') this.#settle(words.length > 0 ? words : this.replicas.map(({ id }) => id));
    else if (verb === 'lose')
      this.network = this.network.filter((one) => !messageText(one).startsWith(words.join(' ')));
    else this.perform(this.steps.find((text) => text.startsWith(line)) ?? line);
  }

  #settle(ids: readonly NodeId[]): void {
    while (this.failure === null) {
      const next = this.#steps().find(
        ({ replica, input, consumes }) =>
          ids.includes(replica.id) &&
          (consumes ? ids.includes(consumes.from.id) : input === 'persist' || input === 'store-chunk'),
      );
      if (next === undefined) return;
      this.perform(next.text);
    }
  }

  #steps(): Step[] {
    const actions = this.replicas.flatMap((replica) =>
      replica.actions.map((input) => ({ text: `${input} ${replica.id}`, replica, input })),
    );
    const deliveries = this.network.flatMap((input) => {
      const replica = this.replicas.find(({ id }) => id === input.to.id);
      if (replica === undefined) return [];
      const message = messageText(input);
      return [
        { text: `deliver ${message}`, replica, input, consumes: input },
        { text: `duplicate ${message}`, replica, input },
      ];
    });
    return [...actions, ...deliveries];
  }

  #take(replica: Replica, input: Input): Outcome {
    this.inputs.push({ replica: replica.id, input });
    const outcome = replica.step(input);
    this.network.push(...outcome.sent);
    this.facts.push(...outcome.facts);
    this.failure ??= this.monitor.step(outcome.facts) ?? localFailure(replica);
    return outcome;
  }
}

/** Returns the violation that a replica shows by itself after a step, or null. */
export function localFailure({ view, error }: Pick<Replica, 'view' | 'error'>): Failure | null {
  const message = error ?? checkInvariants(view)[0] ?? checkEntireLog(view)[0];
  return message === undefined ? null : { checker: 'core-invariants', message };
}

/** Describes a message. The boot and disks are named once a replica has restarted or was wiped. */
export function messageText(envelope: Envelope): string {
  const { from, to, message } = envelope;
  const isWiped = (incarnation: string | null): boolean => incarnation?.startsWith('disk1-') === false;
  return [
    describeEnvelope(envelope),
    ...(message.kind === 'HeartbeatResponse' && message.stamp !== 0 ? [`stamp=${message.stamp}`] : []),
    ...(from.boot > 1 ? [`boot=${from.boot}`] : []),
    ...(isWiped(from.incarnation) ? [`from=${from.incarnation}`] : []),
    ...(isWiped(to.incarnation) ? [`to=${to.incarnation}`] : []),
  ].join(' ');
}
