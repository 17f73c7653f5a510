import { KontikiError, Overloaded } from '../../common/errors.ts';
import type { Coordinator } from '../../coordination/coordinator.ts';
import type { ServiceMetrics } from '../../metrics/service-metrics.ts';
import { isInstance } from '../../platform/thrown-value.ts';
import type { SqlClient } from '../../sqlite/database/client/client.ts';
import { SqlError } from '../../sqlite/database/statements.ts';

type Method = (...args: unknown[]) => Promise<unknown>;

/** The reasons of an outage start at 0, because Prometheus sees no increase in the first sample of a series. */
const OUTAGE_REASONS = ['proposal-dropped', 'outcome-unknown', 'read-failed'];

/** The calls of one API. */
class Tally {
  total = 0;
  pending = 0;
  readonly failedBy = new Map(OUTAGE_REASONS.map((reason) => [reason, 0]));

  /** Returns a new promise, so that a failure which the application ignores is still an unhandled rejection. */
  track(call: Promise<unknown>): Promise<unknown> {
    this.total += 1;
    this.pending += 1;
    return call.then(this.#onSucceeded, this.#onFailed);
  }

  readonly #onSucceeded = (result: unknown): unknown => {
    this.pending -= 1;
    return result;
  };

  readonly #onFailed = (error: unknown): never => {
    const reason = reasonOf(error);
    this.pending -= 1;
    this.failedBy.set(reason, (this.failedBy.get(reason) ?? 0) + 1);
    throw error;
  };
}

/**
 * Counts an application's calls at the methods that it calls. Lower layers cannot: without a leader, a call never
 * reaches a replica, and a client sees batches of calls, their retries, and Kontiki's own requests.
 */
export class CallCounter {
  readonly #tallies = new Map<string, Tally>();
  /** Set while a counted method runs, because some begin by calling another. */
  #isInCall = false;

  countCoordinator<Value>({ kv, locks, leases, elections, jobs }: Coordinator<Value>): void {
    this.count('kv', kv, ['get', 'range', 'list', 'put', 'update', 'delete', 'transaction', 'mirror']);
    this.count('leases', leases, ['grant', 'get', 'remainingMs', 'revoke']);
    this.count('elections', elections, ['campaign', 'leader']);
    this.count('jobs', jobs, ['status', 'run']);
    this.count('locks', locks, ['query', 'list']);
    replace(locks, 'request', (request, args) => this.#requestLock(request, args));
  }

  countSql(sql: SqlClient): void {
    replace(sql, 'transaction', async (begin, args) => {
      const transaction = (await begin(...args)) as Awaited<ReturnType<SqlClient['transaction']>>;
      this.count('sql', transaction, ['execute', 'batch', 'executeMultiple', 'commit']);
      return transaction;
    });
    this.count('sql', sql, ['execute', 'batch', 'migrate', 'executeMultiple', 'transaction']);
  }

  /** Counts the calls of methods that return promises. */
  count<Target extends object>(api: string, target: Target, methods: readonly (keyof Target)[]): void {
    const tally = this.#tallyOf(api);
    const counted = (method: Method, args: unknown[]): Promise<unknown> => {
      if (this.#isInCall) return method(...args);
      this.#isInCall = true;
      try {
        return tally.track(method(...args));
      } finally {
        this.#isInCall = false;
      }
    };
    for (const name of methods) replace(target, name, counted);
  }

  metrics(): Omit<ServiceMetrics, 'service_ready'> {
    const tallies = [...this.#tallies];
    return {
      service_calls_total: tallies.map(([api, { total }]) => ({ labels: { api }, value: total })),
      service_calls_pending: tallies.map(([api, { pending }]) => ({ labels: { api }, value: pending })),
      service_calls_failed_total: tallies.flatMap(([api, { failedBy }]) =>
        Array.from(failedBy, ([reason, value]) => ({ labels: { api, reason }, value })),
      ),
    };
  }

  /** A request has succeeded once its callback runs. What the callback then throws is not a failure of the call. */
  #requestLock(request: Method, args: unknown[]): Promise<unknown> {
    let result: Promise<unknown>;
    const granted = new Promise<void>((resolve, reject) => {
      const observed = (callback: Method) => (lock: unknown) => {
        resolve();
        return callback(lock);
      };
      result = request(...args.map((one) => (typeof one === 'function' ? observed(one as Method) : one)));
      result.catch(reject);
    });
    return this.#tallyOf('locks')
      .track(granted)
      .then(() => result);
  }

  #tallyOf(api: string): Tally {
    const tally = this.#tallies.get(api) ?? new Tally();
    this.#tallies.set(api, tally);
    return tally;
  }
}

/** Replaces a method of one object, which keeps its class and its identity. */
function replace<Target extends object>(
  target: Target,
  name: keyof Target,
  call: (original: Method, args: unknown[]) => Promise<unknown>,
): void {
  const original = (target[name] as Method).bind(target);
  const value: Method = (...args) => call(original, args);
  Object.defineProperty(target, name, { value, writable: true, configurable: true });
}

/** Only the codes of Kontiki and SQLite become labels, because an application's errors could have any number of them. */
function reasonOf(error: unknown): string {
  if (isInstance(error, Overloaded)) return `overloaded-${error.reason}`;
  if (isInstance(error, DOMException)) return error.name === 'TimeoutError' ? 'timed-out' : 'aborted';
  if (!isInstance(error, KontikiError) && !isInstance(error, SqlError)) return 'other';
  if ('reason' in error && error.reason === 'aborted') return 'aborted';
  return error.code
    .replace(/^KONTIKI_/, '')
    .toLowerCase()
    .replaceAll('_', '-');
}
