import { CommandRefused, InvalidOptions, StateMachineFailed } from '../common/errors.ts';
import { type DefinedHooks, definedKey, withRemedy } from '../node/base/defined-hooks.ts';
import {
  type ApplyMeta,
  hooks,
  type Migration,
  type RestoreMeta,
  type StateMachine,
  type StateMachineHooks,
  type TimedMeta,
} from '../node/base/state-machine.ts';
import { isPromiseLike } from '../platform/promise-like.ts';
import { isInstance, messageOf } from '../platform/thrown-value.ts';
import { copyData } from './data.ts';
import { type DefinedCall, NAME_PATTERN, type Outcome, openEnvelope, refusalOutcome } from './envelope.ts';
import { type AnyHandlerMeta, handlerMeta, parseTimerName } from './handler-meta.ts';
import { EXPIRY_TIMER, IdempotentCalls } from './idempotency.ts';
import { commandsIn, manifestOf } from './manifest.ts';
import type { Handler, Plan } from './plan.ts';
import { malformedCall, unknownCommand, unknownQuery } from './refusals.ts';
import { CELL, Database } from './tables/database.ts';
import { digestOf, restore, snapshotOf } from './tables/snapshot.ts';
import type { Store } from './tables/store.ts';

/** The hooks of a defined state machine, with what the lab reads. */
export interface MachineInternals extends DefinedHooks {
  readonly plan: Plan;
  readonly database: Database;
}

const CODECS = ['codec', 'resultCodec', 'queryCodec', 'answerCodec'];
const FOREIGN_LOG = 'the log was not written for a state machine from defineStateMachine';

/**
 * The state machine of a definition. It runs the handlers that the active version's manifest lists, and
 * undoes one that throws. Only a `CommandRefused` lets the replica continue. If any other error were a
 * refusal, a faulty release would erase acknowledged commands when it replays them.
 */
export class DefinedMachine implements StateMachine<DefinedCall, unknown, DefinedCall, unknown> {
  readonly [hooks]: StateMachineHooks & { readonly [definedKey]: MachineInternals };
  readonly #plan: Plan;
  readonly #database: Database;
  readonly #idempotent: IdempotentCalls;
  readonly #manifest: Store;
  /** The commands in `#manifest`, or null before the first activation. */
  #commands: ReadonlySet<string> | null = null;
  /** The version of the state, for queries. */
  #version: number;
  #isClaimed = false;
  /** The node's `meta` while a handler runs. */
  #current: TimedMeta | null = null;
  readonly #meta: AnyHandlerMeta;

  constructor(plan: Plan) {
    const database = new Database(plan.tables);
    this.#plan = plan;
    this.#version = plan.versions.min;
    this.#database = database;
    this.#idempotent = new IdempotentCalls(database);
    this.#manifest = database.add('#manifest', CELL);
    this.#meta = handlerMeta(
      () => this.#current ?? outsideHandler(),
      (name) => plan.timers.has(name),
    );
    this[hooks] = {
      versions: plan.versions,
      startsAtHighestVersion: true,
      stamps: { mode: 'required' },
      events: plan.events,
      timers: { fire: ({ name }, meta) => this.#fire(name, meta) },
      digest: () => digestOf(database),
      migrate: (migration) => this.#migrate(migration),
      tryMigrate: (migration) => this.#migrate({ ...migration, isTrial: true }),
      [definedKey]: {
        plan,
        database,
        claim: (options) => this.#claim(options),
        manifestOf: (version) => manifestOf(plan, version),
        prepare: (version, manifest) => this.#prepare(version, manifest),
        checkTimer: (name) => this.#checkTimer(name),
        attach(pause) {
          database.pause = pause;
        },
      },
    };
  }

