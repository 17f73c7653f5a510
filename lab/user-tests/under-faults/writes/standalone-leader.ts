import type { DefinedHooks } from '../../../../src/definition/replica/plugin/internals.ts';
import type {
  Draft,
  Evaluated,
  EvaluationHooks,
  OpenedCall,
} from '../../../../src/definition/replica/writes/evaluation.ts';
import { hooks, type Migration } from '../../../../src/node/base/state-machine.ts';
import { COMMAND_BYTES_MAX } from '../../../../src/node/options.ts';
import { deriveStamp } from '../../../../src/node/time/stamp-table.ts';
import type { Index } from '../../../../src/raft/log/entry.ts';
import { type ContentPart, parseContentRecord } from '../../../../src/storage/library-format.ts';
import { type CapturedTimer, type Environment, withEnvironment } from '../../sandbox/environment.ts';
import { type Fault, FaultFound } from '../fault.ts';
import type { Instance } from '../instance/instance.ts';
import { settled } from '../instance/settle.ts';
import { internalsOf } from '../instance/untyped-machine.ts';
import { handlerFault, migrationFault, timerFault } from './faults.ts';

export interface RepeatedChance {
  readonly environment: Environment;
  readonly seed: string | undefined;
}

/**
 * Runs handlers on the state of an instance, as a leader does, under one version. The caller applies each entry before it
 * asks for the next, so the draft needs no timers of its own. Each method throws `FaultFound` if its handler fails.
 */
export class StandaloneLeader {
  readonly instance: Instance;
  readonly #internals: DefinedHooks;
  readonly #evaluation: EvaluationHooks;
  readonly #environment: Environment;
  readonly #draft: Draft;
  readonly #sequences = new Map<string, number>();
  readonly #callbacks: CapturedTimer[] = [];
  /** The seed of the stamp that the command in progress had in a cluster. */
  #seed: string | undefined;

  constructor(instance: Instance, version: number, environment: Environment) {
    const { timers } = instance.time.timed.tables;
    this.instance = instance;
    this.#internals = internalsOf(instance.machine) as DefinedHooks;
    this.#evaluation = this.#internals.evaluation as EvaluationHooks;
    this.#environment = this.#capturing(environment);
    this.#draft = this.#evaluation.draft({
      version,
      entryBytesMax: COMMAND_BYTES_MAX,
      timers: {
        get timeMs() {
          return timers.timeMs;
        },
        set: () => {},
        cancel: () => {},
        growthOf: () => 0,
      },
      sequences: this.#sequences,
      newStamp: () => {
        const time = Math.floor(environment.now());
        if (this.#seed !== undefined) return { time, seed: this.#seed };
        return deriveStamp({ time, seed: '' }, String(environment.random()));
      },
      lagMs: () => 0,
      shortage: () => null,
    });
  }

  /** The earliest date of a pending timer, or infinity. */
  get nextDateMs(): number {
    return this.#evaluation.dates.nextDateMs();
  }

  /** Returns the time until the next timer is due, whether it has a delay or a date, or infinity. */
  untilTimerMs(wallMs: number): number {
    const { untilNextMs } = this.instance.time.timed.tables.timers;
    return Math.min(untilNextMs ?? Number.POSITIVE_INFINITY, this.nextDateMs - wallMs);
  }

  /** Returns the timer that has been due for the longest time, as a real leader does. */
  dueTimer(wallMs: number): string | undefined {
    const { timers } = this.instance.time.timed.tables;
    const delayed = timers.untilNextMs === 0 ? timers.first : undefined;
    const lateMs = wallMs - this.nextDateMs;
    if (lateMs < 0 || (delayed !== undefined && timers.timeMs - delayed.dueAt >= lateMs))
      return delayed?.name;
    return this.#evaluation.dates.nextDatedTimer();
  }

  /** @param repeated - The environment and the seed with which a cluster has run this call. */
  run(call: Uint8Array, index: Index, repeated?: RepeatedChance): Promise<Uint8Array> {
    const environment = repeated && this.#capturing(repeated.environment);
    this.#seed = repeated?.seed;
    const evaluated = this.#evaluate(
      () => (this.#draft.open('', call, false) as OpenedCall)(index),
      environment,
    );
    this.#seed = undefined;
    return this.#entryOf(evaluated, handlerFault(evaluated, this.instance.code));
  }

  fire(timer: string, index: Index): Promise<Uint8Array> {
    const evaluated = this.#evaluate(() => this.#draft.fire(timer, index));
    return this.#entryOf(evaluated, timerFault(evaluated, this.instance.code, this.#internals.plan));
  }

  /** Runs the migration, and applies its writes and the activation to the instance. */
  async activate(migration: Migration): Promise<void> {
    const trial = (): unknown => this.instance.machine[hooks]?.tryMigrate?.(migration);
    await settled(withEnvironment(this.#environment, trial), 'migrate()', false).catch((error: unknown) => {
      throw error instanceof FaultFound ? error : new FaultFound(migrationFault(migration, error));
    });
    for (const record of this.#evaluation.takeMigration())
      this.#evaluation.storePart(parseContentRecord(record) as ContentPart);
    await this.instance.migrateTo(migration.to);
  }

  #capturing(environment: Environment): Environment {
    return { ...environment, captureTimers: () => (timer) => this.#callbacks.push(timer) };
  }

  #evaluate(handler: () => Evaluated, environment = this.#environment): Evaluated {
    const { events } = this.instance.time.timed.tables;
    for (const [name] of events.declared) this.#sequences.set(name, events.history(name)?.lastSequence ?? 0);
    this.#draft.reset();
    return withEnvironment(environment, handler);
  }

  /** A callback that writes to a table after its handler has returned would end a real process with an uncaught error. */
  async #entryOf({ entry, handler }: Evaluated, fault: Fault | null): Promise<Uint8Array> {
    if (fault !== null) throw new FaultFound(fault);
    for (const { where, run } of this.#callbacks.splice(0)) {
      try {
        await run();
      } catch (error) {
        throw new FaultFound({
          kind: 'waits',
          rule: 'A handler schedules later changes with `timers.set`.',
          message: `${handler} schedules a callback, at ${where}, which threw ${String(error)}`,
        });
      }
    }
    return entry;
  }
}
