import { CommandRefused } from '../../../common/errors.ts';
import type { TimedMeta } from '../../../node/base/state-machine.ts';
import { TIME_STEP_MS } from '../../../storage/time-record.ts';
import { type Outcome, refusalOutcome, settle } from '../../base/envelope.ts';
import { type Origin, scopeOf } from '../../base/origin.ts';
import { invalidValue, keyReused } from '../../base/refusals.ts';
import type { Database } from '../../tables/database.ts';
import type { ExpiryQueue } from '../../tables/expiry-queue.ts';
import { decodeItemAt } from '../../tables/row-reader.ts';
import { type Encoded, ROW_BYTES_MAX } from '../../tables/row-writer.ts';
import { CELL, type Store } from '../../tables/store.ts';

/** The name of the timer that deletes expired records. */
export const EXPIRY_TIMER = '#expiry';

/** A call with a caller or a user has its record in the scope of both (`scopeOf`). All other calls share their keys. */
type RecordKey = string | readonly [scope: string, key: string];

/** `until` is the log's time at which the record expires. Release 0.13.0 wrote no record with the last two fields, and ignores them. */
type CallRecord =
  | readonly [key: RecordKey, hash: number, until: number, outcome: Outcome]
  | readonly [
      key: RecordKey,
      hash: number,
      until: number,
      outcome: Outcome,
      caller: string | null,
      command: string,
    ];

/** Names the caller through which a user has used a key. It lies in the table of the records, and expires with its record. */
type Pointer = readonly [key: RecordKey, hash: 0, until: number, outcome: null, caller: string];

const UNTIL_AT = 2;
const CALLER_AT = 4;

export interface KeyedCall {
  readonly name: string;
  readonly key: string;
  /** The caller computes this from the name and the input, so it proves neither. */
  readonly hash: number;
  readonly keepMs: number;
}

// These numbers decide what the state holds, so they are part of the format.
const EXPIRED_PER_RECORD = 2;
const EXPIRED_PER_TIMER = 1000;
const EXPIRY_DELAY_MS_MIN = 1000;
const EXPIRY_DELAY_MS_MAX = 3_600_000;

/**
 * Gives every attempt with one idempotency key the outcome of the first. That includes a refusal. Otherwise a
 * delayed attempt could take effect after its caller was told that the retry had been refused.
 *
 * A user's retry may reach any server, so her keys are hers whichever caller vouches for her. Her record stays in the scope of
 * its caller, where a leader of 0.13.0 finds it too, and a pointer under her own name leads the other callers to it. A caller must not
 * learn the result of a command that it may not call. So a record names its command, and one that does not answers only its own caller.
 *
 * The lifetime travels in the command, so replicas with different options agree. Each new record deletes two
 * expired ones, which bounds their number under any load, and a timer deletes those that are left when the
 * calls end.
 */
export class IdempotentCalls {
  #hasRepeated = false;
  readonly #database: Database;
  readonly #records: Store;
  /** Has a row while the timer is pending. */
  readonly #timer: Store;

