import { type CommandCodec, logCodec, untrustedMsgpackCodec } from '../../../common/codec/command-codec.ts';
import { Weight, weightOfEncoded } from '../../../common/codec/weight.ts';
import { CommandFailed, CommandRefused } from '../../../common/errors.ts';
import type { OperatorCall } from '../../../node/base/operator.ts';
import { mibOf } from '../../../node/memory/memory-guard.ts';
import { exceedsShare } from '../../../platform/caller-share.ts';
import { asError } from '../../../platform/thrown-value.ts';
import type { Index } from '../../../raft/log/entry.ts';
import {
  type Envelope,
  NAME_PATTERN,
  type Outcome,
  openEnvelope,
  originOf,
  refusalOutcome,
} from '../../base/envelope.ts';
import type { Origin } from '../../base/origin.ts';
import { inactiveCommand, isRefusalOfTables, malformedCall } from '../../base/refusals.ts';
import type { Handler } from '../../declaration/plan.ts';
import { LEASE_CALL } from '../../protocol/leases.ts';
import { UNDO } from '../../protocol/undo.ts';
import {
  ENTRY_FORMAT,
  entryName,
  failureOutcome,
  isEvent,
  type WritesEntry,
} from '../../protocol/writes-entry.ts';
import type { Database } from '../../tables/database.ts';
import { checkWeight } from '../../tables/row-limits.ts';
import { hashData } from '../../tables/row-writer.ts';
import { digestOf } from '../../tables/snapshot.ts';
import type { Store, Write } from '../../tables/store.ts';
import { CORRECTION, correctRow, refusalOfCorrection } from '../admin/corrections.ts';
import { changeDeadTasks, isTaskBatch } from '../admin/dead-tasks.ts';
import { IMPORT, importRows } from '../admin/imports.ts';
import { changePause, isPause } from '../admin/pauses.ts';
import { endLeases, isLeaseBatch, isStop, stopTask } from '../admin/stops.ts';
import { isUndo, undoRows } from '../admin/undo.ts';
import { parseTimerName } from '../handlers/handler-meta.ts';
import { Handlers } from '../handlers/handlers.ts';
import { isHoldersCall, isNeededInShortage } from '../handlers/holders.ts';
import { EXPIRY_TIMER } from '../handlers/idempotency.ts';
import type { CheckedInput, InputChecks } from '../handlers/input-checks.ts';
import { AwaitedInputs } from './awaited-inputs.ts';
import { DatedTimers } from './dated-timers.ts';
import { DraftMeta } from './draft-meta.ts';
import type { Draft, DraftContext, Evaluated, OpenedCall } from './evaluation.ts';
import { PARTS_TABLE } from './logged-migrations.ts';
import { encodeWrites } from './row-writes.ts';
import { ShortageRules } from './shortage-rules.ts';
import { outcomeOfEntry } from './split-entry.ts';
import { TimerRetries } from './timer-retries.ts';

/** The fields of an entry other than the results of its handler. */
interface Head {
  readonly handler: string;
  readonly origin?: Origin | undefined;
  readonly hash: number;
  readonly codec: CommandCodec<unknown>;
}

interface Decoded {
  readonly call: Envelope | CommandRefused;
  readonly hash: number;
}

const EXPIRED_WHILE_SHORT = 100;
const DONE: Outcome = [1, undefined];
/** The node copies an entry into its session record, so this codec uses short-lived memory. */
const sessionCodec = untrustedMsgpackCodec();

/**
 * Runs handlers on the leader's copy of the tables, and returns their entries. A handler ends in one of three ways:
 *
 * - It **succeeds**, and its entry has its writes, timers and events.
 * - It **refuses**. That is final, so its idempotency key gets a record, and a timer ends if the refusal is its own.
 * - It **fails**. That says only that this attempt did nothing, so no record remains, and a timer is set again.
 */
export class TableDraft implements Draft {
  readonly dates: DatedTimers;
  readonly #applied: Handlers;
  readonly #context: DraftContext;
  readonly #handlers: Handlers;
  readonly #database: Database;
  readonly #retries: TimerRetries;
  readonly #parts: Store;
  readonly #meta: DraftMeta;
  readonly #shortages: ShortageRules;
  readonly #codec = logCodec();
  readonly #inputs: InputChecks;
  readonly #awaited = new AwaitedInputs((bytes) => this.#checkAhead(bytes));
  #writes: Write[] = [];
  /** The size of the writes that precede the handler's, which do not count toward its limit. */
  #ownBytes = 0;
  /** The memory that the running handler's writes, timers and events hold until it ends. */
  #weight = 0;

