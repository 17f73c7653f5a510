import type { SessionId } from '../../common/sessions/session-record.ts';
import type { Index } from '../../raft/log/entry.ts';

/** An immutable copy of the session table as plain data, with the least recently active session first. */
export interface SessionTableContent {
  readonly timeMs: number;
  readonly timeStepMaxMs: number;
  readonly resultBytesMax: number;
  readonly sessions: readonly SessionContent[];
}

export interface SessionContent {
  readonly id: SessionId;
  readonly timeoutMs: number;
  readonly window: number;
  readonly lastActiveMs: number;
  readonly lowestUnanswered: number;
  /** The stored results, in the order in which their commands were executed. */
  readonly results: readonly KeptResult[];
}

export interface KeptAnswer {
  /**
   * The encoded result, or null if it was never stored or has been dropped. The command is known to have been
   * executed either way. A string has one character for each byte.
   */
  readonly bytes: Uint8Array | string | null;
  /**
   * True if the state machine refused the command, so that the bytes encode a refusal rather than a result.
   */
  readonly isRefusal: boolean;
  /**
   * True if the bytes only approximate the result. This is not saved in snapshots, so only a replica that
   * executed the command knows it.
   */
  readonly isLoose?: boolean;
}

export function bytesOfKept(bytes: Uint8Array | string): Uint8Array {
  return typeof bytes === 'string' ? Buffer.from(bytes, 'latin1') : bytes;
}

export interface KeptResult extends KeptAnswer {
  readonly sequence: number;
  /** The index of the entry that executed the command. */
  readonly index: Index;
}

/**
 * Receives each change of a session or a result as it happens. The objects are the table's own, so they also show
 * later changes.
 */
export interface SessionChanges {
  /** The entry at `index` opened or used the session, which is now the most recently active one. */
  sessionChanged(session: Omit<SessionContent, 'results'>, index: Index): void;
  sessionRemoved(openedAt: Index): void;
  /** A result was stored, or its bytes were dropped. `session` is the index that opened its session. */
  resultChanged(result: KeptResult & { readonly session: Index }): void;
  resultRemoved(executedAt: Index): void;
}
