import { closeSync, openSync } from 'node:fs';
import type { NodeId } from '../../../src/raft/identity.ts';
import { endsProcess, type WorldObservation } from '../../checkers/checker.ts';
import { type RunRecord, readRunRecord } from './run-record.ts';

/** One timestamped entry in the merged log of a run. */
export type Logged =
  | { readonly atMs: number; readonly by: 'process'; readonly machine: NodeId; readonly record: RunRecord }
  | { readonly atMs: number; readonly by: 'world'; readonly observation: WorldObservation }
  | { readonly atMs: number; readonly by: 'runner'; readonly tell: () => void };

/** One part of a machine's history: the record file of a process, or the event that ended a process. */
type Chapter = { readonly file: string } | { readonly observation: WorldObservation };

/** Merges the record files of all processes and the runner's own events into one log, ordered by time. */
export class RunLog {
  readonly #chapters = new Map<NodeId, Chapter[]>();
  /** The runner's events that did not end a process, in order. */
  readonly #meanwhile: Logged[] = [];

  /** Registers the file to which this machine's next process writes its records. */
  begins(machine: NodeId, file: string): void {
    // Create the file now, because a process that is killed immediately never creates it.
    closeSync(openSync(file, 'a'));
    this.#chaptersOf(machine).push({ file });
  }

  befalls(observation: WorldObservation): void {
    if (endsProcess(observation)) this.#chaptersOf(observation.replica).push({ observation });
    else this.#meanwhile.push({ atMs: observation.atMs, by: 'world', observation });
  }

  /** Adds an entry whose callback the checker runs when its replay reaches `atMs`. */
  tell(atMs: number, tell: () => void): void {
    this.#meanwhile.push({ atMs, by: 'runner', tell });
  }

  /** Yields all entries, ordered by the clock that the processes share. */
  *read(): Generator<Logged> {
    const sources = [...this.#chapters].map(([machine, chapters]) => inOrder(machine, chapters));
    const heads = [this.#meanwhile.values(), ...sources].flatMap((source) => {
      const { value } = source.next();
      return value === undefined ? [] : [{ source, next: value as Logged }];
    });
    while (true) {
      const [first] = heads.toSorted((a, b) => a.next.atMs - b.next.atMs);
      if (first === undefined) return;
      yield first.next;
      const { value } = first.source.next();
      if (value === undefined) heads.splice(heads.indexOf(first), 1);
      else first.next = value as Logged;
    }
  }

  #chaptersOf(machine: NodeId): Chapter[] {
    const chapters = this.#chapters.get(machine) ?? [];
    this.#chapters.set(machine, chapters);
    return chapters;
  }
}

/**
 * Yields one machine's entries with non-decreasing times. A killed process can run a moment longer, so its
 * last records are ordered before its death even if the runner's timestamp for the kill is earlier.
 */
function* inOrder(machine: NodeId, chapters: readonly Chapter[]): Generator<Logged> {
  let atMs = 0;
  for (const chapter of chapters) {
    if ('observation' in chapter) {
      atMs = Math.max(atMs, chapter.observation.atMs);
      yield { atMs, by: 'world', observation: { ...chapter.observation, atMs } };
      continue;
    }
    for (const record of readRunRecord(chapter.file)) {
      atMs = Math.max(atMs, record.atMs);
      yield { atMs, by: 'process', machine, record };
    }
  }
}
