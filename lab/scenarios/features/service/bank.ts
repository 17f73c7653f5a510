import type { ResultSet, SqlClient, SqlTransaction } from '../../../../src/sqlite/index.ts';
import type { Scenario } from '../../../model/scenario/scenario.ts';
import type { Bursts } from '../../../worlds/workload/bursts.ts';
import { isExcused } from '../../../worlds/workload/excused-errors.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import { pick } from '../../generators/families.ts';
import { type BankCall, type FinalState, moved, type Transfer } from './sql-serializable.ts';

const STATE = 'SELECT (SELECT count(*) FROM transfers), balance FROM accounts ORDER BY id';
const RECORD =
  'INSERT INTO transfers (name, kind, source, target, amount) VALUES (?, ?, ?, ?, ?) RETURNING position, time, token';
const ADD = 'UPDATE accounts SET balance = balance + ? WHERE id = ?';
const SET = 'UPDATE accounts SET balance = ? WHERE id = ?';
/** The errors of SQL that faults, a shutdown and an empty account explain. */
const EXPECTED =
  /^(SQLITE_(BUSY|BUSY_SNAPSHOT|CONSTRAINT_CHECK|FULL|INTERRUPT)|(TRANSACTION|CLIENT)_CLOSED)$/;

const POLL_ROUNDS = 12;
const WAITS_MAX = 30;
const WEIGHTS: Readonly<Record<BankCall['kind'], number>> = {
  execute: 4,
  batch: 4,
  transaction: 10,
  rollback: 2,
  query: 4,
  'local query': 2,
  vacuum: 1,
};
const KINDS = Object.entries(WEIGHTS).flatMap(([kind, weight]) =>
  Array<BankCall['kind']>(weight).fill(kind as never),
);

/** Waits between two statements of a transaction. */
type Think = () => Promise<void>;

/** The SQL workload: transfers between three accounts, in every way that a client can write. */
export class Bank {
  readonly calls: BankCall[] = [];
  readonly #scenario: Scenario;
  readonly #random: SimulatedRandom;
  readonly #wall: () => number;
  readonly #clientFloors = new WeakMap<SqlClient, number>();
  #floor = 0;

  constructor(scenario: Scenario, random: SimulatedRandom, wall: () => number) {
    this.#scenario = scenario;
    this.#random = random;
    this.#wall = wall;
  }

