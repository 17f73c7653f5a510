import { keepNames } from '../../platform/copies.ts';
import { KontikiError } from '../errors.ts';

/**
 * The stream's history no longer holds all events after the subscription's cursor. Read the current state, and
 * subscribe again after the sequence that it reflects.
 */
export class Compacted extends KontikiError {
  readonly code = 'KONTIKI_COMPACTED';
  readonly outcomeKnown = true;
  /** The sequence of the newest discarded event, which is the lowest cursor that the replica could serve. */
  readonly compactedSequence: number;
  constructor(sequence: number, compactedSequence: number, message?: string) {
    super(
      message ??
        `cannot deliver the events after ${sequence}: those up to ${compactedSequence} have been discarded`,
    );
    this.compactedSequence = compactedSequence;
  }
}

/**
 * The subscription's cursor belongs to another cluster, such as the one that this cluster was restored from.
 * Discard whatever was derived from its events, and read the current state.
 */
export class ForeignCursor extends KontikiError {
  readonly code = 'KONTIKI_FOREIGN_CURSOR';
  readonly outcomeKnown = true;
  constructor(cursorCluster: string, cluster: string) {
    super(`the cursor belongs to cluster ${cursorCluster}, but this is cluster ${cluster}`);
  }
}

keepNames({ Compacted, ForeignCursor });
