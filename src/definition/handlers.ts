import { CommandRefused } from '../common/errors.ts';
import type { TimedMeta } from '../node/base/state-machine.ts';
import { isPromiseLike } from '../platform/promise-like.ts';
import { isInstance, messageOf } from '../platform/thrown-value.ts';
import { copyData } from './data.ts';
import { type Envelope, NAME_PATTERN, type Outcome, openEnvelope, refusalOutcome } from './envelope.ts';
import { type AnyHandlerMeta, handlerMeta, parseTimerName } from './handler-meta.ts';
import { EXPIRY_TIMER, IdempotentCalls } from './idempotency.ts';
import { migrationMeta, type SetDate } from './migration-meta.ts';
import type { Handler, Plan } from './plan.ts';
import { malformedCall, unknownQuery } from './refusals.ts';
import { Slips } from './slips.ts';
import { Database } from './tables/database.ts';

/** The error for a handler that has thrown anything but a refusal. The mode decides what follows from it. */
export class HandlerThrew extends Error {}

/** Runs a definition's handlers on one set of tables, and undoes a handler that throws. Both modes use it. */
export class Handlers {
  readonly plan: Plan;
  readonly database: Database;
  readonly idempotent: IdempotentCalls;
  readonly slips: Slips;
  /** The node's `meta` while a handler runs. */
  #current: TimedMeta | null = null;
  readonly #meta: AnyHandlerMeta;

  /** @param slips - A draft shares those of the applied tables. */
  constructor(plan: Plan, slips = new Slips()) {
    this.plan = plan;
    this.slips = slips;
    this.database = new Database(plan.tables, plan.treeEntriesMax);
    this.database.onLateLoop = (table) => slips.onLateLoop(table);
    this.idempotent = new IdempotentCalls(this.database);
    this.#meta = handlerMeta(
      () => this.#current ?? outsideHandler(),
      (name) => plan.timers.has(name),
      slips,
    );
  }

  /**
   * @param find - Returns the handler of a command, or throws. It is not called if the idempotency key has a record.
   * @throws CommandRefused, HandlerThrew, or what `find` throws.
   */
  command(call: Envelope, meta: TimedMeta, find: (name: string, meta: TimedMeta) => Handler): unknown {
    const [, name, input] = call;
    const run = (): unknown => {
      const handler = find(name, meta);
      try {
        return copyData(this.#call(handler, input, meta), 'result');
      } catch (error) {
        throw failureOf('command', name, error);
      }
    };
    if (call.length === 3) return this.database.atomically(run);
    const [, , , key, hash, keepMs] = call;
    return this.idempotent.once({ key, hash, keepMs }, meta.time, run);
  }

  hasTimer(name: string): boolean {
    return name === EXPIRY_TIMER || this.plan.timers.has(parseTimerName(name)[0]);
  }

  /** The caller has checked `hasTimer`. @throws CommandRefused or HandlerThrew. */
  timer(name: string, meta: TimedMeta): void {
    if (name === EXPIRY_TIMER) {
      this.idempotent.onTimer(meta);
      return;
    }
    const [timer, id] = parseTimerName(name);
    try {
      this.database.atomically(() => this.#call(this.plan.timers.get(timer) as Handler, id, meta));
    } catch (error) {
      throw failureOf('timer', timer, error);
    }
  }

  query(query: unknown, version: number): Outcome {
    try {
      const [, name, input] = openEnvelope(query);
      const handler = this.plan.queries.get(name);
      if (handler === undefined) throw NAME_PATTERN.test(name) ? unknownQuery(name) : malformedCall();
      const answer = handler(this.database.tables, input, { version });
      return [1, copyData(synchronous(answer), 'result')];
    } catch (error) {
      if (isInstance(error, CommandRefused)) return refusalOutcome(portable(error));
      throw error;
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
        await (migrate && database.runMigration((tables) => migrate(tables, meta)));
      }
    } finally {
      isRunning = false;
    }
  }

  #call(handler: Handler, input: unknown, meta: TimedMeta): unknown {
    this.#current = meta;
    try {
      return synchronous(handler(this.database.tables, input, this.#meta));
    } finally {
      this.#current = null;
      this.database.throwIfWriteFailed();
    }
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
function portable({ message, details }: CommandRefused): CommandRefused {
  try {
    return new CommandRefused(copyData(String(message), 'message'), copyData(details, 'details'));
  } catch (error) {
    if (error instanceof CommandRefused) return error;
    throw error;
  }
}

function failureOf(kind: 'command' | 'timer', name: string, cause: unknown): Error {
  if (isInstance(cause, CommandRefused)) return portable(cause);
  return new HandlerThrew(`the ${kind} ${name} threw: ${messageOf(cause)}`, { cause });
}
