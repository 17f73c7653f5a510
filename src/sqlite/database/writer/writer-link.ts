import { StateDamaged, StateMachineFailed } from '../../../common/errors.ts';
import type { StoredState } from '../../../node/base/persistence.ts';
import { backoffMs } from '../../../platform/backoff.ts';
import type { Clock } from '../../../platform/clock.ts';
import { pinnedPath } from '../../../platform/files/pinned-directories.ts';
import type { Child, ChildExit, Spawn } from '../../../platform/processes.ts';
import { codeOf, messageOf } from '../../../platform/thrown-value.ts';
import { Timer } from '../../../platform/timer.ts';
import { emitWarning } from '../../../platform/warning.ts';
import type { Index } from '../../../raft/log/entry.ts';
import { WRITER_RESTARTED } from '../../replica/writer-hooks.ts';
import type { VacuumEvent } from '../space/own-space.ts';
import type { SpaceWait } from '../space/space-wait.ts';
import { CONCURRENT, type PackedError, type Reply, type Request, unpackError } from './messages.ts';
import type { Writer, WriterSettings } from './writer.ts';

export type Method = keyof Writer;
export type ParametersOf<Name extends Method> = Parameters<Writer[Name]>;
export type ResultOf<Name extends Method> = Promise<Awaited<ReturnType<Writer[Name]>>>;

export interface LinkSettings {
  writer(): WriterSettings;
  readonly spawn: Spawn;
  readonly clock: Clock;
  readonly space: SpaceWait;
  /** Called when a writer has died. The calls of the next one will not include upcoming commands. */
  onDied(cause: string): void;
  /** Called before a writer that will be replaced closes the database. If no reader has it open, SQLite then deletes the WAL. */
  onClosing(): void;
  onFailed(error: Error): void;
  onVacuum(event: VacuumEvent): void;
}

interface CallOptions {
  /** The entry that the call belongs to. It is then repeated until a commit has stored that entry. */
  readonly index?: Index;
  /** The parameters with which another writer gets the call. Without them, it fails when the writer dies. */
  readonly repeatWith?: readonly unknown[];
}

interface Call extends CallOptions {
  readonly method: Method;
  readonly parameters: readonly unknown[];
  /** Null once the call has its reply, or if it needs none. */
  caller: { readonly id: number; resolve(value: never): void; reject(error: unknown): void } | null;
}

/** The error of a call that was not repeated after the writer's death. */
export class WriterDied extends Error {
  readonly code = WRITER_RESTARTED;
  readonly exit: ChildExit;
  /** Whether the writer was running this very call. */
  readonly wasRunning: boolean;

  constructor(exit: ChildExit, wasRunning: boolean) {
    super(`the SQL writer has ended (${exit.cause})`);
    this.exit = exit;
    this.wasRunning = wasRunning;
  }
}

export const WRITER_MODULE = 'dist/src/sqlite/database/writer-process.js';
/** This many deaths in one call are no accident. */
const DEATHS_MAX = 5;
const RESTART_DELAYS = { fromMs: 50, toMs: 2000 };
const OPEN_ID = -1;
const CLOSE_ID = -2;

/**
 * The replica's connection to its writer, which it replaces whenever it dies.
 *
 * **Why a death loses and repeats nothing.** A commit stores the data together with the position of its last entry, and
 * survives the death of a process. The link keeps the calls of all entries since the last commit that it has seen
 * succeed. The next writer skips those up to its stored position, and runs the rest, with the same results because
 * commands are deterministic. It starts only after the last one has exited, and the lock of the directory excludes the
 * writer of any other parent.
 *
 * A writer whose disk is full is replaced in the same way. The next one frees what the failed calls have written, and gets
 * them again when there may be room.
 */