  constructor(applied: Handlers, context: DraftContext) {
    this.#applied = applied;
    this.#context = context;
    this.#inputs = applied.inputs;
    this.#handlers = new Handlers(applied.plan);
    this.#handlers.leader = context;
    this.#database = this.#handlers.database;
    this.#retries = new TimerRetries(this.#database);
    this.#parts = this.#database.storeOrUndeclared(PARTS_TABLE);
    this.dates = new DatedTimers(this.#database);
    this.#meta = new DraftMeta(context, this.dates, (weight) => this.#addWeight(weight));
    this.#shortages = new ShortageRules(this.#handlers, this.dates, this.#meta);
    this.#handlers.holders.ended.trial = (run) => this.#tryTaskEnded(run);
    this.#database.shared.trustsLog = true;
    this.#database.shared.journal = { push: (write) => this.#record(write) };
  }

  reset(): void {
    this.#database.copyFrom(this.#applied.database);
  }

  digest(): string {
    return digestOf(this.#database);
  }

  cleanupTimer(): string | undefined {
    const encrypts = this.#context.newSecret !== undefined && this.#database.cursors.isBehind;
    return this.#parts.size > 0 || encrypts ? EXPIRY_TIMER : undefined;
  }

  get mayAwaitSchemas(): boolean {
    return this.#inputs.isAsynchronous;
  }

  prepare(member: string, calls: readonly Uint8Array[]): Promise<unknown> | null {
    return this.#awaited.prepare(member, calls);
  }

  open(member: string, bytes: Uint8Array, isInSession: boolean): OpenedCall | null {
    const awaited = this.#awaited.take(member, bytes);
    if (awaited === 'pending') return null;
    const { call, hash } = this.#decode(bytes, isInSession);
    const input = call instanceof CommandRefused ? undefined : (awaited ?? this.#inputs.check(call));
    return input instanceof Promise ? null : (index) => this.#run({ call, hash, input }, index, isInSession);
  }

  #checkAhead(bytes: Uint8Array): ReturnType<InputChecks['check']> | null {
    const { call } = this.#decode(bytes, false);
    return call instanceof CommandRefused ? null : this.#inputs.check(call);
  }

  #run(
    { call, hash, input }: Decoded & { readonly input: CheckedInput | undefined },
    index: Index,
    isInSession: boolean,
  ): Evaluated {
    this.#begin(index);
    const codec = isInSession ? sessionCodec : this.#codec;
    if (call instanceof CommandRefused) {
      const head = { handler: '', hash, codec };
      return this.#end(head, this.#encode(head, refusalOutcome(call)));
    }
    const head = { handler: call[1], origin: originOf(call), hash, codec };
    const isShort = this.#context.shortage() !== null;
    const overShare = isShort ? undefined : this.#overShareOf(call);
    // A refusal cannot start the timer that deletes its record, so failing commands must end such a shortage.
    if (isShort || overShare) this.#handlers.idempotent.expire(this.#meta.time, EXPIRED_WHILE_SHORT);
    try {
      return this.#end(
        head,
        this.#attempt(head, () => this.#command(call, input, overShare)),
      );
    } catch (thrown) {
      const error = asError(thrown);
      const ended = {
        ...this.#end(head, this.#encode(head, failureOutcome(error))),
        outcome: 'failed' as const,
      };
      if (!(error instanceof CommandFailed)) return { ...ended, failure: error };
      return error.reason === 'short-of-memory' ? { ...ended, overShare } : ended;
    }
  }

