import type { Effect } from './effect.ts';
import type { DropReason, RaftEvent } from './event.ts';
import type { MemberId, NodeId, RequestId } from './identity.ts';
import type { Envelope, Message } from './message.ts';
import type { RandomSource } from './options.ts';
import type { RaftState } from './state.ts';

/**
 * The argument shared by the core's functions: the state that they modify and the effects that they produce.
 */
export interface Context {
  readonly state: RaftState;
  readonly random: RandomSource;
  /**
   * The effects (writes, messages and other actions for the core's caller to perform) produced since the last
   * `takeEffects()` call.
   */
  effects: Effect[];
}

export function emit(context: Context, event: RaftEvent): void {
  context.effects.push({ kind: 'event', event });
}

export function send(context: Context, to: MemberId, message: Message): void {
  context.effects.push({ kind: 'send', envelope: envelopeOf(context.state, to, message) });
}

/** @param to - The recipient. Only its id and incarnation are copied into the envelope. */
export function envelopeOf(
  { clusterId, group, self }: Pick<RaftState, 'clusterId' | 'group' | 'self'>,
  to: Envelope['to'],
  message: Message,
): Envelope {
  return { clusterId, group, from: self, to: { id: to.id, incarnation: to.incarnation }, message };
}

/** Counts an ignored message and emits a `message-dropped` event. Dropping a message is never an error. */
export function drop(context: Context, from: NodeId, reason: DropReason): void {
  const { drops } = context.state;
  drops[reason] = (drops[reason] ?? 0) + 1;
  emit(context, { kind: 'message-dropped', from, reason });
}

export function nextRequestId(state: RaftState): RequestId {
  state.lastSequence += 1;
  return { boot: state.self.boot, sequence: state.lastSequence };
}
