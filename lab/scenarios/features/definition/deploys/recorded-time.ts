import type { NodeId } from '../../../../../src/raft/identity.ts';
import type { Index, Term } from '../../../../../src/raft/log/entry.ts';
import { cachedEntry } from '../../../../../src/raft/log/log.ts';
import type { RaftState } from '../../../../../src/raft/state.ts';
import { parseTimeRecord } from '../../../../../src/storage/time-record.ts';
import type { Checker } from '../../../../worlds/checkers/checker.ts';
import type { SimulatedRun } from '../../../../worlds/world/simulated/extension.ts';
import type { CheckedLedger } from '../checked-ledger.ts';

/** One leader's term, as of its latest step. Times are those of its own clock. */
interface Tenure {
  readonly term: Term;
  lastIndex: Index;
  steppedAt: number;
  /** The step that brought the latest time record, or null if no delay has been pending at some entry since. */
  recordedAt: number | null;
}

/** A record leaves a fraction of a millisecond to the next. */
const ROUNDING_MS = 1;

/**
 * Objects if a leader's time records leave out time while a delay is pending. `OverdueTimers` must tolerate over a second, and the
 * ledger's busy log rarely loses that much, although an idle one would lose a minute.
 *
 * A record was appended between two steps. So it must cover at least the time from the step after the previous record to the
 * step before its own.
 */
export class RecordedTime implements Checker {
  readonly name = 'time-is-recorded';
  readonly property =
    'While a delay is pending, the time records of a leader leave out no time (docs/reference/state-machines.md#what-timers-guarantee).';
  hasExamined = false;
  readonly #run: SimulatedRun;
  readonly #tenures = new Map<NodeId, Tenure>();

  constructor(run: SimulatedRun) {
    this.#run = run;
  }

  onStep(member: NodeId, state: RaftState, ledger: CheckedLedger): void {
    const { role, hardState, log, now } = state;
    const tenure = this.#tenures.get(member);
    if (role !== 'leader' || !this.#run.cluster.machine(member).keepsTime) this.#tenures.delete(member);
    else if (tenure?.term !== hardState.term)
      this.#tenures.set(member, {
        term: hardState.term,
        lastIndex: log.lastIndex,
        steppedAt: now,
        recordedAt: null,
      });
    else {
      if (log.lastIndex > tenure.lastIndex) this.#checkNewEntries(member, state, tenure, ledger);
      tenure.lastIndex = log.lastIndex;
      tenure.steppedAt = now;
    }
  }

  #checkNewEntries(member: NodeId, { log, now }: RaftState, tenure: Tenure, ledger: CheckedLedger): void {
    const hasDelay = ledger.latestDueTimes().some(([, due]) => typeof due === 'number');
    for (let index = tenure.lastIndex + 1; index <= log.lastIndex; index += 1) {
      const entry = cachedEntry(log, index);
      const record = entry?.kind === 'session' ? parseTimeRecord(entry.payload) : null;
      if (entry === undefined || !hasDelay) tenure.recordedAt = null;
      else if (record !== null) {
        const passedMs = tenure.steppedAt - (tenure.recordedAt ?? Number.POSITIVE_INFINITY);
        this.hasExamined ||= tenure.recordedAt !== null;
        tenure.recordedAt = now;
        if (record.elapsedMs + ROUNDING_MS < passedMs)
          this.#run.report(
            this.name,
            `${member} recorded ${record.elapsedMs} ms at entry ${index}, although ${Math.floor(passedMs)} ms had passed since its last record, so pending delays will be late`,
          );
      }
    }
  }
}
