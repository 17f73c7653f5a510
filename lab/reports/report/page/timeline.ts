import type { Role } from '../../../../src/raft/event.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Index, Term } from '../../../../src/raft/log/entry.ts';
import type { PackedLines } from './packed-lines.ts';

/** The timeline of one run in an HTML report. Node.js embeds it as JSON, and the page's script renders it. */
export interface TimelineData {
  readonly endMs: number;
  readonly lanes: readonly Lane[];
  readonly faults: readonly TimelineFault[];
  readonly operations: OperationColumns;
  /** The content of `operations`: the calls of clients, or the probes with which the lab watches a user's code. */
  readonly operationsName: 'operations' | 'probes';
  /**
   * The longest period of the run in which clients were waiting and no operation was acknowledged, or null if
   * there was none.
   */
  readonly outage: { readonly fromMs: number; readonly toMs: number } | null;
  readonly violation: ViolationEvidence | null;
  /**
   * The time range of each compressed block of recorded events, in order. `isKept` is false if the block was
   * omitted to limit the size of the page.
   */
  readonly blocks: readonly { readonly fromMs: number; readonly toMs: number; readonly isKept: boolean }[];
  /**
   * The `kontiki replay` command with which a reader can print events that were omitted from the HTML report.
   * Null for a run on real processes or with a user's state machine, which that command cannot repeat.
   */
  readonly replay: string | null;
}

export interface Lane {
  readonly replica: NodeId;
  readonly roles: readonly RoleInterval[];
  readonly impairments: readonly Impairment[];
  /** The replica's commit index and applied index over time. */
  readonly indexes: readonly { readonly atMs: number; readonly commit: Index; readonly applied: Index }[];
}

/** A period in which a replica had one role and term. At `toMs` the next period begins or the run ends. */
export interface RoleInterval {
  readonly fromMs: number;
  readonly toMs: number;
  readonly role: Role | 'down' | 'stopped';
  readonly term: Term;
}

export type ImpairmentKind = 'paused' | 'disk full' | 'disk hangs' | 'damaged';

export interface Impairment {
  readonly fromMs: number;
  readonly toMs: number;
  readonly kind: ImpairmentKind;
}

export interface TimelineFault {
  readonly fromMs: number;
  /** The end of the fault. Equal to `fromMs` for an instantaneous fault. */
  readonly toMs: number;
  readonly what: string;
  readonly on: readonly NodeId[];
}

/** The client operations in call order, stored as columns because there are many. */
export interface OperationColumns {
  /**
   * For each client operation, the microseconds since the previous operation was called, or since the start
   * of the run for the first one.
   */
  readonly after: readonly number[];
  /**
   * For each client operation, the microseconds from its call until its outcome, or until the end of the run
   * if it had none.
   */
  readonly took: readonly number[];
  /** The outcome of each client operation, as one letter: `o` for ok, `f` for failed, `u` for unknown. */
  readonly outcomes: string;
}

export interface ViolationEvidence {
  readonly verdict: 'violation' | 'undecided';
  readonly atMs: number;
  readonly message: string;
  readonly checker: string;
  /**
   * If the run violated linearizability, the client operations that cannot be linearized. Empty for other
   * kinds of violation.
   */
  readonly nonLinearizable: readonly EvidenceOperation[];
  /** If the run's violation concerns a log entry, an excerpt of each replica's log around that entry. */
  readonly logs: readonly LogExcerpt[];
}

export interface EvidenceOperation {
  readonly client: number;
  readonly fromMs: number;
  /**
   * When this client operation was acknowledged. Null if it never was, in which case it may have taken effect
   * at any time after its call.
   */
  readonly toMs: number | null;
  readonly what: string;
}

export interface LogExcerpt {
  readonly replica: NodeId;
  readonly commit: Index;
  readonly applied: Index;
  readonly durable: Index;
  readonly entries: readonly ExcerptEntry[];
}

export interface ExcerptEntry {
  readonly index: Index;
  /** The term of the entry, or null if the log does not reach this index or has compacted it. */
  readonly term: Term | null;
  readonly what: string;
}

export interface PackedSteps {
  /** A description of each replica's state, if known, just before the first event in this block of events. */
  readonly states: Readonly<Record<NodeId, string>>;
  /**
   * For each recorded event, the microseconds since the previous one, or since the start of the run for the
   * first event in this block.
   */
  readonly after: readonly number[];
  /**
   * For each recorded event that sends a message or starts a disk write, the microseconds until the message
   * arrived or the write became durable, or -1 if it never did. 0 for all other events.
   */
  readonly took: readonly number[];
  readonly lines: PackedLines;
}
