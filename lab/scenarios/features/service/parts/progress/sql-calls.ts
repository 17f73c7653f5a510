import { codeOf, messageOf } from '../../../../../../src/platform/thrown-value.ts';
import { LEASE_MS } from '../../../../../../src/sqlite/database/protocol/protocol.ts';
import type { SqlClient, SqlClientOptions, SqlTransaction } from '../../../../../../src/sqlite/index.ts';
import { hasFault } from '../../../../../model/scenario/fault-traits.ts';
import { noticesWithinMs } from '../../../../../worlds/checkers/liveness/refusal-causes.ts';
import { followCalls, type OnCallEnded } from '../../../../../worlds/world/simulated/follow-calls.ts';
import type { ServiceRun } from '../contract.ts';
import { demandOfBulk } from '../small-disks.ts';
import { demandOfUpkeep } from '../upkeep.ts';
import type { Demand } from './disk-rule.ts';

/** One call of an SQL client. A transaction is one more, which lasts from its beginning to its end. */
export interface SqlCall {
  readonly name: string;
  readonly beganAtMs: number;
  readonly timeoutMs: number;
  readonly busyTimeoutMs: number;
  /** When the cluster has certainly finished with the call. */
  endsAtMs: number;
  /** Null for a query. */
  demand: Demand | null;
}

/** The documented defaults of `SqlClient`, with the `requestTimeoutMs` of the lab's services. */
const DEFAULTS = { timeoutMs: 3000, busyTimeoutMs: 5000 };
/** The growth that a write of the workloads stays below, apart from its blobs. */
const SMALL_WRITE_BYTES = 8 * 1024;
/** The calls of a process that has died never end, but no call of the workloads lasts this long. */
const CALL_MS_MAX = 60_000;
/** A share of a timeout counts as used up slightly before the documented share, because timers fire together. */
const TIME_MARGIN = 0.9;
/** A write that shares a command may be refused once 45% of its timeout is over (docs/reference/sqlite.md). */
const TRIAL_SHARE = 0.45;

/** Follows the calls of all SQL clients, and knows which of them have been waiting together. */
export class SqlCalls {
  readonly #context: ServiceRun;
  readonly #onFailed: (call: SqlCall, error: unknown) => void;
  readonly #calls: SqlCall[] = [];

  constructor(context: ServiceRun, onFailed: (call: SqlCall, error: unknown) => void) {
    this.#context = context;
    this.#onFailed = onFailed;
  }

  follow(db: SqlClient, options: SqlClientOptions): void {
    const methods = ['execute', 'batch', 'migrate', 'executeMultiple', 'transaction'] as const;
    followCalls(db, methods, (name, args) => {
      const call = this.#begin(options, name, name === 'transaction' ? NOTHING : demandOf(args));
      return (outcome) => {
        if (name !== 'transaction' || 'error' in outcome) this.#end(call, outcome);
        else this.#followTransaction(outcome.value as SqlTransaction, call, options);
      };
    });
  }

  /** Returns what the call and those that may have shared its trial need together. */
  demandAround(call: SqlCall): Demand {
    return this.#calls
      .filter(({ endsAtMs }) => endsAtMs >= call.beganAtMs)
      .reduce((sum, { demand }) => sumOf(sum, demand ?? NOTHING), NOTHING);
  }

