import { HOME, homeOf } from '../../../../src/common/leases/holder-home.ts';
import type { JobHandler, JobOptions, Jobs, Mirror } from '../../../../src/coordination/index.ts';
import type { Schedule } from '../../../../src/coordination/jobs/schedule.ts';
import { readSchedule } from '../../../../src/coordination/jobs/schedule-spelling.ts';
import type { Envelope } from '../../../../src/definition/base/envelope.ts';
import { LEASE_CALL, type LeaseCall } from '../../../../src/definition/protocol/leases.ts';
import type { Service } from '../../../../src/service/service.ts';
import { refuse } from '../../sandbox/application/refusal.ts';
import { currentThread } from '../../sandbox/application/threads.ts';
import type { Invocation } from '../calls.ts';
import type { Sighting } from '../explanation/key-sightings.ts';
import { callbackOf, invocationOf } from './invocations.ts';
import { overlay } from './overlay.ts';
import { sightedMirror, sightedWatch } from './sighted-keys.ts';

export interface Tracer {
  /** Records a call, and lets faults occur around it. */
  trace<Result>(invocation: Invocation, call: () => Result | PromiseLike<Result>): Promise<Result>;
  /** Runs a function of the application that Kontiki calls, and whose errors Kontiki would only log. */
  judge(run: () => unknown): Promise<unknown>;
  onSchedule(name: string, schedule: Schedule): void;
  /** Called with the message of each occurrence that a job skips or gives up. */
  onSkip(message: string): void;
  /** Called before the callback of a request for a lock. */
  onLockAnswer(request: Invocation, isGranted: boolean): void;
  /** Called with each key that the application reads from a mirror, or that a watch delivers. */
  onSighting(sighting: Sighting): void;
  /** Called with each time to live that the application asks for. */
  onLease(ttlMs: number): void;
  /** Called when the application closes its service, or one of the service's clients. */
  onClose(): void;
  /** Whether all instances have been asked to return. No job's handler starts then. */
  isEnding(): boolean;
}

type Method = (...given: unknown[]) => Promise<unknown>;

/** A lock request counts as a read, because its effects are those of its callback. */
const READS = ['request', 'get', 'range', 'list', 'mirror', 'query', 'remainingMs', 'leader', 'read'];
const WRITES = ['put', 'update', 'delete', 'transaction', 'grant', 'revoke', 'campaign', 'propose'];
const SKIPS = ['missed', 'overlapped', 'abandoned'];
const SQL = ['execute', 'batch', 'migrate', 'executeMultiple', 'commit', 'rollback'];

/** Returns a view of the service that passes the application's calls through `tracer`, but not Kontiki's own. */
export function tracedService(service: Service, tracer: Tracer): Service {
  const parts = {
    kv: tracedKeys(service.kv, tracer),
    locks: traced('locks', service.locks, tracer),
    leases: traced('leases', service.leases, tracer),
    elections: traced('elections', service.elections, tracer),
    jobs: tracedJobs(service.jobs, tracer),
  };
  let [sql, machine]: (object | undefined)[] = [];
  return overlay(service, {
    ...parts,
    // At the end the member stays up, because the other instances need a quorum to finish their work.
    ...closers(tracer, () => (tracer.isEnding() ? service.coordinator : service).close()),
    coordinator: closable(overlay(service.coordinator, parts), tracer),
    get sql() {
      sql ??= closable(traced('sql', service.sql, tracer), tracer);
      return sql;
    },
    // The sandbox would notice the file only once it exists, among the application's real backups.
    async backup(...given: Parameters<Service['backup']>) {
      const thread = currentThread();
      if (typeof given[0] !== 'function' && thread !== undefined)
        throw refuse(thread, 'cluster.backup() to a file', 'Pass a function that reads the chunks');
      return service.backup(...given);
    },
    machine() {
      machine ??= closable(traced('machine', judgingTasks(service.machine(), tracer), tracer), tracer);
      return machine;
    },
  });
}

