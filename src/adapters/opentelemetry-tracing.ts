import type { ChannelListener } from 'node:diagnostics_channel';
import {
  type Context,
  context,
  type Span,
  SpanStatusCode,
  type Tracer,
  type TracerProvider,
  trace,
} from '@opentelemetry/api';
import { RenewedMap } from '../common/collections/renewed-map.ts';
import { messageOf } from '../common/errors.ts';
import {
  type ApplyMessage,
  channels,
  type NodeMessage,
  type ProposeMessage,
  type RangeMessage,
  type ReadMessage,
} from '../node/base/channels.ts';

/**
 * Traces the proposals and reads of all nodes in this process.
 *
 * A `raft.propose` span starts in the caller's active context and ends with the proposal's outcome. Its
 * events record when the command was appended to the leader's log, became durable there, and was committed.
 * Its child span `raft.apply` covers the state machine call on this replica. That span is active during the
 * call, so spans created by the state machine become its children.
 *
 * The trace context is not propagated to other replicas, which apply the command without tracing. Each read
 * creates a `raft.read` span.
 *
 * @param options.tracerProvider - Defaults to the global tracer provider.
 * @returns An object whose `stop` method stops tracing and ends any open spans.
 */
export function traceNodes(options: { readonly tracerProvider?: TracerProvider | undefined } = {}): {
  stop(): void;
} {
  const tracing = new Tracing((options.tracerProvider ?? trace).getTracer('kontiki'));
  return { stop: () => tracing.stop() };
}

interface Proposal {
  readonly span: Span;
  /**
   * The OpenTelemetry context of the code that called `propose`, with the proposal's span as the active span.
   */
  readonly context: Context;
}

class Tracing {
  readonly #tracer: Tracer;
  readonly #proposals = new RenewedMap<ProposeMessage, Proposal>();
  readonly #reads = new RenewedMap<ReadMessage, Span>();
  readonly #applies = new RenewedMap<ApplyMessage, Span>();
  /**
   * The traced proposals that a leader has appended to its log, keyed by node and log index. If several
   * proposals were appended at one index, only the latest is kept, because only it can still be committed.
   */
  readonly #inLog = new Map<string, RenewedMap<number, ProposeMessage>>();
  readonly #stop: () => void;

