import { closeSync, openSync } from 'node:fs';
import type { NodeId } from '../../../../../src/raft/identity.ts';
import { endsProcess, type WorldObservation } from '../../../checkers/checker.ts';
import { type RunRecord, readRunRecord } from './run-record.ts';

/**
 * One timestamped entry in a run's event log, which merges the events of all replica processes and of the
 * test runner.
 */
export type RunLogEntry =
  | { readonly atMs: number; readonly by: 'process'; readonly machine: NodeId; readonly record: RunRecord }
  | { readonly atMs: number; readonly by: 'world'; readonly observation: WorldObservation }
  | { readonly atMs: number; readonly by: 'runner'; readonly notify: () => void };

/**
 * One part of a machine's history: either the file in which one of its processes recorded its events, or the
 * event (such as a crash) that ended a process.
 */
type Section = { readonly file: string } | { readonly observation: WorldObservation };

/**
 * Merges the events that each replica process recorded in its file and the test runner's own events into one
 * log, ordered by time.
 */
export class RunLog {
  readonly #sections = new Map<NodeId, Section[]>();
  /**
   * The events that the test runner itself recorded, in order. Events that ended a replica's process (such as
   * crashes) are not here, but in the history of that process's machine.
   */
  readonly #otherEntries: RunLogEntry[] = [];

  /** Registers the file to which this machine's next process writes its records. */
  addRecordFile(machine: NodeId, file: string): void {
    // Create the process's event file now, so that it can be read after the run even if the process is killed
    // before it opens the file.
    closeSync(openSync(file, 'a'));
    this.#sectionsOf(machine).push({ file });
  }

  addMachineEvent(observation: WorldObservation): void {
    if (endsProcess(observation)) this.#sectionsOf(observation.replica).push({ observation });
    else this.#otherEntries.push({ atMs: observation.atMs, by: 'world', observation });
  }

  /**
   * Adds a callback to the event log. It is called when the replay of the log, after the run, reaches the
   * time `atMs`.
   */
  notify(atMs: number, notify: () => void): void {
    this.#otherEntries.push({ atMs, by: 'runner', notify });
  }

  /** Yields all entries, ordered by the clock that the processes share. */
  *read(): Generator<RunLogEntry> {
    const sources = [...this.#sections].map(([machine, sections]) => inOrder(machine, sections));
    const heads = [this.#otherEntries.values(), ...sources].flatMap((source) => {
      const { value } = source.next();
      return value === undefined ? [] : [{ source, next: value as RunLogEntry }];
    });
    while (true) {
      const [first] = heads.toSorted((a, b) => a.next.atMs - b.next.atMs);
      if (first === undefined) return;
      yield first.next;
      const { value } = first.source.next();
      if (value === undefined) heads.splice(heads.indexOf(first), 1);
      else first.next = value as RunLogEntry;
    }
  }

  #sectionsOf(machine: NodeId): Section[] {
    return this.#sections.getOrInsert(machine, []);
  }
}

/**
 * Yields one machine's entries with non-decreasing times. A killed process can run a moment longer, so its
 * last records are ordered before its death even if the runner's timestamp for the kill is earlier.
 */
function* inOrder(machine: NodeId, sections: readonly Section[]): Generator<RunLogEntry> {
  let atMs = 0;
  for (const section of sections) {
    if ('observation' in section) {
      atMs = Math.max(atMs, section.observation.atMs);
      yield { atMs, by: 'world', observation: { ...section.observation, atMs } };
      continue;
    }
    for (const record of readRunRecord(section.file)) {
      atMs = Math.max(atMs, record.atMs);
      yield { atMs, by: 'process', machine, record };
    }
  }
}