  /** Plain writes come in bursts, so that they can share a command. */
  async callAtRandom(db: SqlClient, think: Think): Promise<void> {
    const kind = pick(this.#random, KINDS);
    if (kind.endsWith('query') && this.#random.chance(500)) return this.poll(db, kind, think);
    const length = kind === 'execute' ? this.#random.integer(1, 5) : 1;
    await Promise.all(Array.from({ length }, () => this.call(db, kind, think)));
  }

  /** Makes many calls at once. */
  async burst(db: SqlClient, bursts: Bursts, count: number, think: Think): Promise<void> {
    const kinds = bursts.kindsOf(count, () => pick(this.#random, KINDS));
    await Promise.all(kinds.map((kind) => this.call(db, kind, think)));
  }

  /** Queries in quick succession around a write, because only such queries are grouped or bypass the replica's thread. */
  async poll(db: SqlClient, kind: BankCall['kind'], think: Think): Promise<void> {
    for (let round = 0; round < POLL_ROUNDS; round += 1) {
      if (round % 4 === 3) await this.#untilAnotherTransfer(think);
      const next = this.#random.chance(150) ? 'execute' : kind;
      const length = next === kind ? this.#random.integer(1, 5) : 1;
      const calls = await Promise.all(Array.from({ length }, () => this.call(db, next, think)));
      if (calls.some(({ outcome }) => outcome !== 'ok')) return;
    }
  }

  /** A read without its barrier is stale only just after another replica has acknowledged a write. */
  async #untilAnotherTransfer(think: Think): Promise<void> {
    const floor = this.#floor;
    for (let waits = 0; waits < WAITS_MAX && this.#floor === floor; waits += 1) await think();
  }

  /** Makes one call. It never settles if its process is killed, and its outcome then stays unknown. */
  async call(db: SqlClient, kind: BankCall['kind'], think: Think): Promise<BankCall> {
    const call: BankCall = {
      name: `call${this.calls.length}`,
      kind,
      beganMs: this.#wall(),
      floor: kind === 'local query' ? (this.#clientFloors.get(db) ?? 0) : this.#floor,
      outcome: 'unknown',
    };
    this.calls.push(call);
    try {
      await this.#run(db, call, think);
      call.outcome = 'ok';
      call.endedMs = this.#wall();
      const position = Number((kind === 'rollback' ? call.seen : (call.returned ?? call.seen))?.[0] ?? 0);
      this.#floor = Math.max(this.#floor, position);
      this.#clientFloors.set(db, Math.max(this.#clientFloors.get(db) ?? 0, position));
    } catch (error) {
      const { outcomeKnown, name, reason = '', code, extendedCode = code } = Object(error);
      if (!isExplained(this.#scenario, error)) throw error;
      if (outcomeKnown !== false) call.outcome = outcomeKnown ? `${name} ${reason}` : extendedCode;
    }
    return call;
  }

  async readFinalState(db: SqlClient): Promise<FinalState> {
    const search = "SELECT name FROM search WHERE search MATCH 'call*' ORDER BY rowid";
    const [transfers, state, found] = (await db.batch(['SELECT * FROM transfers', STATE, search])) as [
      ResultSet,
      ResultSet,
      ResultSet,
    ];
    return {
      transfers: transfers.rows as never,
      state: stateOf(state),
      found: found.rows.map((row) => String(row[0])),
      atMs: this.#wall(),
    };
  }

  async #run(db: SqlClient, call: BankCall, think: Think): Promise<void> {
    const random = this.#random;
    const [source, amount] = [random.integer(0, 3), random.integer(0, 20)];
    const transfer = { source, amount, target: (source + random.integer(1, 3)) % 3 };
    if (call.kind === 'vacuum') await db.execute('VACUUM');
    else if (call.kind === 'query') call.seen = stateOf(await db.execute(STATE));
    else if (call.kind === 'local query')
      call.seen = stateOf(await db.execute({ sql: STATE, consistency: 'local' }));
    else if (call.kind === 'execute') call.returned = firstRowOf(await db.execute(recordOf(call, transfer)));
    else if (call.kind === 'batch') await this.#batch(db, call, transfer);
    else {
      const transaction = await db.transaction();
      await this.#interact(transaction, call, transfer, think).finally(() => transaction.close());
    }
  }

  async #batch(db: SqlClient, call: BankCall, transfer: Transfer): Promise<void> {
    const { source, target, amount } = transfer;
    // Without foreign keys the command gets a transaction of its own, in the middle of a run of entries.
    const first = this.#random.chance(300) ? 'PRAGMA foreign_keys = OFF' : 'SELECT random() % 10';
    const results = await db.batch([
      first,
      STATE,
      [ADD, [amount, target]],
      [ADD, [-amount, source]],
      recordOf(call, transfer),
    ]);
    call.seen = stateOf(results[1] as ResultSet);
    call.returned = firstRowOf(results[4] as ResultSet);
  }

  async #interact(
    transaction: SqlTransaction,
    call: BankCall,
    transfer: Transfer,
    think: Think,
  ): Promise<void> {
    const { source, target } = transfer;
    const step: SqlTransaction['execute'] = (...statement) =>
      think().then(() => transaction.execute(...statement));
    call.seen = stateOf(await step(STATE));
    const [length, ...balances] = call.seen;
    const after = moved(balances, transfer);
    const [again] = firstRowOf(await step('SELECT balance FROM accounts WHERE id = ?', [source]));
    if (again !== balances[source]) call.anomaly = 'read two different balances of one account';
    await step(SET, [after[target] as number, target]);
    if (this.#random.chance(300))
      await transaction.batch(['SAVEPOINT undone', recordOf(call, transfer), 'ROLLBACK TO undone']);
    await step(SET, [after[source] as number, source]);
    if (String(stateOf(await step(STATE))) !== String([length, ...after]))
      call.anomaly = 'did not read its own writes';
    call.returned = firstRowOf(await step(recordOf(call, transfer)));
    await think();
    await (call.kind === 'rollback' ? transaction.rollback() : transaction.commit());
  }
}

/** Whether a call may fail with this error in a correct service. */
export function isExplained(scenario: Scenario, error: unknown): boolean {
  const { code, extendedCode = code } = Object(error);
  return isExcused(scenario, error) || EXPECTED.test(extendedCode);
}

function recordOf(
  { name, kind }: BankCall,
  { source, target, amount }: Transfer,
): { sql: string; args: (string | number)[] } {
  return { sql: RECORD, args: [name, kind, source, target, amount] };
}

const stateOf = ({ rows }: ResultSet): number[] => [rows[0]?.[0], ...rows.map((row) => row[1])] as number[];
const firstRowOf = ({ rows }: ResultSet): unknown[] => Array.from(rows[0] ?? []);
