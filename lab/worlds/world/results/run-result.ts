import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Scenario } from '../../../model/scenario/scenario.ts';
import type { Violation } from '../../checkers/checker.ts';
import type { Latencies } from '../../workload/latencies.ts';

/** The result of running one scenario with one seed. It can be serialized as JSON. */
export interface RunResult {
  readonly scenario: string;
  readonly file: string;
  /** The settings that `--set` has overridden, by their paths. Absent without that option. */
  readonly variant?: Readonly<Record<string, string>>;
  readonly seed: number;
  /**
   * The outcome of the run. It is `undecided` if a checker could not decide, or if a deadline may have been
   * missed only because the computer that ran the test was overloaded.
   */
  readonly verdict: 'passed' | 'undecided' | 'violated';
  /** Set if the run used real processes, and absent for a simulated run. */
  readonly world?: 'processes';
  /**
   * The features of the scenario that could not be reproduced on real processes, each described in a phrase.
   */
  readonly notExpressed?: readonly string[];
  /** Remarks that do not affect the verdict, such as that an instance of the user's program exited. */
  readonly notes?: readonly string[];
  /**
   * The command line that repeats the run. If absent, `kontiki run` with the scenario's file and seed repeats
   * it.
   */
  readonly again?: string;
  /**
   * The folder that holds the logs, history and data directories of the run, or null if they were not kept.
   */
  readonly kept?: string | null;
  /**
   * The SHA-256 of all events of the run in order, in hex. Empty on real processes, where runs are not
   * deterministic.
   */
  readonly digest: string;
  readonly events: number;
  readonly virtualMs: number;
  readonly wallMs: number;
  /** The faults that took effect. */
  readonly injections: readonly Injection[];
  /** The faults that started but changed nothing, such as a failing read on a disk that was never read. */
  readonly withoutEffect?: readonly (Injection & { readonly why: string })[];
  /** Every observed election of a leader, in order. */
  readonly leaders: readonly { readonly atMs: number; readonly replica: NodeId; readonly term: number }[];
  readonly operations: {
    readonly attempted: number;
    readonly acknowledged: number;
    readonly failed: number;
    readonly unknown: number;
  };
  readonly latencies: Latencies;
  /**
   * The longest time in which the cluster could not commit. Unlike `longestUnavailableMs`, it does not depend on the
   * clients' timeout. Absent if the run has not measured it.
   */
  readonly longestCommitStallMs?: number;
  /** The longest time in which clients waited and no operation was acknowledged. */
  readonly longestUnavailableMs: number;
  /** Set if the cluster could serve sooner, and the timeout of the lab's plain clients decided `longestUnavailableMs`. */
  readonly longestUnavailableIsTimeout?: true;
  /** The long outages that the checks allowed. Absent if there were none. */
  readonly excusedOutages?: readonly ExcusedOutage[];
  /** The operations a second that the workload asked of the first group's clients, and those that were acknowledged. */
  readonly rate?: { readonly planned: number; readonly achieved: number };
  /**
   * Set for a run of the user's own code in which `operations`, `latencies` and the outages describe the lab's probes, and not
   * the calls of that code. `outage` is the period that `longestUnavailableMs` measures.
   */
  readonly probes?: { readonly outage: { readonly fromMs: number; readonly toMs: number } | null };
  /** The last lines that the command of `--test` printed. */
  readonly testOutput?: readonly string[];
  /** The checkers that reached a verdict. */
  readonly checkers: readonly {
    readonly name: string;
    readonly property: string;
    readonly passed: boolean;
  }[];
  /** The names of the checkers that had nothing to examine, or that could not finish because the run ended early. */
  readonly notChecked?: readonly string[];
  readonly violation: Violation | null;
  /** Periodic samples of each replica process's resource use. Absent for a simulated run. */
  readonly resources?: readonly ResourceSample[];
  /**
   * A sentence describing the anomaly that the scenario expected and demonstrated, such as a stale read. Null
   * for ordinary scenarios.
   */
  readonly shown: string | null;
  /**
   * The last events before the run's first violation, one line each, oldest first. Empty if the run passed.
   */
  readonly trace: readonly string[];
}

export interface ExcusedOutage {
  readonly fromMs: number;
  readonly toMs: number;
  readonly excuse: string;
}

export interface ResourceSample {
  readonly atMs: number;
  readonly replica: NodeId;
  /** The resident memory (RSS) of the replica's process. */
  readonly memoryBytes: number;
  /** The number of open files and sockets. */
  readonly descriptors: number;
  readonly diskBytes: number;
}

/** A fault as it was actually injected. */
export interface Injection {
  readonly atMs: number;
  /**
   * The time (`at`) that the scenario specifies for this fault, measured from the election of the first
   * leader. Absent if the fault is not a step of a scenario.
   */
  readonly writtenAtMs?: number;
  /** The line of the fault's step in the scenario file. Absent if the fault is not such a step. */
  readonly line?: number;
  /** When the fault was healed. Null if it ended by itself, or was still active at the end of the run. */
  readonly healedAtMs: number | null;
  /** A short description of the injected fault, for example `partition: n2 cut off from n1, n3`. */
  readonly what: string;
  readonly on: readonly NodeId[];
}

/** Returns the fields of a result that say which scenario has run. */
export function originOf({
  name,
  file,
  variant,
}: Scenario): Pick<RunResult, 'scenario' | 'file' | 'variant'> {
  return { scenario: name, file, ...(variant && { variant }) };
}

/** Returns a text that is equal for a scenario and its results, and differs between the variants of one file. */
export function variantKey({ file, variant }: Pick<RunResult, 'file' | 'variant'>): string {
  return JSON.stringify([file, variant]);
}

/** Returns whether a run passed, is undecided or violated a property, given its first violation or null. */
export function verdictOf(violation: Violation | null): RunResult['verdict'] {
  if (violation === null) return 'passed';
  return violation.undecided === true ? 'undecided' : 'violated';
}

/** All possible outcomes of a run, ordered from worst to best. */
export const verdicts: readonly RunResult['verdict'][] = ['violated', 'undecided', 'passed'];
