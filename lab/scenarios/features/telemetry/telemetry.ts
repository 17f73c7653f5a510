import { type Channel, subscribe, type TracingChannel, unsubscribe } from 'node:diagnostics_channel';
import type { Logger } from 'pino';
import {
  type ApplyMessage,
  channels,
  type EventMessage,
  type NodeMessage,
  type ProposeMessage,
  type RangeMessage,
} from '../../../../src/node/base/channels.ts';
import type { GroupId, NodeId } from '../../../../src/raft/identity.ts';
import type { Index, Term } from '../../../../src/raft/log/entry.ts';
import type { Checker, WorldObservation } from '../../../worlds/checkers/checker.ts';

export interface TelemetryOptions {
  readonly group: GroupId;
  readonly machineIds: readonly NodeId[];
  /** Whether this machine runs a host on which the group's node is open. */
  readonly isHosted: (machine: NodeId) => boolean;
}

/** A join answer is logged only when it changes, a removal when the node stops, and a host logs for its transport. */
const mayBeUnlogged: readonly EventMessage['name'][] = ['joining', 'removed', 'transport'];

/**
 * Checks what the replicas of one group publish on their diagnostics channels and write to their logger against
 * what they do.
 *
 * Does not check: the wording of log lines, or that every span ends, because a crash leaves some open.
 */
export class Telemetry implements Checker {
  readonly name = 'telemetry';
  readonly property =
    'Traces agree with the log, every event is logged, and a hosted node emits the events of its transport.';
  readonly #options: TelemetryOptions;
  readonly #openSpans = new WeakSet<object>();
  readonly #committedTerms = new Map<Index, Term>();
  /** The last entry for which each replica has published an `apply` span. */
  readonly #tracedIndex = new Map<NodeId, Index>();
  /** The messages for a report that must follow within the same step, and has not yet. */
  #unlogged: string | null = null;
  #unemitted: string | null = null;
  #problem: string | null = null;

  constructor(options: TelemetryOptions) {
    this.#options = options;
  }

  /** The logger for all nodes and hosts. It has only the methods that they use. */
  get logger(): Logger {
    return this.#loggerWith({});
  }

  /**
   * Subscribes to the channels until the returned function is called. The channels belong to the whole process,
   * so no other cluster with the same ids may run meanwhile.
   */
  subscribe(): () => void {
    const { propose, read, apply, storageWrite, commit, event } = channels;
    const subscriptions = [
      ...[propose, read, storageWrite].flatMap((channel) => this.#checkSpans(channel)),
      this.#on(propose.asyncEnd, (message: ProposeMessage) => this.#onProposed(message)),
      this.#on(apply.start, ({ id, index, term }: ApplyMessage) => {
        this.#tracedIndex.set(id, index);
        this.#noteCommitted(id, index, term);
      }),
      this.#on(commit, ({ id, from, to, term }: RangeMessage) => {
        for (let index = from; index <= to; index += 1) this.#noteCommitted(id, index, term);
      }),
      this.#on(event, (message: EventMessage) => this.#onEvent(message)),
    ];
    return () => {
      for (const end of subscriptions) end();
    };
  }

  observe(world: WorldObservation): string | null {
    if (world.kind === 'replica' && world.observation.kind === 'applied') {
      const { kind, index } = world.observation.entry;
      if (kind === 'command' && this.#tracedIndex.get(world.replica) !== index)
        return `${world.replica} applied entry ${index} without a span`;
    }
    return this.finish();
  }

  finish(): string | null {
    return this.#problem ?? this.#unlogged ?? this.#unemitted;
  }

  #on<Message extends NodeMessage>(
    { name }: Pick<Channel, 'name'>,
    handle: (message: Message) => void,
  ): () => void {
    const { group, machineIds } = this.#options;
    const listener = (published: unknown): void => {
      const message = published as Message;
      if (message.group === group && machineIds.includes(message.id)) handle(message);
    };
    subscribe(name, listener);
    return () => unsubscribe(name, listener);
  }

  #checkSpans({
    start,
    asyncEnd,
  }: Record<'start' | 'asyncEnd', Pick<TracingChannel['start'], 'name'>>): (() => void)[] {
    return [
      this.#on(start, (message) => this.#openSpans.add(message)),
      this.#on(asyncEnd, (message) => {
        if (!this.#openSpans.delete(message))
          this.#problem ??= `${message.id} published ${String(asyncEnd.name)} for a span that is not open`;
      }),
    ];
  }

  #onProposed({ id, entry, result }: ProposeMessage): void {
    const { kind, index } = Object(result);
    if (entry !== null && (kind === 'write' || kind === 'cas') && index !== entry.index)
      this.#problem ??= `${id} traced a proposal as entry ${entry.index}, but it was applied as entry ${index}`;
  }

  #noteCommitted(id: NodeId, index: Index, term: Term): void {
    const known = this.#committedTerms.getOrInsert(index, term);
    if (known !== term)
      this.#problem ??= `${id} traced entry ${index} as committed in term ${term}, but it was traced in term ${known}`;
  }

  #onEvent({ id, name }: EventMessage): void {
    this.#problem ??= this.#unlogged;
    if (name === 'transport') this.#unemitted = null;
    if (!mayBeUnlogged.includes(name)) this.#unlogged = `${id} did not log its event ${name}`;
  }

  #loggerWith(bindings: { readonly replica?: NodeId }): Logger {
    const { replica = '' } = bindings;
    const log = (fields: unknown, text: unknown = fields): void => {
      this.#unlogged = null;
      if (typeof text !== 'string' || /undefined|\[object |NaN/.test(text))
        this.#problem ??= `${replica} logged a broken message: ${text}`;
      const { kind, peer } = Object(fields);
      if (kind !== 'connected' || !this.#options.isHosted(replica)) return;
      this.#problem ??= this.#unemitted;
      this.#unemitted = `the host ${replica} has connected to ${peer}, but its node emitted no event`;
    };
    const child = (more: object): Logger => this.#loggerWith({ ...bindings, ...more });
    return { child, info: log, warn: log, error: log, fatal: log } as unknown as Logger;
  }
}