export class WriterLink {
  /** Grows while the writer uses the processor. */
  progress = 0;
  readonly #settings: LinkSettings;
  readonly #restartTimer: Timer;
  #child: Child | null = null;
  #exited: Promise<void> = Promise.resolve();
  /** The calls that have no reply or are not committed yet, in their order. */
  #calls: Call[] = [];
  /** The calls that go with the next message. Null until the writer has opened the database. */
  #outbox: Request[] | null = null;
  #lastId = 0;
  /** The oldest call without a reply. The replies to later ones must not hide that it hangs. */
  #awaited: Call | undefined;
  #watcher: ((isAwaited: boolean) => void) | null = null;
  #opening: { resolve(stored: StoredState | null): void; reject(error: unknown): void } | null = null;
  /** The position that the database must have reached. It is null while the database is damaged or being replaced. */
  #storedIndex: Index | null = null;
  #failedStarts = 0;
  /** True from a failure for lack of space until the calls are repeated. */
  #needsSpace = false;
  #deaths: { readonly call: Call | undefined; readonly count: number } = { call: undefined, count: 0 };
  #failure: Error | null = null;

  constructor(settings: LinkSettings) {
    this.#settings = settings;
    this.#restartTimer = new Timer(settings.clock);
  }

  open(): Promise<StoredState | null> {
    return new Promise((resolve, reject) => {
      this.#opening = { resolve, reject };
      this.#start();
    });
  }

  /** See `CommandProcess.watch`. */
  watch(listener: ((isAwaited: boolean) => void) | null): void {
    this.#watcher = listener;
    this.#reportProgress();
  }

  /** Makes a call that fails with `WriterDied` if the writer dies first. */
  ask<Name extends Method>(method: Name, ...parameters: ParametersOf<Name>): ResultOf<Name> {
    return this.call(method, parameters, {});
  }

  /** Makes a call that the next writer repeats if this one dies first. */
  insist<Name extends Method>(method: Name, ...parameters: ParametersOf<Name>): ResultOf<Name> {
    return this.call(method, parameters, { repeatWith: parameters });
  }

  call<Name extends Method>(
    method: Name,
    parameters: ParametersOf<Name>,
    options: CallOptions,
  ): ResultOf<Name> {
    if (this.#failure !== null) return Promise.reject(this.#failure);
    return new Promise((resolve, reject) => {
      const id = ++this.#lastId;
      this.#calls.push({ ...options, method, parameters, caller: { id, resolve, reject } });
      this.#send([id, method, parameters]);
      if (!this.#awaited) this.#reportProgress();
    });
  }

  /** Adds a call of an entry that needs no reply. If the writer has run it already, only a later one gets it. */
  record<Name extends Method>(
    index: Index,
    method: Name,
    parameters: ParametersOf<Name>,
    hasRun: boolean,
  ): void {
    this.#calls.push({ index, method, parameters, repeatWith: parameters, caller: null });
    if (!hasRun) this.#send([0, method, parameters]);
  }

  /** Called when the database is known to hold the entries up to `index`, or with null before it is replaced. */
  onStored(index: Index | null): void {
    if (index !== null && !this.#needsSpace) this.#settings.space.onSucceeded();
    this.#storedIndex = index;
    this.#calls = this.#calls.filter(
      (call) => call.caller !== null || (index !== null && (call.index ?? 0) > index),
    );
  }

  /** Makes the writer undo what is not committed, and run the recorded calls again. No entry may be in progress. */
  rewind(): void {
    this.#send([0, 'abandon', []]);
    for (const { index, method, repeatWith = [] } of this.#calls)
      if (index !== undefined) this.#send([0, method, repeatWith, index]);
  }

  /** Kills the writer for good, and resolves once it has exited. */
  end(error: Error): Promise<void> {
    this.#failure ??= error;
    this.#restartTimer.stop();
    this.#outbox = null;
    this.#opening?.reject(error);
    for (const { caller } of this.#calls.splice(0)) caller?.reject(error);
    this.#child?.kill();
    return this.#exited;
  }

  #reportProgress(): void {
    this.#awaited = this.#calls.find(isUnanswered);
    this.#watcher?.(this.#awaited !== undefined);
  }

  #send(request: Request): void {
    const outbox = this.#outbox;
    if (outbox?.push(request) === 1)
      queueMicrotask(() => outbox === this.#outbox && this.#child?.send(outbox.splice(0)));
  }

  #start(): void {
    const { spawn } = this.#settings;
    const writer = this.#settings.writer();
    this.#exited = new Promise((resolve) => {
      this.#child = spawn(
        { module: WRITER_MODULE, directory: pinnedPath(writer.directory) },
        {
          onMessage: (reply: Reply) => {
            this.#onReply(reply);
            if (this.#awaited !== this.#calls.find(isUnanswered)) this.#reportProgress();
          },
          onBusy: () => {
            this.progress += 1;
            this.#reportProgress();
          },
          onExit: (exit) => {
            resolve();
            this.#onExit(exit);
          },
        },
      );
    });
    this.#child?.send([
      [0, 'start', [writer]],
      [OPEN_ID, 'open', [this.#opening === null]],
    ] satisfies Request[]);
  }

