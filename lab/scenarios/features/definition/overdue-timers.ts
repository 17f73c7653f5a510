import type { NodeStatus } from '../../../../src/common/status/node-status.ts';
import type { Index } from '../../../../src/raft/log/entry.ts';
import type { Checker } from '../../../worlds/checkers/checker.ts';
import type { SimulatedRun } from '../../../worlds/world/simulated/extension.ts';
import type { CheckedLedger } from './checked-ledger.ts';

/** A pending timer of the model. */
interface FollowedTimer {
  /** The simulation's time by which the timer is due for certain. */
  readonly dueAtMs: number;
  /** The rounds since then in which no timer that was due earlier has ended. */
  rounds: number;
}

const ROUND_MS = 50;
/** A leader that waits for a date reads its wall clock at this interval, so it notices a jump that much later. */
const DATE_CHECK_MS = 1000;

/**
 * Objects to a timer of the leader's model that stays overdue while all members are healthy. It uses the simulation's time,
 * because the log's time stands still if the leader fails to record it.
 *
 * A timer may be late by the leader's backlog, which the load and the speed of disks and links decide. So lateness is counted
 * in *rounds*. A round lasts at least `ROUND_MS`, and until the leader has stored and applied all that its log held at the
 * round's start. In each round, the leader has thus had the chance to fire at least one timer.
 */
export class OverdueTimers implements Checker {
  readonly name = 'timers-on-time';
  readonly property =
    'No timer of a definition stays overdue on a healthy cluster (docs/reference/definitions.md#delays-and-dates).';
  hasExamined = false;
  readonly #run: SimulatedRun;
  readonly #roundsMax: number;
  /** The key is a timer's name and due time, so a timer that is set again counts as a new one. */
  #timers = new Map<string, FollowedTimer>();
  #round: { readonly term: number; readonly lastIndex: Index; readonly beganAtMs: number } | null = null;

  constructor(run: SimulatedRun) {
    this.#run = run;
    // A leadership transfer and the notice of a trial can each hold timers for an election timeout.
    this.#roundsMax = (DATE_CHECK_MS + 2 * run.scenario.cluster.electionTimeout.toMs) / ROUND_MS;
  }

  /** Call it at short intervals, with the status and the ledger of the leader, if there is one. */
  sample(status: NodeStatus | undefined, ledger: CheckedLedger | undefined): void {
    const { nowMs } = this.#run.cluster;
    const round = this.#round;
    if (status === undefined || ledger === undefined || !this.#isHealthy(status)) {
      this.#round = null;
      return;
    }
    const doneIndex = Math.min(status.appliedIndex, status.durableIndex);
    if (round?.term !== status.term) this.#timers.clear();
    else if (doneIndex < round.lastIndex || Math.round(nowMs - round.beganAtMs) < ROUND_MS) return;
    this.#round = { term: status.term, lastIndex: status.lastIndex, beganAtMs: nowMs };
    this.#countRound(status.id, this.#follow(status, ledger));
  }

  #isHealthy({ id: leader, role, notReady, configuration }: NodeStatus): boolean {
    const { cluster } = this.#run;
    const isWell = ({ id }: { readonly id: string }): boolean =>
      cluster.machineIds.includes(id) &&
      cluster.machine(id).healthyIncarnation !== null &&
      (id === leader || cluster.areConnected(leader, id));
    return (
      role === 'leader' &&
      notReady === null &&
      !cluster.awaitsTrial(leader) &&
      configuration.voters.every(isWell)
    );
  }

  /** Takes over the pending timers of the model. Returns the earliest due time among those that have ended. */
  #follow({ id, timers }: NodeStatus, ledger: CheckedLedger): number {
    const { cluster } = this.#run;
    const { nowMs } = cluster;
    const machine = cluster.machine(id);
    const ended = this.#timers;
    this.#timers = new Map();
    for (const [name, due] of ledger.latestDueTimes()) {
      const isDate = typeof due !== 'number';
      const leftMs = isDate ? due.dateMs - machine.clock.wallMs : due - (timers?.time ?? 0);
      const key = `${name}, due at ${isDate ? `the date ${due.dateMs}` : `the log's time ${due}`},`;
      // A clock that is set back postpones a timer.
      const mayBePostponed = leftMs > 0 && (isDate || !machine.keepsTime);
      const known = mayBePostponed ? undefined : ended.get(key);
      this.#timers.set(key, known ?? { dueAtMs: nowMs + leftMs, rounds: 0 });
      ended.delete(key);
    }
    return Math.min(...[...ended.values()].map(({ dueAtMs }) => dueAtMs));
  }

  #countRound(leader: string, firstEndedMs: number): void {
    const { cluster, report } = this.#run;
    const { nowMs } = cluster;
    for (const [key, timer] of this.#timers) {
      this.hasExamined = true;
      if (timer.dueAtMs <= nowMs && timer.dueAtMs + ROUND_MS < firstEndedMs) timer.rounds += 1;
      if (timer.rounds > this.#roundsMax)
        report(
          this.name,
          `the timer ${key} is ${Math.round(nowMs - timer.dueAtMs)} ms overdue, although ${leader} leads a healthy cluster and applies its log`,
        );
    }
  }
}
