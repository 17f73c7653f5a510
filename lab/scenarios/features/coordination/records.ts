import type { CoordinationCommand, Queries } from '../../../../src/coordination/protocol.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Index, Term } from '../../../../src/raft/log/entry.ts';

/** The names of the workload's locks. Participants also campaign for the last one. */
export const LOCKS = ['job', 'leader'] as const;
export const ELECTION = LOCKS[1];
/** The key that participants increment with `update`, and change in no other way. */
export const COUNTER = 'b/count';

/** The input of the checkers of the coordination workload. It is plain data, so that it can be stored in a file. */
export type CoordinationRecord =
  | Transition
  | LockUse
  | LeaderStep
  | WatchRecord
  | MirrorRecord
  | Misbehavior
  | ModelComparison
  | RenewalOutcome;

/** A record with the true time at which it was made. */
export type Timed<Record = CoordinationRecord> = Record & { readonly atMs: number };

export type Recorder = (record: CoordinationRecord) => void;

/** One call of the state machine on one replica, and the state after it. */
export interface Transition {
  readonly kind: 'transition';
  readonly index: Index;
  readonly term: Term;
  readonly cause:
    | { readonly command: CoordinationCommand; readonly sentAtMs: number; readonly result: unknown }
    | { readonly fired: string };
  /** The timers that continue the call's work in a later entry. Each is named after a lease or a lock. */
  readonly postponed: readonly string[];
  readonly revision: number;
  /** Each key, with the text that `describeEntry` returns for it. */
  readonly entries: Readonly<Record<string, string>>;
  readonly queues: Readonly<Record<string, ReturnType<Queries['lock']>>>;
}

/** A holder found its signal not aborted, and sent its token to the fenced resource. */
export interface LockUse {
  readonly kind: 'lock-used';
  readonly by: string;
  readonly name: string;
  readonly token: number;
  readonly isShared: boolean;
  /** Counts the uses of one grant. Use 0 is the start of the callback, and each later one follows a timer. */
  readonly use: number;
}

/** Work that runs with `whileLeader` found its signal not aborted. */
export interface LeaderStep {
  readonly kind: 'leader-worked';
  /** Names one run of the work. */
  readonly by: string;
  readonly member: NodeId;
  /** The term that the work was given. */
  readonly term: Term;
  /** Whether the member's status shows it as the leader of that term. */
  readonly leads: boolean;
  readonly appliedIndex: Index;
}

export type WatchRecord = { readonly by: string } & (
  | {
      readonly kind: 'watch-opened';
      readonly prefix: string;
      /** The first revision to deliver, if the participant chose one. */
      readonly fromRevision: number | null;
      readonly initial: boolean;
    }
  | { readonly kind: 'watch-ready' | 'watch-compacted' }
  | {
      readonly kind: 'watch-delivered';
      readonly revision: number;
      /** Each changed key, with the text that `describeEntry` returns for it, or null if it was deleted. */
      readonly changes: readonly (readonly [key: string, entry: string | null])[];
    }
  | { readonly kind: 'put-answered'; readonly key: string; readonly entry: string; readonly revision: number }
  | { readonly kind: 'leader-observed'; readonly token: number; readonly value: unknown }
);

/** A participant read a mirror. */
export interface MirrorRecord {
  readonly kind: 'mirror-read';
  readonly by: string;
  readonly prefix: string;
  readonly revision: number;
  readonly staleMs: number;
  /** Each key with its value, without the padding. */
  readonly values: readonly (readonly [key: string, value: string])[];
}

/** A renewal was acknowledged, or was refused with `Overloaded` for this reason. */
export interface RenewalOutcome {
  readonly kind: 'renewal';
  readonly by: string;
  readonly refusal: string | null;
}

/** A call's answer was compared with the model. */
export interface ModelComparison {
  readonly kind: 'compared';
  readonly difference: string | null;
}

/** A call ended in a way that its documentation does not allow. */
export interface Misbehavior {
  readonly kind: 'misbehaved';
  readonly by: string;
  readonly message: string;
}

/** Describes a version of a key, without the padding of its value. */
export function describeEntry(value: unknown, modRevision: number, lease: number | null): string {
  return `${String(value).split(' ', 1)[0]}@${modRevision}${lease ? ` on lease ${lease}` : ''}`;
}
