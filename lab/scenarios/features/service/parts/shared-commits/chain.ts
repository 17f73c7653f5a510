import type { Clock } from '../../../../../../src/platform/clock.ts';
import { sleep } from '../../../../../../src/platform/timer.ts';
import type { SqlClient, SqlTransaction } from '../../../../../../src/sqlite/index.ts';
import type { SimulatedRandom } from '../../../../../worlds/world/simulated/engine/random.ts';
import { pick } from '../../../../generators/families.ts';
import type { ChainCall, ChainRow } from './checker.ts';

const SCHEMA = `CREATE TABLE IF NOT EXISTS chain (position INTEGER PRIMARY KEY, name UNIQUE,
    previous, parent REFERENCES chain DEFERRABLE INITIALLY DEFERRED, token DEFAULT (hex(randomblob(8))),
    time DEFAULT (unixepoch('subsec') * 1000));
  CREATE TABLE IF NOT EXISTS never (value NOT NULL)`;
const LAST = 'SELECT name FROM chain ORDER BY position DESC LIMIT 1';
/** The first statement of every transaction. */
export const OPENING: string = `SELECT (${LAST})`;
/** This needs no trial once the leader has seen it, so a commit that contains it fails only when it is applied. */
export const FAILING = 'INSERT INTO never VALUES (NULL)';
const APPEND = 'INSERT INTO chain (name, previous, parent) VALUES (?, ?, ?) RETURNING token, time';
const EXPECTED =
  /^(SQLITE_(BUSY|BUSY_SNAPSHOT|INTERRUPT|FULL|IOERR|CONSTRAINT_NOTNULL)|(TRANSACTION|CLIENT)_CLOSED)$/;
const KINDS = [
  'commit',
  'commit',
  'commit',
  'commit',
  'rollback',
  'closed',
  'read',
  'duplicate',
  'orphan',
  'plain',
  'query',
] as const;

/** Bursts of concurrent calls on one client. Each write appends a row that names the last row that it has seen. */
export class Chain {
  readonly calls: ChainCall[] = [];
  readonly #random: SimulatedRandom;
  readonly #wall: () => number;
  readonly #prepared = new WeakSet<SqlClient>();

  constructor(random: SimulatedRandom, wall: () => number) {
    this.#random = random;
    this.#wall = wall;
  }

  /** @param count - The number of calls. Default: a few. */
  async burst(db: SqlClient, clock: Clock, count: number | null): Promise<void> {
    if (!this.#prepared.has(db))
      await db.executeMultiple(SCHEMA).then(() => this.#prepared.add(db), outcomeOf);
    if (!this.#prepared.has(db)) return;
    await db.execute(FAILING).catch(outcomeOf);
    // A temporary table changes the schema, after which every write is tried again.
    const hasTemporaries = this.#random.chance(250);
    await Promise.all(
      Array.from({ length: count ?? this.#random.integer(2, 9) }, () =>
        this.#call(db, clock, hasTemporaries),
      ),
    );
  }

  async readRows(db: SqlClient): Promise<ChainRow[]> {
    await db.executeMultiple(SCHEMA);
    return (await db.execute('SELECT * FROM chain ORDER BY position')).rows as never;
  }

  async #call(db: SqlClient, clock: Clock, hasTemporaries: boolean): Promise<void> {
    const kind = pick(this.#random, KINDS);
    if (kind === 'plain' || kind === 'query' || this.#random.chance(150))
      await sleep(clock, this.#random.integer(0, 60));
    const call: ChainCall = {
      name: `link${this.calls.length}`,
      kind,
      beganMs: this.#wall(),
      outcome: 'unknown',
    };
    this.calls.push(call);
    try {
      if (kind === 'query')
        call.seen = (await db.execute({ sql: LAST, consistency: 'local' })).rows[0]?.[0] as string;
      else if (kind === 'plain')
        await db.execute(`INSERT INTO chain (name, previous) VALUES (?, (${LAST}))`, [call.name]);
      else {
        const transaction = await db.transaction();
        await this.#interact(transaction, call, clock, hasTemporaries).finally(() => transaction.close());
      }
      call.outcome = 'ok';
    } catch (error) {
      const intended = { duplicate: 'SQLITE_CONSTRAINT_UNIQUE', orphan: 'SQLITE_CONSTRAINT_FOREIGNKEY' };
      const { extendedCode = '' } = Object(error);
      call.outcome = Reflect.get(intended, kind) === extendedCode ? 'ok' : outcomeOf(error);
    }
  }

  async #interact(
    transaction: SqlTransaction,
    call: ChainCall,
    clock: Clock,
    hasTemporaries: boolean,
  ): Promise<void> {
    const { kind, name } = call;
    const seen = (await transaction.execute(OPENING)).rows[0]?.[0] as string | null;
    call.seen = seen;
    if (this.#random.chance(80)) await sleep(clock, this.#random.integer(0, 250));
    if (kind === 'read' || (kind === 'duplicate' && seen === null)) return transaction.commit();
    if (hasTemporaries) await transaction.execute('CREATE TEMP TABLE scratch (value)');
    // The successor then begins while this statement is on its way.
    if (kind === 'closed') clock.endOfTurn(() => transaction.close());
    const { rows } = await transaction.execute(APPEND, [
      kind === 'duplicate' ? seen : name,
      seen,
      kind === 'orphan' ? -1 : null,
    ]);
    call.returned = rows[0] as never;
    await (kind === 'rollback' ? transaction.rollback() : transaction.commit());
  }
}

/** Throws an error again that no fault explains. */
function outcomeOf(error: unknown): ChainCall['outcome'] {
  const { outcomeKnown, extendedCode } = Object(error);
  if (outcomeKnown === undefined && !EXPECTED.test(extendedCode)) throw error;
  return outcomeKnown === false ? 'unknown' : 'failed';
}
