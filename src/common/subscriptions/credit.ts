/**
 * The flow control of subscriptions. A reader grants credit, and the replica sends events while any is left, so it
 * overdraws by at most one event. A reader without credit costs the replica only a cursor into the history.
 */

export interface EncodedEvent {
  readonly sequence: number;
  /** The event, encoded with the default codec. */
  readonly bytes: Uint8Array;
}

/** The most credit that a subscription can have, which also bounds the events that its reader buffers. */
export const CREDIT_MAX = 256 * 1024;

/** Returns the credit that an event uses up. The constant stands for the memory of the event's objects. */
export const costOf = ({ bytes }: EncodedEvent): number => bytes.length + 128;
