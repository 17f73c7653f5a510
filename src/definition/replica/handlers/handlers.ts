import { CommandFailed, CommandRefused } from '../../../common/errors.ts';
import type { TimedMeta } from '../../../node/base/state-machine.ts';
import { newStamp } from '../../../node/time/stamp-table.ts';
import { isPromiseLike } from '../../../platform/promise-like.ts';
import { nodeClock } from '../../../platform/system/node-clock.ts';
import { nodeRandom } from '../../../platform/system/node-random.ts';
import { isInstance, messageOf } from '../../../platform/thrown-value.ts';
import { copyData } from '../../base/data.ts';
import {
  asksForVersion,
  type Envelope,
  isEnvelope,
  NAME_PATTERN,
  type Outcome,
  openEnvelope,
  originOf,
  refusalOutcome,
} from '../../base/envelope.ts';
import { NO_ORIGIN, type Origin } from '../../base/origin.ts';
import { malformedCall, unknownQuery } from '../../base/refusals.ts';
import { Slips } from '../../base/slips.ts';
import type { Handler, Plan } from '../../declaration/plan.ts';
import { LEASE_CALL } from '../../protocol/leases.ts';
import { Database } from '../../tables/database.ts';
import { copyAnswer, copyOutput } from '../../tables/read-limits.ts';
import { TooHeavy } from '../../tables/row-limits.ts';
import { TASK_ENDED } from '../queues/ended-tasks.ts';
import { add, current, setConcurrency } from '../queues/queue-methods.ts';
import type { Leader, TaskTable } from '../queues/task-table.ts';
import { type AnyHandlerMeta, handlerMeta, parseTimerName } from './handler-meta.ts';
import { Holders } from './holders.ts';
import { EXPIRY_TIMER, IdempotentCalls } from './idempotency.ts';
import { type CheckedInput, InputChecks } from './input-checks.ts';
import { migrationMeta, type SetDate } from './migration-meta.ts';

/** The error for a handler that has thrown anything but a refusal. The mode decides what follows from it. */
export class HandlerThrew extends Error {}

const WITHOUT_NODE: Leader = {
  newStamp: () => newStamp({ clock: nodeClock(), random: nodeRandom() }),
  entryBytesMax: Infinity,
};

/** Runs a definition's handlers on one set of tables, and undoes a handler that throws. Both modes use it. */
export class Handlers {
  readonly plan: Plan;
  readonly database: Database;
  readonly idempotent: IdempotentCalls;
  readonly holders: Holders;
  /** The node or the draft sets this, before it runs a migration or a handler. */
  leader: Leader = WITHOUT_NODE;
  readonly slips = new Slips();
  readonly inputs: InputChecks;
  /** The node's `meta` while a handler runs. */
  #current: TimedMeta | null = null;
  #origin: Origin | null = null;
  readonly #meta: AnyHandlerMeta;
  readonly #prepared = new WeakMap<Envelope, CheckedInput>();

  constructor(plan: Plan) {
    const { slips } = this;
    this.plan = plan;
    this.inputs = new InputChecks(plan);
    this.database = new Database(plan.tables, plan.treeEntriesMax, (name) => this.#methodsOf(name));
    this.database.onLateLoop = (table) => slips.onLateLoop(table);
    this.idempotent = new IdempotentCalls(this.database);
    this.holders = new Holders(plan, {
      database: this.database,
      leader: () => this.leader,
      running: () => this.#current && { index: this.#current.index, origin: this.#origin as Origin },
      runLeaseEnded: (lease, meta) => void this.#call(plan.leaseEnded as Handler, lease, meta, NO_ORIGIN),
      runTaskEnded: (ended, meta) => void this.#call(plan.taskEnded as Handler, ended, meta, NO_ORIGIN),
    });
    const running = (): TimedMeta => this.#current ?? outsideHandler();
    this.#meta = handlerMeta(
      running,
      () => this.#origin ?? outsideHandler(),
      () => this.holders.tokens.of(running()),
      (name) => plan.timers.has(name),
      slips,
      this.#copyOutput,
    );
  }

