import type { NodeId } from '../../../../../src/raft/identity.ts';
import type { Index, Term } from '../../../../../src/raft/log/entry.ts';
import type { Checker, Finding } from '../../../../worlds/checkers/checker.ts';
import type { CoordinationHistory } from './coordination-history.ts';

/**
 * Checks the work that participants run with `whileLeader`. Only one member works in a term, so a resource can fence
 * with it. Work starts only once its member has applied the commands of earlier terms. Its signal aborts when the
 * member stops leading; one more step is allowed, because the event that reports the loss may still be queued.
 *
 * Does not check: that the work runs on every leader.
 */
export class LeaderWork implements Checker {
  readonly name = 'leader-work';
  readonly property =
    'whileLeader runs work on one member per term, after the commands of earlier leaders, and aborts it when that member stops leading (docs/reference/state-machines.md#whileleader).';
  readonly watches = [] as const;
  readonly #history: CoordinationHistory;

  constructor(history: CoordinationHistory) {
    this.#history = history;
  }

  get hasExamined(): boolean {
    return this.#history.has('leader-worked');
  }

  finish(): Finding {
    const members = new Map<Term, NodeId>();
    /** For each term, the last of its entries that any replica has applied so far. */
    const lastApplied = new Map<Term, Index>();
    /** For each run, whether its member was leading at its last step. */
    const led = new Map<string, boolean>();
    return this.#history.findViolation(this.name, (record) => {
      if (record.kind === 'transition') lastApplied.set(record.term, record.index);
      if (record.kind !== 'leader-worked') return null;
      const { by, member, term, leads, appliedIndex } = record;
      const other = members.get(term) ?? member;
      if (other !== member) return `both ${other} and ${member} worked as the leader of term ${term}`;
      members.set(term, member);
      for (const [earlier, index] of lastApplied) {
        if (earlier < term && index > appliedIndex)
          return `${by} worked in term ${term} before ${member} had applied entry ${index} of term ${earlier}`;
      }
      if (!leads && led.get(by) !== true)
        return `${by} worked, and its signal was not aborted, although ${member} did not lead term ${term}`;
      led.set(by, leads);
      return null;
    });
  }
}