  constructor(tracer: Tracer) {
    this.#tracer = tracer;
    const stops = [
      subscribe(channels.propose.start, (message: ProposeMessage) => this.#proposed(message)),
      subscribe(channels.propose.asyncEnd, (message: ProposeMessage) => this.#decided(message)),
      subscribe(channels.append, (message: ProposeMessage) => this.#appended(message)),
      subscribe(channels.persist, (message: RangeMessage) => this.#reached('raft.persist', message)),
      subscribe(channels.commit, (message: RangeMessage) => this.#reached('raft.commit', message)),
      subscribe(channels.apply.start, (message: ApplyMessage) => this.#applying(message)),
      // The `end` event fires when the state machine's `apply` returns. If it returned a promise, the event
      // has no result or error yet, and the `raft.apply` span stays open until the `asyncEnd` event.
      subscribe(channels.apply.end, (message: ApplyMessage) => {
        if ('result' in message || 'error' in message) this.#applied(message);
      }),
      subscribe(channels.apply.asyncEnd, (message: ApplyMessage) => this.#applied(message)),
      subscribe(channels.read.start, (message: ReadMessage) => {
        this.#reads.set(message, this.#tracer.startSpan('raft.read', { attributes: attributesOf(message) }));
      }),
      subscribe(channels.read.asyncEnd, (message: ReadMessage) => {
        end(this.#reads.get(message), message);
        this.#reads.delete(message);
      }),
    ];
    this.#stop = () => {
      for (const stop of stops) stop();
    };
  }

  stop(): void {
    this.#stop();
    for (const span of [...this.#applies.values(), ...this.#reads.values()]) span.end();
    for (const { span } of this.#proposals.values()) span.end();
    for (const open of [this.#applies, this.#reads, this.#proposals, this.#inLog]) open.clear();
  }

  #proposed(message: ProposeMessage): void {
    const parent = context.active();
    const span = this.#tracer.startSpan(
      'raft.propose',
      { attributes: { 'raft.command.bytes': message.payloadBytes, ...attributesOf(message) } },
      parent,
    );
    this.#proposals.set(message, { span, context: trace.setSpan(parent, span) });
  }

  #appended(message: ProposeMessage): void {
    const { entry } = message;
    const proposal = this.#proposals.get(message);
    if (entry === null || proposal === undefined) return;
    proposal.span.addEvent('raft.append', { 'raft.index': entry.index, 'raft.term': entry.term });
    const key = keyOf(message);
    const inLog = this.#inLog.get(key) ?? new RenewedMap<number, ProposeMessage>();
    inLog.set(entry.index, message);
    this.#inLog.set(key, inLog);
  }

  #reached(event: string, message: RangeMessage): void {
    const inLog = this.#inLog.get(keyOf(message));
    const { from, to, term } = message;
    if (inLog === undefined) return;
    const addEvent = (propose: ProposeMessage | undefined): void => {
      if (propose?.entry?.term === term) this.#proposals.get(propose)?.span.addEvent(event);
    };
    // Find the traced proposals with a log index in `from..to` by iterating over whichever is smaller, that
    // range or the map of traced proposals. Either can be large.
    if (to - from < inLog.size) for (let index = from; index <= to; index += 1) addEvent(inLog.get(index));
    else for (const [index, propose] of inLog) if (index >= from && index <= to) addEvent(propose);
  }

  /**
   * Starts a `raft.apply` span if the entry being applied belongs to a traced proposal. Both index and term
   * must match, because another leader's entry may have replaced the proposal at its index.
   */
  #applying(message: ApplyMessage): void {
    const propose = this.#inLog.get(keyOf(message))?.get(message.index);
    if (propose?.entry?.term !== message.term) return;
    const proposal = this.#proposals.get(propose);
    if (proposal === undefined) return;
    const attributes = { 'raft.index': message.index, 'raft.term': message.term, ...attributesOf(message) };
    const span = this.#tracer.startSpan('raft.apply', { attributes }, proposal.context);
    this.#applies.set(message, span);
    const within = trace.setSpan(proposal.context, span);
    const { around } = message;
    message.around = (call) => context.with(within, around === null ? call : () => around(call));
  }

  #applied(message: ApplyMessage): void {
    end(this.#applies.get(message), message);
    this.#applies.delete(message);
  }

  #decided(message: ProposeMessage): void {
    end(this.#proposals.get(message)?.span, message);
    this.#proposals.delete(message);
    const key = keyOf(message);
    const inLog = this.#inLog.get(key);
    if (message.entry === null || inLog?.get(message.entry.index) !== message) return;
    inLog.delete(message.entry.index);
    if (inLog.size === 0) this.#inLog.delete(key);
  }
}

function subscribe<Message>(
  channel: {
    subscribe(listener: ChannelListener): void;
    unsubscribe(listener: ChannelListener): unknown;
  },
  listener: (message: Message) => void,
): () => void {
  const untypedListener: ChannelListener = (message) => listener(message as Message);
  channel.subscribe(untypedListener);
  return () => channel.unsubscribe(untypedListener);
}

function end(span: Span | undefined, outcome: { readonly error?: unknown }): void {
  if (span === undefined) return;
  if ('error' in outcome) {
    const { error } = outcome;
    const message = messageOf(error);
    try {
      span.recordException(error instanceof Error ? error : message);
    } catch {
      // User code can throw a value whose prototype or properties cannot be read.
      span.recordException(message);
    }
    span.setStatus({ code: SpanStatusCode.ERROR, message });
  }
  span.end();
}

const keyOf = ({ id, group }: NodeMessage): string => `${id} ${group}`;

function attributesOf({ id, group }: NodeMessage): Record<string, string> {
  return { 'raft.replica': id, 'raft.group': group };
}