  /**
   * @param find - Returns the handler of a command, or throws. It is not called if the idempotency key has a record.
   * @param checked - Neither is this. Without it, the handler gets the input of the call as it is.
   * @throws CommandRefused, CommandFailed, HandlerThrew, or what `find` throws.
   */
  command(
    call: Envelope,
    meta: TimedMeta,
    find: (name: string, meta: TimedMeta, origin: Origin) => Handler,
    checked?: CheckedInput,
  ): unknown {
    const [, name, input] = call;
    const origin = originOf(call);
    const run = (): unknown => {
      const handler = find(name, meta, origin);
      const given = checked === undefined ? input : inputOf(name, checked);
      try {
        return this.#copyOutput(this.#call(handler, given, meta, origin), 'result');
      } catch (error) {
        throw failureOf('command', name, error, this.#copyOutput);
      }
    };
    if (call.length === 3) {
      this.holders.checkFence(origin, meta);
      return this.database.atomically(run);
    }
    const [, , , key, hash, keepMs] = call;
    const checkFence = (): void => this.holders.checkFence(origin, meta);
    return this.idempotent.once({ name, key, hash, keepMs }, origin, meta.time, run, checkFence);
  }

  hasTimer(name: string): boolean {
    const [timer] = parseTimerName(name);
    return (
      name === EXPIRY_TIMER || timer === LEASE_CALL || timer === TASK_ENDED || this.plan.timers.has(timer)
    );
  }

  /** The caller has checked `hasTimer`. @throws CommandRefused or HandlerThrew. */
  timer(name: string, meta: TimedMeta): void {
    if (name === EXPIRY_TIMER) {
      this.idempotent.onTimer(meta);
      return;
    }
    const [timer, id] = parseTimerName(name);
    const own: Handler = () =>
      timer === TASK_ENDED ? this.holders.ended.retry(id, meta) : this.holders.expire(Number(id), meta);
    try {
      this.database.atomically(() => this.#call(this.plan.timers.get(timer) ?? own, id, meta, NO_ORIGIN));
    } catch (error) {
      throw failureOf('timer', timer, error, this.#copyOutput);
    }
  }

  /**
   * Runs the schema of a query ahead of `query`. Returns a promise, which never rejects, if the query must wait for it.
   */
  prepareQuery(query: unknown): Promise<void> | undefined {
    if (this.plan.inputs.size === 0 || !isEnvelope(query) || this.#prepared.has(query)) return undefined;
    const checked = this.inputs.check(query);
    if (checked instanceof Promise) return checked.then((input) => void this.#prepared.set(query, input));
    this.#prepared.set(query, checked);
    return undefined;
  }

  /** Call it after `prepareQuery`. See `DefinedHooks.runOf`. */
  runOf(query: unknown): readonly unknown[] | null {
    try {
      const call = openEnvelope(query);
      const input = this.plan.inputs.has(call[1]) ? (this.#prepared.get(call) as CheckedInput)() : call[2];
      const { caller = null, user = null } = originOf(call);
      return [call[1], input, asksForVersion(call), caller, user];
    } catch {
      return null;
    }
  }

  /** @throws ReadFailed if the query reads or returns too much, or what its handler throws other than a refusal. */
  query(query: unknown, version: number): Outcome {
    const { database } = this;
    try {
      const call = openEnvelope(query);
      const [, name] = call;
      const handler = this.plan.queries.get(name) ?? this.holders.queryOf(name);
      if (handler === undefined) throw NAME_PATTERN.test(name) ? unknownQuery(name) : malformedCall();
      const input = this.#inputOfQuery(call);
      const { caller = null, user = null } = originOf(call);
      const meta = { version, caller, user };
      const answer = database.query(input, () => synchronous(handler(database.tables, input, meta)));
      const value = copyAnswer(database.shared, answer, 'result');
      return asksForVersion(call) ? [1, value, version] : [1, value];
    } catch (error) {
      if (!isInstance(error, CommandRefused)) throw error;
      const refusal = portable(error, (details, root) => copyAnswer(database.shared, details, root));
      return isEnvelope(query) && asksForVersion(query)
        ? [0, refusal.message, refusal.details, version]
        : refusalOutcome(refusal);
    }
  }

  /** Runs the migrations after version `from`. The caller is within `Database.migrate`. */
  async migrate(
    { from, to }: { readonly from: number; readonly to: number },
    setDate: SetDate,
  ): Promise<void> {
    const { plan, database } = this;
    let isRunning = true;
    const meta = migrationMeta(
      (name) => plan.timers.has(name),
      (name, dateMs) => {
        // A later call would change the state of this replica alone.
        if (!isRunning)
          throw new TypeError('the second parameter of `migrate` may be used only while it runs');
        try {
          setDate(name, dateMs);
        } catch (error) {
          // The migration fails even if it catches the error, because its work would never be done.
          database.shared.writeFailure ??= error as Error;
          throw error;
        }
      },
    );
    try {
      for (let version = from + 1; version <= to; version += 1) {
        const migrate = plan.migrations.get(version);
        const work = (): unknown => migrate && database.runMigration((tables) => migrate(tables, meta));
        await this.holders.migrate(work, (name) => setDate(name, this.leader.newStamp().time));
      }
      for (const check of database.shared.deferredChecks) {
        check();
        await database.pause();
      }
    } finally {
      isRunning = false;
    }
  }

  /** The tables exist before their queues do. */
  #methodsOf(name: string): object {
    if (!this.plan.queues.has(name)) return {};
    const table = (): TaskTable => this.holders.queues.get(name) as TaskTable;
    return {
      add: (payload: unknown, options?: unknown) => add(table(), payload, options),
      current: () => current(table()),
      setConcurrency: (group: unknown, limit: unknown) => setConcurrency(table(), group, limit),
    };
  }

  #inputOfQuery(call: Envelope): unknown {
    const checked = this.#prepared.get(call) ?? this.inputs.check(call);
    this.#prepared.delete(call);
    if (checked instanceof Promise)
      throw new TypeError('an asynchronous schema needs the very call that the node passed to query()');
    try {
      return checked();
    } catch (error) {
      // The answer to a query can only be a value or a refusal.
      throw isInstance(error, CommandFailed)
        ? new CommandRefused(error.message, { reason: error.reason })
        : error;
    }
  }

  readonly #copyOutput: typeof copyData = (value, root) => copyOutput(this.database.shared, value, root);

  /** `taskEnded` and `leaseEnded` run within the handlers of Kontiki's own calls. */
  #call(handler: Handler, input: unknown, meta: TimedMeta, origin: Origin): unknown {
    const outerMeta = this.#current;
    const outerOrigin = this.#origin;
    this.#current = meta;
    this.#origin = origin;
    try {
      return synchronous(handler(this.database.tables, input, this.#meta));
    } finally {
      this.#current = outerMeta;
      this.#origin = outerOrigin;
      this.database.scans.end();
      this.database.throwIfWriteFailed();
    }
  }
}

function inputOf(name: string, checked: CheckedInput): unknown {
  try {
    return checked();
  } catch (error) {
    throw isInstance(error, CommandFailed) ? error : failureOf('schema of', name, error);
  }
}

function outsideHandler(): never {
  throw new TypeError('the third parameter of a handler may be used only while the handler runs');
}

function synchronous(result: unknown): unknown {
  if (!isPromiseLike(result)) return result;
  result.then(undefined, () => {});
  throw new TypeError('the handler returned a promise, but must be synchronous');
}

/** Returns the refusal as a client would get it: of the base class, and with a copy of its details. */
function portable({ message, details }: CommandRefused, copy = copyData): CommandRefused {
  try {
    return new CommandRefused(copyData(String(message), 'message'), copy(details, 'details'));
  } catch (error) {
    if (error instanceof CommandRefused) return error;
    throw error;
  }
}

function failureOf(
  kind: 'command' | 'timer' | 'schema of',
  name: string,
  cause: unknown,
  copy = copyData,
): Error {
  if (isInstance(cause, CommandRefused)) return portable(cause, copy);
  if (isInstance(cause, TooHeavy)) return cause;
  return new HandlerThrew(`the ${kind} ${name} threw: ${messageOf(cause)}`, { cause });
}
