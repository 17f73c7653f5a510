import type { Role } from '../../../src/raft/event.ts';
import type { NodeId } from '../../../src/raft/identity.ts';
import type { Index, Term } from '../../../src/raft/log/entry.ts';
import type { PackedLines } from './packed-lines.ts';

/** The timeline of one run in an HTML report. Node.js embeds it as JSON, and the page's script renders it. */
export interface TimelineData {
  readonly endMs: number;
  readonly lanes: readonly Lane[];
  readonly faults: readonly TimelineFault[];
  readonly operations: OperationColumns;
  /** The longest period in which clients were waiting and no operation was acknowledged. */
  readonly outage: { readonly fromMs: number; readonly toMs: number } | null;
  readonly violation: ViolationEvidence | null;
  /**
   * The consecutive time ranges of the step blocks. `isKept` is false if a block was omitted from the page.
   */
  readonly blocks: readonly { readonly fromMs: number; readonly toMs: number; readonly isKept: boolean }[];
  /** The command that prints the steps omitted from the page, or null if the run cannot be replayed. */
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
  /** Microseconds since the previous call, or since the start of the run for the first call. */
  readonly after: readonly number[];
  /** Microseconds from the call until its outcome, or until the end of the run. */
  readonly took: readonly number[];
  /** One letter per operation: `o` for ok, `f` for failed, `u` for unknown. */
  readonly outcomes: string;
}

export interface ViolationEvidence {
  readonly verdict: 'violation' | 'undecided';
  readonly atMs: number;
  readonly message: string;
  readonly checker: string;
  /** The operations that cannot be linearized. Empty for other kinds of violation. */
  readonly nonLinearizable: readonly EvidenceOperation[];
  /** An excerpt of each replica's log around the entry that the violation concerns. */
  readonly logs: readonly LogExcerpt[];
}

export interface EvidenceOperation {
  readonly client: number;
  readonly fromMs: number;
  /**
   * When the operation was acknowledged. Null if it never was, in which case it may have taken effect at any
   * time.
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
  /** The state of each replica at the start of the block, if one is known. */
  readonly states: Readonly<Record<NodeId, string>>;
  /** Microseconds since the previous step, or since the start of the run for the first step. */
  readonly after: readonly number[];
  /**
   * Microseconds until a message arrived or a write became durable. -1 means that it never did, and 0 marks a
   * step with no duration.
   */
  readonly took: readonly number[];
  readonly lines: PackedLines;
}
