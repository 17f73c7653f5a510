import type { Migration, TimedMeta } from '../../../node/base/state-machine.ts';
import { settle } from '../../base/envelope.ts';
import { malformedCall } from '../../base/refusals.ts';
import {
  changesOf,
  isEvent,
  isTimerSet,
  isWritesEntry,
  outcomeOf,
  rowWritesOf,
  type WritesEntry,
} from '../../protocol/writes-entry.ts';
import type { Database } from '../../tables/database.ts';
import { detached } from '../handlers/handler-meta.ts';
import type { Handlers } from '../handlers/handlers.ts';
import { DatedTimers } from './dated-timers.ts';
import { LoggedMigrations } from './logged-migrations.ts';
import { applyWrites } from './row-writes.ts';
import { TimerRetries } from './timer-retries.ts';

/**
 * The mode `replicate: 'writes'`. Every replica, the leader too, applies what the handlers did on the leader's draft
 * (draft.ts). It runs only the functions of keys and indexes, and survives their errors. So the state does not depend on the
 * replica's code.
 */
export class LoggedWrites {
  readonly migrations: LoggedMigrations;
  readonly retries: TimerRetries;
  readonly dates: DatedTimers;
  readonly #database: Database;

  constructor(handlers: Handlers) {
    this.dates = new DatedTimers(handlers.database);
    this.migrations = new LoggedMigrations(handlers, this.dates);
    this.retries = new TimerRetries(handlers.database);
    this.#database = handlers.database;
  }

  apply(entry: unknown, meta: TimedMeta): unknown {
    // Code without the option can append a call, if it is elected before it has applied the activation.
    if (!isWritesEntry(entry)) throw malformedCall();
    const writing = applyWrites(this.#database, rowWritesOf(entry));
    return writing === undefined ? finish(entry, meta) : writing.then(() => finish(entry, meta));
  }

  migrate(migration: Migration): Promise<void> {
    return migration.isTrial === true ? this.migrations.record(migration) : this.migrations.apply();
  }
}

function finish(entry: WritesEntry, { timers, emit }: TimedMeta): unknown {
  for (const change of changesOf(entry)) {
    if (isEvent(change)) emit(change[0], change[1], { keys: change[2].map(detached) });
    else if (isTimerSet(change)) timers.set(detached(change[0]), change[1]);
    else timers.cancel(change[0]);
  }
  return settle(outcomeOf(entry));
}
