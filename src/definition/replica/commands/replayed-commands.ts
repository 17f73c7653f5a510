import { CommandRefused, StateMachineFailed } from '../../../common/errors.ts';
import { withRemedy } from '../../../node/base/remedy.ts';
import type { Migration, TimedMeta } from '../../../node/base/state-machine.ts';
import { FORMAT, NAME_PATTERN, openEnvelope } from '../../base/envelope.ts';
import { malformedCall, unknownCommand, withDateAdvice } from '../../base/refusals.ts';
import type { Handler } from '../../declaration/plan.ts';
import { parseTimerName } from '../handlers/handler-meta.ts';
import { type Handlers, HandlerThrew } from '../handlers/handlers.ts';
import { needsWrites } from '../handlers/migration-meta.ts';

/**
 * The mode `replicate: 'commands'`, for one version. The log holds the calls, and every replica runs the handlers that the
 * version's manifest lists, also in a replay. Only a `CommandRefused` lets the replica continue. If any other error were a
 * refusal, faulty code would erase acknowledged commands when it replays them.
 */
export class ReplayedCommands {
  readonly #handlers: Handlers;
  readonly #listed: ReadonlySet<string>;

  constructor(handlers: Handlers, listed: ReadonlySet<string>) {
    this.#handlers = handlers;
    this.#listed = listed;
  }

  apply(command: unknown, meta: TimedMeta): unknown {
    try {
      // No schema runs in a replay, because a stricter one would change what old commands did.
      if (Object(command)[0] !== FORMAT) throw malformedCall();
      const result = this.#handlers.command(openEnvelope(command), meta, this.#find);
      this.#handlers.idempotent.startTimer(meta);
      return result;
    } catch (error) {
      throw explained(error);
    }
  }

  fire(name: string, meta: TimedMeta): void {
    this.checkTimer(name);
    try {
      this.#handlers.timer(name, meta);
    } catch (error) {
      throw error instanceof CommandRefused ? withDateAdvice(error) : explained(error);
    }
  }

  /**
   * A replica that stopped only when the timer is due would do so long after the deploy, together with all
   * the others.
   */
  checkTimer(name: string): void {
    if (this.#handlers.hasTimer(name)) return;
    const [timer] = parseTimerName(name);
    throw new StateMachineFailed(
      `the snapshot has a pending timer ${timer}, but this code has no handler for it. This replica has stopped; restart ` +
        'it with that handler, which may be empty, and keep it until no such timer is pending.',
      { reason: 'restore-failed' },
    );
  }

  migrate(migration: Migration): Promise<void> {
    const isTrial = migration.isTrial === true;
    const setDate = (name: string): never => {
      throw needsWrites(name);
    };
    return this.#handlers.database.migrate(() => this.#handlers.migrate(migration, setDate), { isTrial });
  }

  /** Code that lacks a command, and code that has it for another version, must refuse it alike. */
  readonly #find = (name: string, { version }: TimedMeta): Handler => {
    const command = this.#listed.has(name) ? this.#handlers.plan.commands.get(name) : undefined;
    if (command !== undefined) return command.run;
    throw NAME_PATTERN.test(name) ? unknownCommand(name, version as number) : malformedCall();
  };
}

function explained(error: unknown): unknown {
  if (!(error instanceof HandlerThrew)) return error;
  return withRemedy(
    error,
    'This replica has stopped, as will every replica that runs this entry with the same code. No data is lost. If earlier ' +
      'code ran the entry, go back to that. Otherwise make the handler complete this call or throw CommandRefused for it, ' +
      'and restart the replicas (docs/reference/definitions.md#when-a-handler-throws).',
  );
}