  #onReply([kind, id, value]: Reply): void {
    if (id === CLOSE_ID) this.#child?.kill();
    if (id === CLOSE_ID || this.#failure !== null) return;
    const error = kind === 'error' ? unpackError(value as PackedError) : null;
    if (kind === 'warning') emitWarning(String(value));
    else if (kind === 'vacuum') this.#settings.onVacuum(value as VacuumEvent);
    else if (id === OPEN_ID) this.#onOpened(error, value as StoredState | null);
    else if (error !== null && (this.#needsSpace || this.#isOutOfSpace(id, error))) this.#pause();
    else if (id === 0) this.fail(error);
    else this.#settle(id, error, value);
  }

  #settle(id: number, error: Error | null, value: unknown): void {
    const call = this.#calls.findLast(({ caller }) => caller?.id === id) as Call;
    if (error === null) call.caller?.resolve(value as never);
    else call.caller?.reject(error);
    call.caller = null;
    if (call.index === undefined) this.#calls.splice(this.#calls.indexOf(call), 1);
  }

  /** A call that would not be repeated, such as a trial, simply fails. */
  #isOutOfSpace(id: number, error: Error): boolean {
    if (codeOf(error) !== 'SQLITE_FULL') return false;
    return (
      id === 0 || this.#calls.some(({ caller, repeatWith }) => caller?.id === id && repeatWith !== undefined)
    );
  }

  #pause(): void {
    if (this.#outbox === null) return;
    this.#needsSpace = true;
    this.#outbox = null;
    this.#settings.onClosing();
    this.#closeChild();
  }

