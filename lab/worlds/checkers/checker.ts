import type { Observation } from '../../../src/node/base/observation.ts';
import type { NodeId } from '../../../src/raft/identity.ts';
import type { RotTarget } from '../../model/scenario/scenario.ts';

/**
 * One event observed in a test cluster, simulated or real. The checkers receive all events in a single total
 * order. `replica` names the machine on which the event happened. That name equals the id of the replica on
 * the machine, unless the replica was started from a copy of another machine's disk and runs under that
 * replica's id.
 */
export type WorldObservation =
  | {
      readonly atMs: number;
      readonly replica: NodeId;
      readonly kind: 'replica';
      readonly observation: Observation;
    }
  /**
   * The replica's process died and lost everything in memory. If `power` is true, the machine lost power, so
   * unsynced disk writes are lost too.
   */
  | { readonly atMs: number; readonly replica: NodeId; readonly kind: 'crashed'; readonly power: boolean }
  /**
   * Bit rot changed durable data in these files. From now on, the storage may report that data as missing.
   */
  | {
      readonly atMs: number;
      readonly replica: NodeId;
      readonly kind: 'rotted';
      readonly what: RotTarget;
      readonly places: number;
    }
  /**
   * The disk was wiped after a crash. The next storage opened on it gets a new incarnation (storage id), so
   * the replica counts as a different server. With `keepsDisk`, a host has deleted only this group's log, and
   * the files that it shared with other groups remain.
   */
  | { readonly atMs: number; readonly replica: NodeId; readonly kind: 'wiped'; readonly keepsDisk?: true }
  /** The disk was rolled back to an earlier state after a crash. All later writes are gone. */
  | { readonly atMs: number; readonly replica: NodeId; readonly kind: 'rolled-back' };

/**
 * Returns whether the machine's process is dead, and its memory lost, after this event. Bit rot does not
 * count, because it can affect the disk of a running process.
 */
export function endsProcess({ kind }: WorldObservation): boolean {
  return kind === 'crashed' || kind === 'wiped' || kind === 'rolled-back';
}

/**
 * A property violation found by a checker, with a one-sentence message that names the replicas and values
 * involved.
 */
export interface Violation {
  readonly checker: string;
  readonly message: string;
  readonly atMs: number;
  /** Set if the result is inconclusive: the checker could neither confirm nor refute the property. */
  readonly undecided?: true;
  /**
   * If the violation is a missed deadline, the time limit that had been exceeded at `atMs`. Absent if the
   * violation does not depend on timing.
   */
  readonly withinMs?: number;
  /**
   * Set in runs on real processes if the machine that runs the test stalled one of the processes for much of
   * the time limit `withinMs`. Missing the limit is then inconclusive, because the stall may have caused it.
   */
  readonly withheld?: true;
}

/**
 * Checks one property, such as election safety, against each event observed in a test cluster. Checking is
 * incremental: the cost of one event does not grow with the length of the run. A checker that reports a
 * violation is not called again.
 */
export interface Checker {
  /** The checker's name in kebab-case, for example `election-safety`. */
  readonly name: string;
  /** The checked property in one sentence, with a reference to its source. */
  readonly property: string;
  /**
   * The kinds of event reported by replicas that the checker subscribes to. Default: all kinds. Events of the
   * machine itself, such as crashes and disk wipes, are always delivered.
   */
  readonly watches?: readonly Observation['kind'][];
  /**
   * Whether the run has given the checker anything to judge. If not, it is reported as not checked instead of passed.
   * Default: whether it has received an event in `watches`.
   */
  readonly hasExamined?: boolean;
  observe?(observation: WorldObservation): Finding;
  /** Runs the final check. Called after the run, when all faults are healed and the cluster is idle. */
  finish?(atMs: number): Finding;
}

/**
 * The result of one check: null if the property holds, and otherwise a message that describes the violation.
 * The `CheckerSet` adds the checker's name and the current time. A checker returns a complete `Violation`
 * only to set another time or to mark the result as undecided.
 */
export type Finding = string | Violation | null;