  /** A named caller whose idempotency records exceed their share has a shortage of its own, for the calls that would add one. */
  #overShareOf(call: Envelope): Evaluated['overShare'] {
    const { caller } = originOf(call);
    const fill = caller === undefined || call.length === 3 ? undefined : this.#context.fill?.();
    if (caller === undefined || fill === undefined) return undefined;
    const { idempotent } = this.#handlers;
    const held = idempotent.memoryBytesOf(caller);
    const used = fill.size + idempotent.memoryBytes - this.#applied.idempotent.memoryBytes;
    if (!exceedsShare({ limit: fill.capacity, used, held })) return undefined;
    const message =
      `the idempotency records of the caller ${caller} take about ${mibOf(held)} of the ${mibOf(fill.capacity)} that the state may take, and the ` +
      'rest is kept for other callers. Wait until they expire and lower `idempotencyMs`, or give the members larger heaps';
    return { caller, message };
  }

  fire(name: string, index: Index): Evaluated {
    this.#begin(index, { isTimer: true });
    const head = {
      handler: name === EXPIRY_TIMER ? name : parseTimerName(name)[0],
      hash: 0,
      codec: this.#codec,
    };
    try {
      return this.#end(
        head,
        this.#attempt(head, () => this.#timer(head.handler, name)),
      );
    } catch (thrown) {
      // Only the handler can decide that its timer ends. A timer has no caller who could react to a refusal of Kontiki's.
      if (thrown instanceof CommandRefused && !isRefusalOfTables(thrown)) {
        this.#meta.timers.cancel(name);
        this.#retries.forget(name);
        return { ...this.#end(head, this.#encode(head, DONE)), refusal: thrown };
      }
      const failure = asError(thrown);
      const isShort = this.#context.shortage()?.isSevere === true;
      const delayMs = this.#retries.onFailed(name, failure, isShort);
      // A timer with a delay would take more memory, because the leader holds it twice.
      if (isShort && this.dates.has(name)) this.#meta.setDate(name, this.#meta.stamp.time + delayMs);
      else this.#meta.timers.set(name, delayMs);
      return { ...this.#end(head, this.#encode(head, DONE)), failure };
    }
  }

  correct(call: OperatorCall, index: Index): Evaluated {
    this.#begin(index);
    const isImport = Object(call.request).action === 'import';
    const handler = isUndo(call.request) ? UNDO : isImport ? IMPORT : CORRECTION;
    const head = { handler, origin: call.origin, hash: 0, codec: this.#codec };
    const limits = { entryBytesMax: this.#context.entryBytesMax, shortage: this.#context.shortage() };
    try {
      const entry = this.#attempt(head, () => {
        if (isUndo(call.request)) return [1, undoRows(this.#handlers, call, limits)];
        if (isPause(call.request)) return [1, changePause(this.#handlers, call.request)];
        if (isStop(call.request)) return [1, stopTask(this.#handlers, call.request)];
        if (isLeaseBatch(call.request)) return [1, endLeases(this.#handlers, call.request, this.#meta)];
        if (isTaskBatch(call.request)) return [1, changeDeadTasks(this.#handlers, call.request)];
        return [1, isImport ? importRows(this.#handlers, call, limits) : correctRow(this.#handlers, call)];
      });
      return this.#end(head, entry);
    } catch (error) {
      const refusal = refusalOfCorrection(error, isImport ? 'row' : 'correction');
      return this.#end(head, this.#encode(head, refusalOutcome(refusal)));
    }
  }

  #begin(index: Index, { isTimer } = { isTimer: false }): void {
    this.#writes = [];
    this.#weight = 0;
    this.#meta.begin(index, isTimer);
    this.#database.shared.rowsRead = 0;
    // The parts of a migration belong to the activation that directly follows them, so these are a deposed leader's.
    if (this.#parts.size > 0) this.#parts.clear(null);
    if (this.#context.newSecret !== undefined) this.#database.cursors.encrypt(this.#context.newSecret);
    this.#ownBytes = this.#writes.length === 0 ? 0 : encodeWrites(this.#writes).length;
  }

  /** Any process may have sent the bytes. */
  #decode(bytes: Uint8Array, isInSession: boolean): Decoded {
    let hash = 0;
    try {
      const decoded = this.#codec.decode(bytes);
      if (isInSession) hash = hashData(decoded);
      const call = openEnvelope(decoded);
      const isValid =
        this.#handlers.plan.commands.has(call[1]) || NAME_PATTERN.test(call[1]) || isHoldersCall(call[1]);
      return { call: isValid ? call : malformedCall(), hash };
    } catch (error) {
      return { call: error instanceof CommandRefused ? error : malformedCall(), hash };
    }
  }

  /** Returns the entry of `work`. If this throws, the draft is as it was before, unless it is torn. */
  #attempt(head: Head, work: () => Outcome): Uint8Array {
    const { entryBytesMax } = this.#context;
    const earlierWrites = this.#writes.length;
    try {
      return this.#database.atomically(() => {
        const outcome = work();
        this.#handlers.holders.settle(this.#meta);
        for (const change of this.#meta.changes) if (!isEvent(change)) this.#retries.forget(change[0]);
        const entry = this.#encode(head, outcome);
        // The expiry of records has a bound of its own, and must proceed under any limit.
        if (head.handler === EXPIRY_TIMER) return entry;
        this.#checkWeight(entry);
        if (entry.length - this.#ownBytes <= entryBytesMax) return entry;
        if ([CORRECTION, IMPORT, UNDO].includes(head.handler))
          throw new RangeError(
            `it takes ${entry.length} bytes, more than commandBytesMax (${entryBytesMax})`,
          );
        throw new RangeError(
          `the handler ${head.handler} wrote ${entry.length} bytes, more than commandBytesMax (${entryBytesMax}). ` +
            'Divide the work between several calls or timers',
        );
      });
    } catch (error) {
      // The undo of an interrupted write may be missing.
      this.#writes.length = earlierWrites;
      this.#database.shared.writeFailure = null;
      this.#meta.drop();
      throw error;
    }
  }

  /**
   * A worker's round is exempt from a shortage of memory, but the user's code in it must not be. And the rest of the entry must still
   * fit, because nothing else could end the task.
   */
  #tryTaskEnded(run: () => void): number | null {
    const { shared } = this.#database;
    const [writes, changes, weight] = [this.#writes.length, this.#meta.changes.length, this.#weight];
    try {
      return this.#database.atomically(() => {
        this.#shortages.timer(this.#context.shortage(), 'taskEnded', run);
        const added = this.#meta.changes.slice(changes);
        const bytes =
          encodeWrites(this.#writes.slice(writes)).length +
          (added.length === 0 ? 0 : this.#codec.encode(added).length);
        checkWeight(shared, (4 * this.#weight) / 3, 'the entry would weigh');
        if (bytes > this.#context.entryBytesMax / 4) throw new RangeError('it needs an entry of its own');
        return bytes;
      });
    } catch (error) {
      if (shared.isTorn) throw error;
      shared.writeFailure = null;
      this.#meta.drop(changes);
      this.#weight = weight;
      return null;
    }
  }

  /** Every replica decodes the result and the events of an entry together. */
  #checkWeight(entry: Uint8Array): void {
    const { shared } = this.#database;
    if (shared.weights?.mayExceed('command', entry.length))
      checkWeight(shared, weightOfEncoded(entry), 'the result, events and writes of the handler weigh');
  }

  #addWeight(weight: number): void {
    // Outside a handler, the draft itself sets a failed timer again.
    if (this.#database.undo === null) return;
    this.#weight += weight;
    checkWeight(this.#database.shared, this.#weight, 'the writes of the handler already weigh');
  }

  #command(call: Envelope, input: CheckedInput | undefined, overShare: Evaluated['overShare']): Outcome {
    const shortage = this.#context.shortage();
    const run = (): Outcome => this.#outcomeOf(call, input);
    const outcome =
      overShare === undefined
        ? this.#shortages.command(shortage && isNeededInShortage(call) ? null : shortage, run)
        : this.#shortages.overShare(overShare.message, run);
    if (outcome[0] === 1) this.#handlers.idempotent.startTimer(this.#meta);
    return outcome;
  }

  #outcomeOf(call: Envelope, input: CheckedInput | undefined): Outcome {
    try {
      return [1, this.#handlers.command(call, this.#meta, this.#find, input)];
    } catch (error) {
      if (!(error instanceof CommandRefused)) throw error;
      this.#meta.drop();
      return refusalOutcome(error);
    }
  }

  readonly #find = (name: string, _meta: unknown, origin: Origin): Handler => {
    const { version } = this.#context;
    const command = this.#handlers.plan.commands.get(name);
    if (command === undefined) {
      const own = this.#handlers.holders.commandOf(name, this.#meta, origin);
      if (own !== undefined) return own;
      throw unknown(`the leader has no command ${name}. If it is new, deploy it to every member`);
    }
    if (version < command.since) throw unknown(inactiveCommand(name, version, command.since));
    if (version >= command.until) throw unknown(`version ${command.until} has retired the command ${name}`);
    return command.run;
  };

  #timer(handler: string, name: string): Outcome {
    if (!this.#handlers.hasTimer(name))
      throw new Error(`the leader has no handler for the timer ${handler}. Deploy one, which may be empty`);
    const shortage = name === EXPIRY_TIMER || handler === LEASE_CALL ? null : this.#context.shortage();
    this.#shortages.timer(shortage, handler, () => {
      this.#meta.timers.cancel(name);
      this.#handlers.timer(name, this.#meta);
    });
    return DONE;
  }

  #record(write: Write): void {
    this.#writes.push(write);
    this.#database.undo?.push(this.#forgetLastWrite);
    const { store, key, row = '' } = write;
    // The table and each index keep an entry and a step that undoes it, and the log entry copies the bytes.
    if (!store.isInternal)
      this.#addWeight(2 * Weight.object * (1 + store.indexCount) + 2 * (key.length + row.length));
  }

  readonly #forgetLastWrite = (): void => void this.#writes.pop();

  #encode({ handler, origin, hash, codec }: Head, outcome: Outcome): Uint8Array {
    const entry: WritesEntry = [
      ENTRY_FORMAT,
      entryName(handler, origin),
      hash,
      outcome,
      encodeWrites(this.#writes),
      this.#meta.changes,
    ];
    return codec.encode(entry);
  }

  #end({ handler }: Head, entry: Uint8Array): Evaluated {
    this.#meta.keep();
    const { rowsRead, isTorn } = this.#database.shared;
    const outcome = this.#handlers.idempotent.takeRepeated() ? 'repeated' : outcomeOfEntry(entry);
    const { queues } = this.#handlers.holders;
    const queueChanges =
      queues.size === 0 ? undefined : [...queues.values()].flatMap(({ changes }) => changes.take() ?? []);
    return { entry, handler, outcome, rowsRead, rowsWritten: this.#writes.length, queueChanges, isTorn };
  }
}

function unknown(message: string): CommandFailed {
  return new CommandFailed(message, { reason: 'unknown-command' });
}
