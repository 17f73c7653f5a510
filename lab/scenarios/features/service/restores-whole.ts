import type { Service } from '../../../../src/service/service.ts';
import type { Checker } from '../../../worlds/checkers/checker.ts';
import { checkSuccession, type Grant, showsLockUse, takeGrant } from './grants.ts';
import { BALANCES } from './schema.ts';

const PREFIX = 'done/';

/**
 * Checks a restored service. Its workload does what a job does: it writes a row, and then records in a key that it is done.
 *
 * Does not check: what a recovery has lost, because it promises nothing about that.
 */
export class RestoresWhole implements Checker {
  readonly name = 'service-restores';
  readonly property =
    'A restored service has every write from before its backup, records no work as done without its SQL writes, and grants locks only with higher tokens and after the former holders have given up (docs/reference/recovery.md).';
  readonly watches = [] as const;
  hasExamined = false;
  /** The numbers whose keys were acknowledged. */
  readonly done: number[] = [];
  readonly #hasSql: boolean;
  #lastNumber = 0;
  /** The latest grant of any cluster. */
  lastGrant: Grant | null = null;

  constructor(hasSql: boolean) {
    this.#hasSql = hasSql;
  }

  async work(service: Service): Promise<void> {
    // The other users of the table count upwards from 0.
    const number = --this.#lastNumber;
    if (this.#hasSql) await service.sql.execute('INSERT INTO tally VALUES (?, 0)', [number]);
    await service.kv.put(`${PREFIX}${number}`, number);
    this.done.push(number);
  }

  /** @param isFirst - Whether the cluster has granted nothing yet. Its other holders have released the lock. */
  async checkGrant(service: Service, nowMs: () => number, isFirst: boolean): Promise<string | null> {
    const [former, next] = [this.lastGrant, await takeGrant(service, nowMs)];
    this.lastGrant = next;
    const violation = former && checkSuccession(former, next, isFirst && (await showsLockUse(service)));
    return violation && `a restored service ${violation}`;
  }

  /** @param due - The numbers that were done before the backup began, or null after a recovery. */
  async checkData(service: Service, due: readonly number[] | null): Promise<string | null> {
    this.hasExamined = true;
    const recorded = (await service.kv.list({ prefix: PREFIX })).entries.map(({ value }) => value);
    const lost = due?.find((number) => !recorded.includes(number));
    if (lost !== undefined) return `the backup lacks the key of work ${lost}, which was done before it began`;
    if (!this.#hasSql) return null;
    const column = async (sql: string): Promise<unknown[]> =>
      (await service.sql.execute(sql)).rows.map((row) => row[0]);
    const [total] = await column('SELECT sum(balance) FROM accounts');
    if (total !== BALANCES.reduce((sum, balance) => sum + balance))
      return `the restored accounts hold ${total}`;
    const written = await column('SELECT number FROM tally');
    const hollow = recorded.find((number) => !written.includes(number));
    return due === null || hollow === undefined
      ? null
      : `the backup records work ${hollow} as done, but lacks its row`;
  }
}