function judgingTasks<Client extends object>(client: Client, tracer: Tracer): Client {
  return overlay(client, {
    [HOME]: { ...homeOf(client), runTask: (run: () => unknown) => tracer.judge(run) },
  });
}

function closable<Client extends { close(): unknown }>(client: Client, tracer: Tracer): Client {
  return overlay(
    client,
    closers(tracer, () => client.close()),
  );
}

/** Returns the methods that close an object, which also report that to `tracer`. */
function closers(tracer: Tracer, perform: () => unknown): object {
  const close = (): unknown => {
    tracer.onClose();
    return perform();
  };
  return { close, [Symbol.asyncDispose]: close };
}

function traced<Target extends object>(prefix: string, target: Target, tracer: Tracer): Target {
  const methods: Record<string, Method> = {};
  for (const name of [...READS, ...WRITES, ...SQL].filter((one) => one in target)) {
    const method = `${prefix}.${name}`;
    methods[name] = async (...given) => {
      const invocation = invocationOf(method, READS.includes(name) ? 'read' : 'write', given);
      const last = given.at(-1);
      if (method === 'locks.request' && typeof last === 'function')
        given[given.length - 1] = (lock: unknown) => {
          tracer.onLockAnswer(invocation, lock !== null);
          return tracer.trace(callbackOf(invocation), () => last(lock));
        };
      if (prefix !== 'kv') reportLeases(given, tracer);
      if (invocation.handler === LEASE_CALL) reportGrant(given[0] as Envelope, tracer);
      const result = await tracer.trace(invocation, () =>
        (Reflect.get(target, name) as Method).apply(target, given),
      );
      return tracedResult(method, result, tracer);
    };
  }
  return overlay(target, methods);
}

function tracedResult(method: string, result: unknown, tracer: Tracer): unknown {
  if (method === 'kv.mirror')
    return sightedMirror(result as Mirror<unknown>, (one) => tracer.onSighting(one));
  return method === 'sql.transaction' ? traced('transaction', result as object, tracer) : result;
}

function tracedKeys(kv: Service['kv'], tracer: Tracer): Service['kv'] {
  const watch: Service['kv']['watch'] = (...given) =>
    sightedWatch(kv.watch(...given), (one) => tracer.onSighting(one));
  return overlay(traced('kv', kv, tracer), { watch });
}

function reportLeases(given: readonly unknown[], tracer: Tracer): void {
  for (const { ttlMs } of given.map(Object)) if (Number.isInteger(ttlMs)) tracer.onLease(ttlMs);
}

function reportGrant([, , input]: Envelope, tracer: Tracer): void {
  const [action, ttlMs] = input as LeaseCall;
  if (action === 'grant') tracer.onLease(ttlMs);
}

function tracedJobs(jobs: Jobs, tracer: Tracer): Jobs {
  const schedule = (name: string, when: string | number, handler: JobHandler, options: JobOptions = {}) => {
    const invocation = callbackOf(invocationOf('jobs.schedule', 'write', [name]));
    const tracedHandler: JobHandler = (run) =>
      tracer.isEnding()
        ? new Promise(() => {})
        : tracer.trace({ ...invocation, attempt: run.attempt }, () => handler(run));
    // Faults interrupt jobs all the time, and the default would print a warning for each.
    const { onError = () => {}, timeZone } = options;
    const tracedOnError: JobOptions['onError'] = (problem) => {
      if (SKIPS.includes(problem.reason)) tracer.onSkip(problem.message);
      return tracer.judge(() => onError(problem));
    };
    const job = jobs.schedule(name, when, typeof handler === 'function' ? tracedHandler : handler, {
      ...options,
      onError: typeof onError === 'function' ? tracedOnError : onError,
    });
    tracer.onSchedule(name, readSchedule(when, timeZone));
    return job;
  };
  return overlay(jobs, { schedule });
}
