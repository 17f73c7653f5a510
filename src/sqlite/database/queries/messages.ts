// The messages of a query process. Both ends run the same build, and nothing here is stored.
import type { Index } from '../../../raft/log/entry.ts';
import type { EachAnswer, WireStatement } from '../protocol/protocol.ts';
import type { StatementLimits } from '../protocol/refusals.ts';

/** The statements of one caller, which see one state of the database. */
export type Read = readonly WireStatement[];

/** The first message is `start`. The process replies to each message with one of the same kind. */
export type PoolRequest =
  | readonly [kind: 'start', driver: string, path: string, limits: StatementLimits]
  | readonly [kind: 'run', reads: readonly Read[]]
  | readonly [kind: 'direct'];

export type PoolReply =
  | readonly [kind: 'start']
  | readonly [kind: 'run', answers: EachAnswer['answers'], slow: EachAnswer['slow'], busyMs: number]
  | readonly [kind: 'direct', address: string | null];

/** The process answers none of the reads if the database does not hold the entry at `indexMin` yet. */
export type DirectRequest = readonly [reads: readonly Read[], indexMin: Index];
/** `index` is the last entry that the answers reflect. */
export type DirectReply = readonly [answers: EachAnswer['answers'], slow: EachAnswer['slow'], index: Index];