  constructor(database: Database) {
    this.#database = database;
    this.#records = database.add('#calls', {
      key: ([key]: CallRecord) => key,
      indexes: {},
      expiryOf: (record) => decodeItemAt(record, UNTIL_AT) as number,
      ownerOf: (record) => (decodeItemAt(record, CALLER_AT) as string | null | undefined) ?? null,
    });
    this.#timer = database.add(EXPIRY_TIMER, CELL);
  }

  get memoryBytes(): number {
    return this.#records.memoryBytes;
  }

  /** Returns the part of `memoryBytes` that the calls of a named caller have added. */
  memoryBytesOf(caller: string): number {
    return this.#records.content.ownedBytes?.get(caller) ?? 0;
  }

  /**
   * Runs `command` atomically, unless the key has a record.
   *
   * @param checkFence - Runs before the command. Its refusal leaves no record, because the next holder may use the same key.
   * @throws CommandRefused, or what `command` throws.
   */
  once(
    { name, key: given, hash, keepMs }: KeyedCall,
    origin: Origin,
    time: number,
    command: () => unknown,
    checkFence: () => void,
  ): unknown {
    const { caller, user } = origin;
    const [key, scope] = [given.toWellFormed(), scopeOf(origin)];
    const userScope = user === undefined ? null : caller === undefined ? scope : scopeOf({ user });
    const own: RecordKey = scope === null ? key : [scope, key];
    const earlier =
      this.#get<CallRecord>(own, time) ??
      (userScope === null ? undefined : this.#recordOfUser(origin, userScope, key, time));
    if (earlier !== undefined) return this.#repeat(earlier, name, hash);
    checkFence();
    const hasPointer = caller !== undefined && userScope !== null;
    this.expire(time, hasPointer ? 2 * EXPIRED_PER_RECORD : EXPIRED_PER_RECORD);
    // The difference of two times in the log can exceed the true interval by one step.
    const until = time + keepMs + TIME_STEP_MS;
    return this.#run(command, (outcome) => {
      // Replicas that replay commands compute the record of a call without a scope, so its form is fixed.
      if (scope === null) return this.#put([own, hash, until, outcome]);
      if (!this.#put([own, hash, until, outcome, caller ?? null, name])) return false;
      return !hasPointer || this.#put([pointerKey(userScope, key), 0, until, null, caller]);
    });
  }

  #repeat([, firstHash, , outcome, , firstName]: CallRecord, name: string, hash: number): unknown {
    if (firstHash !== hash || (firstName ?? name) !== name) throw keyReused();
    this.#hasRepeated = true;
    return settle(outcome);
  }

  /** @param record - Returns false if the outcome is too large. */
  #run(command: () => unknown, record: (outcome: Outcome) => boolean): unknown {
    try {
      return this.#database.atomically(() => {
        const result = command();
        if (record([1, result])) return result;
        throw tooLarge();
      });
    } catch (error) {
      if (!(error instanceof CommandRefused) || record(refusalOutcome(error))) throw error;
      record(refusalOutcome(tooLarge()));
      throw tooLarge();
    }
  }

  /** Returns whether a record has answered a command since the last call of this method. */
  takeRepeated(): boolean {
    const hasRepeated = this.#hasRepeated;
    this.#hasRepeated = false;
    return hasRepeated;
  }

  /**
   * Called after each accepted command. A refused one can set no timer, so its record waits for the next that
   * is accepted.
   */
  startTimer({ time, timers }: TimedMeta): void {
    if (this.#records.size === 0 || this.#timer.size > 0) return;
    const untilMs = this.#expiries.firstTime - time;
    const delayMs = Math.min(Math.max(untilMs, EXPIRY_DELAY_MS_MIN), EXPIRY_DELAY_MS_MAX);
    timers.set(EXPIRY_TIMER, untilMs <= 0 ? 0 : delayMs);
    this.#timer.put([true], this.#database.undo);
  }

  onTimer(meta: TimedMeta): void {
    this.#timer.clear(this.#database.undo);
    this.expire(meta.time, EXPIRED_PER_TIMER);
    this.startTimer(meta);
  }

  /** Returns the record or the pointer with this key, unless it has expired. */
  #get<Row extends CallRecord | Pointer>(key: RecordKey, time: number): Row | undefined {
    const row = this.#records.get(key) as Row | undefined;
    return row !== undefined && time < row[UNTIL_AT] ? row : undefined;
  }

  /** Returns the record that another caller, or a holder of the secret, has left for this user's key. */
  #recordOfUser(
    { caller, user }: Origin,
    userScope: string,
    key: string,
    time: number,
  ): CallRecord | undefined {
    const pointer = this.#get<Pointer>(pointerKey(userScope, key), time);
    if (pointer === undefined && caller === undefined) return undefined;
    const scope = pointer === undefined ? userScope : scopeOf({ caller: pointer[CALLER_AT], user });
    const record = this.#get<CallRecord>([scope as string, key], time);
    return record?.length === 6 ? record : undefined;
  }

  get #expiries(): ExpiryQueue {
    return this.#records.content.expiries as ExpiryQueue;
  }

  /** Returns false if the record is too large. */
  #put(record: CallRecord | Pointer): boolean {
    try {
      this.#records.put(record, this.#database.undo);
      return true;
    } catch (error) {
      if (error instanceof CommandRefused) return false;
      throw error;
    }
  }

  /** Deletes at most `countMax` records, and stops early once they add up to the size of the largest. */
  expire(time: number, countMax: number): void {
    const expiries = this.#expiries;
    let bytes = 0;
    for (let left = countMax; left > 0 && bytes < ROW_BYTES_MAX && expiries.firstTime < time + 1; left -= 1) {
      const key = expiries.firstKey as string;
      bytes += (this.#records.content.rows.get(key) as Encoded).length;
      this.#records.write(key, undefined, this.#database.undo);
    }
  }
}

/** No scope begins with this character, so a pointer is never taken for a record. */
function pointerKey(userScope: string, key: string): RecordKey {
  return [`@${userScope}`, key];
}

function tooLarge(): CommandRefused {
  return invalidValue('result', `is too large: with its idempotency key, it may have ${ROW_BYTES_MAX} bytes`);
}