  apply(command: DefinedCall, given: ApplyMeta): unknown {
    // A refusal here would drop the state of a hand-written state machine, one command at a time.
    if (this.#commands === null)
      throw withRemedy(
        new Error(FOREIGN_LOG),
        'This replica has stopped. Restart it with the code that wrote the log.',
      );
    const meta = given as TimedMeta;
    const call = openEnvelope(command);
    const run = (): unknown => this.#runCommand(call[1], call[2], meta);
    const result =
      call.length === 3
        ? this.#database.atomically(run)
        : this.#idempotent.once({ key: call[3], hash: call[4], keepMs: call[5] }, meta.time, run);
    this.#idempotent.startTimer(meta);
    return result;
  }

  query(query: DefinedCall): Outcome {
    try {
      const [, name, input] = openEnvelope(query);
      const handler = this.#plan.queries.get(name);
      if (handler === undefined) throw NAME_PATTERN.test(name) ? unknownQuery(name) : malformedCall();
      const answer = handler(this.#database.tables, input, { version: this.#version });
      return [1, copyData(synchronous(answer), 'result')];
    } catch (error) {
      if (isInstance(error, CommandRefused)) return refusalOutcome(portable(error));
      throw error;
    }
  }

  snapshot(): Iterable<Uint8Array> {
    return snapshotOf(this.#database);
  }

  async restore(chunks: AsyncIterable<Uint8Array>, meta?: RestoreMeta): Promise<void> {
    await restore(this.#database, chunks);
    const [manifest] = (this.#manifest.get(0) ?? []) as [string?];
    this.#version = meta?.version ?? 1;
    this.#commands = manifest === undefined ? null : commandsIn(manifest, this.#version, this.#plan);
  }

  /** A second node would apply the log again, to tables that already have its effects. */
  #claim(options: { readonly stateMachine: object }): () => void {
    // The lab wraps this state machine, and its codec wraps the default one.
    const codecs = options.stateMachine === this ? CODECS.filter((name) => Reflect.get(options, name)) : [];
    const problems = codecs.map((name) => `${name}: a definition has a fixed encoding; leave this unset`);
    if (this.#isClaimed)
      problems.push('stateMachine: another node has used it; call `definition.create()` for each `open`');
    if (problems.length > 0) throw new InvalidOptions(problems);
    this.#isClaimed = true;
    return () => {
      this.#isClaimed = this.#database.filled().length > 0;
    };
  }

  #runCommand(name: string, input: unknown, meta: TimedMeta): unknown {
    // Code that lacks a command, and code that has it for another version, must refuse it alike.
    const command = this.#commands?.has(name) ? this.#plan.commands.get(name) : undefined;
    if (command === undefined)
      throw NAME_PATTERN.test(name) ? unknownCommand(name, meta.version as number) : malformedCall();
    try {
      return copyData(this.#call(command.run, input, meta), 'result');
    } catch (error) {
      throw failureOf('command', name, error);
    }
  }

  #fire(name: string, meta: TimedMeta): void {
    if (name === EXPIRY_TIMER) {
      this.#idempotent.onTimer(meta);
      return;
    }
    const [timer, id] = parseTimerName(name);
    this.#checkTimer(name);
    try {
      this.#database.atomically(() => this.#call(this.#plan.timers.get(timer) as Handler, id, meta));
    } catch (error) {
      throw failureOf('timer', timer, error);
    }
  }

  #call(handler: Handler, input: unknown, meta: TimedMeta): unknown {
    this.#current = meta;
    try {
      return synchronous(handler(this.#database.tables, input, this.#meta));
    } finally {
      this.#current = null;
      this.#database.throwIfIndexFailed();
    }
  }

  /**
   * A replica that stopped only when the timer is due would do so long after the deploy, together with all
   * the others.
   */
  #checkTimer(name: string): void {
    const [timer] = parseTimerName(name);
    if (name === EXPIRY_TIMER || this.#plan.timers.has(timer)) return;
    throw new StateMachineFailed(
      `the snapshot has a pending timer ${timer}, but this code has no handler for it. This replica has stopped; restart ` +
        'it with that handler, which may be empty, and keep it until no such timer is pending.',
      { reason: 'restore-failed' },
    );
  }

  #prepare(version: number, manifest: string | undefined): () => void {
    const { min } = this.#plan.versions;
    if (manifest === undefined) throw new Error(FOREIGN_LOG);
    if (version < min) throw new Error(`it activates version ${version}, but \`minVersion\` is ${min}`);
    const commands = commandsIn(manifest, version, this.#plan);
    return () => {
      this.#manifest.put([manifest], null);
      this.#commands = commands;
      this.#version = version;
    };
  }

  /**
   * A new cluster runs no migration. Code that has dropped the older versions replays its first activation
   * too, and could not repeat their migrations.
   */
  async #migrate({ from, to, isTrial }: Migration): Promise<void> {
    if (this.#commands === null) return;
    const steps = async (): Promise<void> => {
      for (let version = from + 1; version <= to; version += 1)
        await this.#plan.migrations.get(version)?.(this.#database.tables);
    };
    await this.#database.migrate(steps, { isTrial: isTrial === true });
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
  return withRemedy(
    new Error(`the ${kind} ${name} threw: ${messageOf(cause)}`, { cause }),
    'This replica has stopped, as will every replica that runs this entry with the same code. No data is lost. If earlier ' +
      'code ran the entry, go back to that. Otherwise make the handler complete this call or throw CommandRefused for it, ' +
      'and restart the replicas (docs/reference/definitions.md#when-a-handler-throws).',
  );
}
