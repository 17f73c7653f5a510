import type { Clock } from '../../../../../../src/platform/clock.ts';
import { sleep } from '../../../../../../src/platform/timer.ts';
import type { SqlClient, SqlTransaction } from '../../../../../../src/sqlite/index.ts';
import type { ServiceSpec } from '../../../../../model/scenario/feature-specs.ts';
import type { SimulatedRandom } from '../../../../../worlds/world/simulated/engine/random.ts';
import { pick } from '../../../../generators/families.ts';
import { isRefused, REFUSED_NAME } from '../sql-exercises.ts';

/** `WatchedWriter` disturbs a direct step whose text has one of these comments. */
export const MARKS = { late: '/* late */', slow: '/* slow */', endless: '/* endless */' } as const;

const WRITE = 'DELETE FROM registers WHERE 0';
/** The last statement of each probe. */
const STATEMENTS = {
  'slow write': `${WRITE} ${MARKS.slow}`,
  'refused name': 'DELETE FROM registers WHERE key = :key',
  'oversized write': 'INSERT INTO tally VALUES (-1, 0) RETURNING zeroblob(17e6)',
  'endless write': `${WRITE} ${MARKS.endless}`,
  'endless query': `SELECT 1 ${MARKS.endless}`,
} as const;
type Probe = keyof typeof STATEMENTS;

/** A permit for direct steps has ended after this pause. */
const PAUSE_MS = 60;
const EXCEEDED = /the statement ran for longer than|the result is larger than/;

/** Whether a workload may stall writers and send oversized statements. That would distort the checks of rates and of disk space. */
export function allowsStalls({ disks, load, upkeep }: ServiceSpec): boolean {
  return !disks && !load && !upkeep;
}

/**
 * Runs a few transactions that provoke the rare cases of direct steps, because a run has too few steps to meet them by chance.
 * None of them commits. A write that exceeds a limit must end its transaction, whose commit would otherwise run it after
 * all. A query that is stopped must not.
 */
export class Probes {
  readonly #left: Probe[] = ['slow write', 'refused name', 'oversized write'];
  readonly #report: (problem: string) => void;

  constructor(random: SimulatedRandom, mayStopWriter: boolean, report: (problem: string) => void) {
    this.#report = report;
    // A run has only one endless statement, because it keeps all writes out for a second.
    if (mayStopWriter)
      this.#left.splice(random.integer(0, 3), 0, pick(random, ['endless write', 'endless query']));
  }

  /** Runs the next probe, if one is left. A probe that is interrupted is repeated later. */
  async runNext(db: SqlClient, clock: Clock): Promise<void> {
    const probe = this.#left.shift();
    if (probe === undefined) return;
    let transaction: SqlTransaction | undefined;
    try {
      transaction = await db.transaction();
      // The first step may have to open the connection, and the second to get the permit.
      for (const sql of [WRITE, WRITE, `${WRITE} ${MARKS.late}`]) await transaction.execute(sql);
      await sleep(clock, PAUSE_MS);
      await transaction.execute(WRITE);
      await this.#finish(transaction, probe);
    } catch (error) {
      this.#left.push(probe);
      throw error;
    } finally {
      transaction?.close();
    }
  }

  async #finish(transaction: SqlTransaction, probe: Probe): Promise<void> {
    const sql = STATEMENTS[probe];
    try {
      if (probe !== 'refused name') await transaction.execute(sql);
      else if (!(await isRefused(transaction.execute(sql, { ...REFUSED_NAME, key: '' }))))
        this.#report('a statement ran that could not be committed');
    } catch (error) {
      if (!EXCEEDED.test(Object(error).message)) throw error;
      if (probe === 'endless query') await this.#expectOpen(transaction);
      else if (!transaction.closed)
        this.#report(`a transaction went on after its ${probe} had exceeded a limit`);
    }
  }

  /** A client that closes ends its transactions too, so the reason matters. */
  async #expectOpen(transaction: SqlTransaction): Promise<void> {
    const error = await transaction.execute('SELECT 2').catch((thrown: unknown) => thrown);
    if (/one of its statements was interrupted/.test(Object(error).message))
      this.#report('a query that was stopped has ended its transaction');
  }
}