  /** Ends the current writer. One on this thread releases its files only if it is asked to. */
  #closeChild(): void {
    this.#child?.send([[CLOSE_ID, 'close', []]] satisfies Request[]);
  }

  #resumeLater(resume: () => void): void {
    const child = this.#child;
    // A reader may have kept the WAL from its checkpoint, which the measurement repeats.
    const review = (): void => child?.send([[0, 'measure', []]] satisfies Request[]);
    this.#settings.space.beforeRetry(review).then(
      () => this.#child === child && this.#failure === null && resume(),
      // The database is being closed, and must not wait for space.
      (closed: Error) => {
        if (this.#child !== child) return;
        this.#failure ??= closed;
        this.#closeChild();
        void this.#exited.then(() => this.end(closed));
      },
    );
  }

  /** Stops the replica, because the database cannot follow the log. */
  fail(cause: unknown): void {
    if (this.#failure !== null) return;
    const why = `the SQL writer failed: ${messageOf(cause)}. This replica has stopped. Remove the cause, such as a full disk, and restart it. It then continues from its last commit, or rebuilds a damaged database.`;
    this.#failure =
      cause instanceof StateMachineFailed
        ? cause
        : new StateMachineFailed(why, { reason: 'persistence-failed', cause });
    this.#settings.onFailed(this.#failure);
    for (const { caller } of this.#calls.splice(0)) caller?.reject(this.#failure);
    // A writer on this thread releases its files only if it is asked to.
    this.#child?.send([[0, 'close', []]] satisfies Request[]);
  }

  #onOpened(error: Error | null, stored: StoredState | null): void {
    // The writer of a parent that has just been killed may hold the lock for a moment longer.
    if (codeOf(error) === 'ELOCKED' && this.#failedStarts < 2) {
      this.#child?.kill();
      return;
    }
    if (this.#opening === null && codeOf(error) === 'SQLITE_FULL') {
      this.#needsSpace = true;
      this.#resumeLater(() => this.#closeChild());
    } else if (this.#needsSpace) this.#resumeLater(() => this.#resume(error, stored));
    else this.#resume(error, stored);
  }

  #resume(error: Error | null, stored: StoredState | null): void {
    const opening = this.#opening;
    const index = error === null ? (stored?.position.index ?? 0) : null;
    this.#opening = null;
    this.#failedStarts = 0;
    this.#outbox = [];
    // The writer's limit on growth dates from before the wait.
    if (this.#needsSpace) this.#send([0, 'measure', []]);
    this.#needsSpace = false;
    if (opening === null) this.#catchUp(error, index ?? 0);
    else {
      this.#storedIndex = index;
      if (error === null) opening.resolve(stored);
      else opening.reject(error);
    }
  }

  #catchUp(error: Error | null, index: Index): void {
    const isKnownDamage = error instanceof StateDamaged && this.#storedIndex === null;
    if (error !== null && !isKnownDamage) this.fail(error);
    if (index < (this.#storedIndex ?? 0))
      this.fail(new Error(`the database has lost the entries after ${index}`));
    for (const call of this.#calls)
      this.#send([call.caller?.id ?? 0, call.method, call.repeatWith ?? call.parameters, call.index]);
  }

  #onExit(exit: ChildExit): void {
    const hasOpened = this.#outbox !== null;
    this.#child = null;
    this.#outbox = null;
    if (this.#failure !== null) return;
    const running = hasOpened
      ? this.#calls.find(({ caller, method }) => caller !== null && !CONCURRENT.has(method))
      : undefined;
    for (const call of this.#calls)
      if (call.repeatWith === undefined) call.caller?.reject(new WriterDied(exit, call === running));
    this.#calls = this.#calls.filter(({ repeatWith }) => repeatWith !== undefined);
    if (running === undefined) this.#failedStarts += Number(!hasOpened);
    else this.#deaths = { call: running, count: this.#deaths.call === running ? this.#deaths.count + 1 : 1 };
    const cause = this.#needsSpace ? 'the disk is full' : exit.cause;
    if (this.#opening === null)
      this.#settings.onDied(exit.exceeded ? 'a statement exceeded its limits' : cause);
    this.#restartAfter(exit);
  }

  #restartAfter(exit: ChildExit): void {
    const delayMs = this.#failedStarts === 0 ? 0 : backoffMs(RESTART_DELAYS, this.#failedStarts);
    if (this.#opening !== null && this.#failedStarts >= DEATHS_MAX)
      void this.end(new Error(`the process that writes the database could not start (${exit.cause})`));
    else if (this.#deaths.count >= DEATHS_MAX) this.fail(diedRepeatedly(this.#deaths.call?.index, exit));
    else this.#restartTimer.start(delayMs, () => this.#start());
  }
}

const isUnanswered = ({ caller }: Call): boolean => caller !== null;

function diedRepeatedly(index: Index | undefined, { cause }: ChildExit): Error {
  if (index === undefined) return new Error(`it has died ${DEATHS_MAX} times in a row (${cause})`);
  return new StateMachineFailed(
    `the SQL writer has died ${DEATHS_MAX} times at entry ${index} (${cause}). This replica has stopped. Restart it with more ` +
      `memory. If no member can apply the entry, leave it out with \`kontiki recover --omit ${index}\`, or for a ` +
      `service with \`--omit sql:${index}\`.`,
    { reason: 'apply-failed' },
  );
}
