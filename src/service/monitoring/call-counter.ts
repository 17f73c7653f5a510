import { KontikiError, Overloaded } from '../../common/errors.ts';
import type { Coordinator } from '../../coordination/coordinator.ts';
import type { ServiceMetrics } from '../../metrics/service-metrics.ts';
import { isDomException, isInstance } from '../../platform/thrown-value.ts';
import type { SqlClient } from '../../sqlite/database/client/client.ts';
import { SqlError } from '../../sqlite/database/protocol/statements.ts';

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

  countedCoordinator<Value>(coordinator: Coordinator<Value>): Coordinator<Value> {
    const { kv, locks, leases, elections, jobs } = coordinator;
    const request: Method = (...args) => this.#requestLock(methodOf(locks, 'request'), args);
    return decorated(coordinator, {
      kv: this.counted('kv', kv, [
        'get',
        'range',
        'list',
        'put',
        'update',
        'delete',
        'transaction',
        'mirror',
      ]),
      leases: this.counted('leases', leases, ['grant', 'get', 'remainingMs', 'revoke']),
      elections: this.counted('elections', elections, ['campaign', 'leader']),
      jobs: this.counted('jobs', jobs, ['status', 'run']),
      locks: this.counted('locks', decorated(locks, { request }), ['query', 'list']),
    });
  }

  countedSql(sql: SqlClient): SqlClient {
    const transaction: SqlClient['transaction'] = async (mode) =>
      this.counted('sql', await sql.transaction(mode), ['execute', 'batch', 'executeMultiple', 'commit']);
    return this.counted('sql', decorated(sql, { transaction }), [
      'execute',
      'batch',
      'migrate',
      'executeMultiple',
      'transaction',
    ]);
  }

  /** Returns a decorator that counts the calls of methods that return promises. The target's own calls bypass it. */
  counted<Target extends object>(api: string, target: Target, methods: readonly (keyof Target)[]): Target {
    const tally = this.#tallyOf(api);
    const counting =
      (method: Method): Method =>
      (...args) =>
        tally.track(method(...args));
    return decorated(
      target,
      Object.fromEntries(methods.map((name) => [name, counting(methodOf(target, name))])),
    );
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
    return this.#tallies.getOrInsertComputed(api, () => new Tally());
  }
}

/** Returns an object of the target's class that has these members, and forwards the others. The target is not changed. */
function decorated<Target extends object>(
  target: Target,
  members: Partial<Record<PropertyKey, unknown>>,
): Target {
  const prototype = Object.getPrototypeOf(target);
  const descriptors: PropertyDescriptorMap = {};
  for (const name of [...Reflect.ownKeys(prototype), ...Object.keys(target)] as (keyof Target)[]) {
    if (name === 'constructor') continue;
    const value = members[name] ?? (typeof target[name] === 'function' ? methodOf(target, name) : undefined);
    const access =
      value === undefined
        ? { get: () => target[name], set: (to: unknown) => Reflect.set(target, name, to) }
        : { value, writable: true };
    descriptors[name] = { ...access, configurable: true, enumerable: !(name in prototype) };
  }
  return Object.create(prototype, descriptors);
}

function methodOf<Target>(target: Target, name: keyof Target): Method {
  return (...args) => (target[name] as Method)(...args);
}

/** Only the codes of Kontiki and SQLite become labels, because an application's errors could have any number of them. */
function reasonOf(error: unknown): string {
  if (isInstance(error, Overloaded)) return `overloaded-${error.reason}`;
  if (isDomException(error)) return error.name === 'TimeoutError' ? 'timed-out' : 'aborted';
  if (!isInstance(error, KontikiError) && !isInstance(error, SqlError)) return 'other';
  if ('reason' in error && error.reason === 'aborted') return 'aborted';
  return error.code
    .replace(/^KONTIKI_/, '')
    .toLowerCase()
    .replaceAll('_', '-');
}