  /**
   * Describes why a call had no reason to fail with `SQLITE_BUSY`, or returns null.
   *
   * @param steadySinceMs - Since when a healthy majority has existed. During an outage, the lock's queue does not advance.
   */
  whyNotBusy(call: SqlCall, steadySinceMs: number): string | null {
    const { scenario, cluster } = this.#context.run;
    const { name, beganAtMs, timeoutMs, busyTimeoutMs } = call;
    const waitedMs = cluster.nowMs - beganAtMs;
    const hasUsed = (ms: number): boolean =>
      hasFault(scenario, 'clock') ? waitedMs > 0 : waitedMs >= TIME_MARGIN * ms;
    const others = this.#calls.filter((one) => one !== call && one.endsAtMs + LEASE_MS >= beganAtMs);
    const transactions = others.filter((one) => one.name === 'transaction');
    if (
      name !== 'transaction' &&
      hasUsed(TRIAL_SHARE * timeoutMs) &&
      others.some(({ demand }) => demand !== null)
    )
      return null;
    if (!hasUsed(busyTimeoutMs))
      return `it had waited for only ${Math.round(waitedMs)} ms, and busyTimeoutMs is ${busyTimeoutMs}`;
    if (transactions.length > 0 || beganAtMs - steadySinceMs <= noticesWithinMs(scenario)) return null;
    return 'no other transaction was open or waiting';
  }

  #followTransaction(transaction: SqlTransaction, whole: SqlCall, options: SqlClientOptions): void {
    followCalls(
      transaction,
      ['execute', 'batch', 'executeMultiple', 'commit', 'rollback'],
      (name, args): OnCallEnded => {
        const endsIt = name === 'commit' || name === 'rollback';
        const call = this.#begin(options, `transaction.${name}`, null);
        if (!endsIt) whole.demand = sumOf(whole.demand ?? NOTHING, demandOf(args) ?? NOTHING);
        return (outcome) => {
          this.#end(call, outcome);
          if (endsIt || 'error' in outcome) whole.endsAtMs = call.endsAtMs;
          else whole.endsAtMs = this.#context.run.cluster.nowMs + CALL_MS_MAX;
        };
      },
    );
  }

  #begin(options: SqlClientOptions, name: string, demand: Demand | null): SqlCall {
    const { timeoutMs = DEFAULTS.timeoutMs, busyTimeoutMs = DEFAULTS.busyTimeoutMs } = options;
    const beganAtMs = this.#context.run.cluster.nowMs;
    const call = { name, beganAtMs, timeoutMs, busyTimeoutMs, endsAtMs: beganAtMs + CALL_MS_MAX, demand };
    this.#calls.push(call);
    return call;
  }

  #end(call: SqlCall, { error }: Parameters<OnCallEnded>[0]): void {
    // `WatchedCluster` spoils some commits on purpose.
    if (error !== undefined && !messageOf(error).includes('the lab has')) this.#onFailed(call, error);
    // A command whose caller has given up may still be tried, or still take a ticket.
    const mayGoOn = error !== undefined && !String(codeOf(error)).startsWith('SQLITE_');
    call.endsAtMs = this.#context.run.cluster.nowMs + (mayGoOn ? DEFAULTS.timeoutMs : 0);
  }
}

const NOTHING: Demand = { growthBytes: 0, rewrites: false };

const sumOf = (one: Demand, other: Demand): Demand => ({
  growthBytes: one.growthBytes + other.growthBytes,
  rewrites: one.rewrites || other.rewrites,
});

/** Works out from the arguments of a call what it needs. Returns null if it only reads. */
function demandOf([first, values]: readonly unknown[]): Demand | null {
  const statements = (Array.isArray(first) ? first : [[first, values]]).map((one): [string, unknown] => {
    const [statement, given] = Array.isArray(one) ? one : [one];
    return typeof statement === 'string'
      ? [statement, given]
      : [String(Object(statement).sql), Object(statement).args];
  });
  const writes = statements.filter(([sql]) => !/^SELECT[^;]*$/.test(sql));
  if (writes.length === 0) return null;
  const small = (sql: string): Demand => ({
    growthBytes: SMALL_WRITE_BYTES + Number(/zeroblob\((\d+)\)/.exec(sql)?.[1] ?? 0),
    rewrites: false,
  });
  return writes
    .map(([sql, args]) => demandOfBulk(sql, args) ?? demandOfUpkeep(sql, args) ?? small(sql))
    .reduce(sumOf);
}
