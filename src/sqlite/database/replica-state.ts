import { resolve } from 'node:path';
import { CommandRefused, StateDamaged } from '../../common/errors.ts';
import type { StateCommit, StoredState } from '../../node/base/persistence.ts';
import type { ApplyMeta, RestoreMeta } from '../../node/base/state-machine.ts';
import { nodeDisk } from '../../platform/files/node-disk.ts';
import { type Pin, pinDirectory } from '../../platform/files/pinned-directories.ts';
import { type ChildExit, type Spawn, spawnInThread } from '../../platform/processes.ts';
import { nodeClock } from '../../platform/system/node-clock.ts';
import { spawnProcess } from '../../platform/system/node-processes.ts';
import { Timer } from '../../platform/timer.ts';
import type { Index } from '../../raft/log/entry.ts';
import type { QuarantinedCopy } from '../../storage/local-files.ts';
import { restoredState, type SqlitePlatform } from '../adapter/state-machine.ts';
import type { Connect } from '../base/driver.ts';
import { StateDirectory } from '../files/state-directory.ts';
import { stepsOf } from '../migrations/steps/folder.ts';
import type { WriterHost } from '../replica/writer-hooks.ts';
import { commandFormatOf } from './commands/command-format.ts';
import { decide, decodeCommand, keepsLock, type Work } from './commands/commands.ts';
import { queryLimits, type SqlDatabaseOptions, writeLimits } from './commands/options.ts';
import { WriteLock } from './commands/write-lock.ts';
import { DatabaseWatch } from './database-watch.ts';
import { DEFAULT_DRIVER, loadDriver } from './driver-module.ts';
import type { AddressOf } from './protocol/direct-address.ts';
import type { CommandFormat, Failure, Ticket } from './protocol/protocol.ts';
import { refusalAfter } from './protocol/refusals.ts';
import { QueryPool } from './queries/query-pool.ts';
import { NoRoom } from './space/no-room.ts';
import type { SpaceSettings, WriterUsage } from './space/own-space.ts';
import { SpaceWait } from './space/space-wait.ts';
import { type WriteLimits, withRoom } from './space/trial-space.ts';
import { WalSpace } from './space/wal-space.ts';
import { ConfirmedFunctions } from './writer/confirmed-functions.ts';
import { DirectPermits } from './writer/direct-permits.ts';
import { EntryStream } from './writer/entry-stream.ts';
import { serveWriter } from './writer/serve-writer.ts';
import { predictWork } from './writer/upcoming-work.ts';
import { WriteTrials } from './writer/write-trials.ts';
import { type TrialSettings, Writer, type WriterStatus } from './writer/writer.ts';
import { type Method, type ParametersOf, WriterDied, WriterLink } from './writer/writer-link.ts';

/** The parts that a simulation replaces. */
export interface DatabasePlatform extends SqlitePlatform {
  readonly connect?: Connect;
  readonly spawn?: Spawn;
}

/** A closing node kills a writer that takes longer than this. That loses nothing, but leaves a WAL to recover. */
const CLOSE_GRACE_MS = 1000;
const MIGRATION_ATTEMPTS_MAX = 3;

/**
 * The part of a `sqlDatabase` that lives on the replica's thread: the write lock, and the links to the processes that
 * open the database. The lock is here so that tickets are renewed while the writer is busy.
 */
export class ReplicaState {
  readonly link: WriterLink;
  readonly stream: EntryStream;
  readonly pool: QueryPool;
  readonly trials: WriteTrials;
  readonly permits: DirectPermits;
  readonly space: SpaceWait;
  readonly wal: WalSpace;
  readonly functions: ConfirmedFunctions;
  /** The checks of the queries that wait. They are called after each commit and restore. */
  readonly waits = new Set<() => void>();
  /** The tickets whose callers are waiting on this replica. */
  readonly awaitedTickets = new Set<Ticket>();
  status: WriterStatus;
  lock = new WriteLock();
  /** The transaction whose statement the writer has run last. */
  servedTicket: Ticket | null = null;
  /** The node sets these three. */
  host: WriterHost | null = null;
  stopReplica: ((error: unknown) => void) | null = null;
  migrationTimeoutMs = Number.POSITIVE_INFINITY;
  readonly #options: SqlDatabaseOptions;
  readonly #directory: StateDirectory;
  readonly #closeTimer: Timer;
  readonly #watch: DatabaseWatch;
  #pin: Pin | null = null;
  #snapshots = 0;
  #phase: 'new' | 'damaged' | 'open' | 'closed' = 'new';

  constructor(options: SqlDatabaseOptions, platform: DatabasePlatform) {
    const { driver = DEFAULT_DRIVER, migrations, queryProcessesMax: processesMax = 4 } = options;
    const {
      clock = nodeClock(),
      disk = nodeDisk(),
      spawn = spawnProcess,
      connect = loadDriver(driver),
    } = platform;
    const directory = resolve(options.directory);
    const settings = {
      driver,
      directory,
      steps: migrations ? stepsOf(migrations) : null,
      isAttached: false,
      space: this.#spaceSettings,
    };
    const inThread = spawnInThread((parent) => serveWriter(parent, () => connect, { clock, disk }));
    this.#options = options;
    this.#directory = new StateDirectory(disk, directory);
    this.#closeTimer = new Timer(clock);
    this.#watch = new DatabaseWatch(this.#directory.currentPath, clock, disk.checkIntervalMs, (why) =>
      this.#onFileLost(why),
    );
    // A writer that is never opened describes the state before the opening.
    this.status = new Writer(settings, {
      clock,
      disk,
      connect,
      limited: (_, work) => work(),
      acceptDirect: async () => null,
      stop() {},
      async reportVacuum() {},
    }).status(false);
    this.functions = new ConfirmedFunctions(disk, directory);
    this.pool = new QueryPool({
      driver,
      path: this.#directory.currentPath,
      processesMax,
      limits: queryLimits(options),
      resultWeightMax: () => this.host?.weights.maxOf('query'),
      whyUnopenable: () => this.#watch.findLoss(),
      clock,
      spawn,
    });
    const onPaused = (message: string): void => this.host?.emit('writer-paused', { message });
    this.space = new SpaceWait(disk, directory, clock, onPaused);
    this.wal = new WalSpace({
      disk,
      clock,
      storageSpace: () => this.host?.storageSpace() ?? null,
      review: () => this.stream.commit().then(() => this.measure()),
      onPaused,
    });
    const pauseWatch = (): void => this.#watch.pauseUntil(() => this.link.insist('functions'));
    this.link = new WriterLink({
      clock,
      space: this.space,
      writer: () => ({
        ...settings,
        link: this.#pin?.link,
        isAttached: this.stopReplica !== null,
        space: this.#spaceSettings,
      }),
      spawn: (program, owner) =>
        (this.#hasProcess ? spawn : inThread)(program, {
          ...owner,
          onExit: (exit) => owner.onExit(this.wal.excuse(exit)),
        }),
      onClosing: pauseWatch,
      onDied: (cause) => {
        this.stream.onWriterDied();
        pauseWatch();
        this.host?.emit('writer-restarted', { cause });
      },
      onFailed: (error) => this.stopReplica?.(error),
      onVacuum: (event) => this.host?.emit('writer-vacuum', event),
    });
    this.stream = new EntryStream(this.link, clock, {
      wal: this.wal,
      upcoming: (countMax) => predictWork(this.host?.upcoming() ?? [], this.lock, this.format, countMax),
      isServingTransaction: () => this.lock.stampOf(this.servedTicket) !== undefined,
      onSchemaChanged: () => this.trials.small.clear(),
      onCheckpointBlocked: () => this.#forceCheckpoint(),
    });
    this.trials = new WriteTrials(this, clock);
    this.permits = new DirectPermits(this.link, (exit, limits) => this.onStepStopped(exit, limits));
  }

  get format(): CommandFormat {
    return commandFormatOf(this.status.view.plan.commandFormat);
  }

  /**
   * Only a command removes an expired ticket, so in an idle database that of a dead process keeps the lock. Its lease
   * shows that, unless a renewal may be among the commands that wait, as it is behind a long statement.
   */
  get hasOpenTransaction(): boolean {
    const { lock, host } = this;
    if (!lock.isHeldByTransaction || host === null) return false;
    return host.hasUnappliedCommands() || lock.hasLeaseAt(host.wallTime());
  }

  limitsFor(timeoutMs: number | undefined): WriteLimits {
    const limits = writeLimits(
      this.#options,
      timeoutMs ?? this.host?.requestTimeoutMs ?? Number.POSITIVE_INFINITY,
    );
    // Every member decodes the result of a write.
    const resultWeightMax = this.host?.weights.maxOf('command');
    return withRoom({ ...limits, resultWeightMax }, this.host?.room());
  }

  async open(): Promise<StoredState | null> {
    if (this.#phase !== 'new') throw new Error('the SQLite state machine is closed: create a new one');
    this.#phase = 'damaged';
    this.#pin = pinDirectory(this.#directory.path);
    const found = await this.link
      .open()
      .catch((error: unknown) => (error instanceof StateDamaged ? error : Promise.reject(error)));
    await this.functions.open(await this.link.insist('functions'), found !== null);
    if (found instanceof StateDamaged) {
      this.status = await this.link.insist('status', false);
      throw found;
    }
    await this.#resumeAt(found?.position.index ?? 0);
    return found;
  }

  apply(value: unknown, meta: ApplyMeta): unknown {
    const command = decodeCommand(value, this.format);
    if (command === null) throw new CommandRefused('the command is not one of sqlDatabase: use a SqlClient');
    const holder = this.lock.firstTicket;
    const decision = decide(command, meta, this.lock, this.format);
    if (holder !== undefined && holder !== this.lock.firstTicket) this.#onHandedOver();
    if (command.kind === 'refuse') throw new CommandRefused(command.failure.message, command.failure);
    if ('result' in decision) return decision.result;
    return keepsLock(decision.sql) ? this.#runKeptCommit(decision) : this.stream.run(decision);
  }

  /** Without a node, the error of a later commit could reach no caller. */
  commit(commit: StateCommit): Promise<void> | undefined {
    this.stream.endEntry(commit, this.lock.takeChange());
    for (const check of this.waits) check();
    return this.stopReplica === null ? this.stream.commit() : undefined;
  }

  /** Makes a call of an activation. */
  async migrate<Name extends Method>(method: Name, ...parameters: ParametersOf<Name>): Promise<void> {
    const before = this.status.version;
    await this.stream.migrate(method, ...parameters);
    this.status = await this.link.insist('status', true);
    this.trials.small.clear();
    // A transaction's writes must not replay on a schema that it has not seen.
    if (this.status.version > before) this.lock.clear();
  }

  async tryMigration<Result>(
    trial: (settings: TrialSettings) => Promise<Result>,
    attempt = 1,
  ): Promise<Result> {
    const limits = withRoom(
      { timeMs: this.migrationTimeoutMs, memoryBytes: Number.POSITIVE_INFINITY },
      this.host?.room(),
    );
    this.stream.settleData();
    try {
      return await trial({ limits, lacking: this.host?.lackingFunctions() ?? new Map() });
    } catch (error) {
      if (error instanceof WriterDied && error.exit.exceeded === 'freeBytes')
        throw new NoRoom(refusalAfter(error.exit, 'write', limits).message);
      const isAccident = error instanceof WriterDied && !(error.wasRunning && error.exit.exceeded);
      if (!isAccident || attempt === MIGRATION_ATTEMPTS_MAX) throw error;
      return this.tryMigration(trial, attempt + 1);
    }
  }

  /** Reports a statement of a transaction that has ended the writer by exceeding its limits, and returns its failure. */
  onStepStopped(exit: ChildExit, limits: WriteLimits): Failure {
    const failure = refusalAfter(exit, 'statement', limits);
    this.host?.emit('write-refused', {
      message: `a statement of a transaction was stopped: ${failure.message}`,
    });
    return failure;
  }

  readonly addressOf: AddressOf = async (target) => {
    if (this.#phase !== 'open') return null;
    // The replica reports the failure of its writer by itself.
    return target === 'writer-process' ? this.permits.accept().catch(() => null) : this.pool.acceptDirect();
  };

  /** See `SpaceHooks.measure`. */
  async measure(): Promise<WriterUsage | null> {
    const usage = await this.link.ask('measure', this.#spaceSettings).catch(() => null);
    if (usage !== null) this.wal.onMeasured(usage);
    return usage;
  }

  /** Call it before a snapshot or a digest, which delays a checkpoint or a `VACUUM` that is due for as long as it runs. */
  prepareView(): void {
    this.stream.settle();
    // The commit ends a transaction's speculation. Its error stops the replica.
    this.stream.commit().catch(() => {});
    void this.measure();
  }

  /** A generator would not release the snapshot if it were closed before its first chunk. */
  snapshot(): AsyncIterableIterator<Uint8Array> {
    const id = ++this.#snapshots;
    this.prepareView();
    const progress = { remainingBytes: 0, awaitsVacuum: false };
    this.wal.snapshots.add(progress);
    const begun = this.link.ask('beginSnapshot', id).then((known) => Object.assign(progress, known));
    begun.catch(() => {});
    const end = async (): Promise<IteratorResult<Uint8Array>> => {
      this.wal.snapshots.delete(progress);
      this.link.ask('endSnapshot', id).catch(() => {});
      return { done: true, value: undefined };
    };
    const iterator: AsyncIterableIterator<Uint8Array> = {
      [Symbol.asyncIterator]: () => iterator,
      return: end,
      next: () =>
        begun
          .then(() => this.link.ask('nextChunk', id))
          .then(
            (step) => {
              if (step.done) return end();
              progress.remainingBytes = Math.max(0, progress.remainingBytes - step.value.length);
              return step;
            },
            (error: unknown) => end().then(() => Promise.reject(error)),
          ),
    };
    return iterator;
  }

  /** This thread stages the snapshot, so that a writer that dies does not take the chunks with it. */
  async restore(chunks: AsyncIterable<Uint8Array>, meta: RestoreMeta | undefined): Promise<void> {
    const state = restoredState(meta);
    const space = this.space.forRestore(() => this.#discardOutdated());
    try {
      const walBytes = await this.#directory.stage(chunks, space);
      await this.#replace(state.position.index, () =>
        this.link.call('install', [state, walBytes], { repeatWith: [state] }),
      );
    } finally {
      // After `close`, the directory may belong to another instance. Opening removes the staged files anyway.
      if (this.#phase !== 'closed') await this.#directory.removeStaged();
    }
  }

  empty(how: 'discard' | 'quarantine'): Promise<unknown> {
    return this.#replace(0, () => this.link.insist('empty', how));
  }

  quarantined(): Promise<QuarantinedCopy[]> {
    return this.#directory.quarantined();
  }

  interrupt(): void {
    this.space.close(closed());
    this.wal.close(closed());
    if (this.#hasProcess) this.#closeTimer.start(CLOSE_GRACE_MS, () => void this.link.end(closed()));
  }

  async close(): Promise<void> {
    const hasWriter = this.#phase !== 'new';
    this.#phase = 'closed';
    this.#watch.stop();
    this.stream.close(closed());
    this.space.close(closed());
    this.wal.close(closed());
    await Promise.all([this.pool.stop(), this.functions.saved]);
    if (hasWriter) await this.link.ask('close').catch(() => {});
    this.#closeTimer.stop();
    await this.link.end(closed()).finally(() => this.#pin?.release());
  }

  /** A function cannot be sent to a process, and a test harness that drives the state machine may simulate time. */
  get #hasProcess(): boolean {
    return (
      this.host !== null && ![this.#options.migrations].flat().some((step) => typeof step === 'function')
    );
  }

  get #spaceSettings(): SpaceSettings {
    return {
      room: this.host?.room() ?? null,
      reserveBytes: this.host?.storageSpace()?.enoughBytes ?? 0,
      spareSnapshotBytes: this.host?.spareSnapshotBytes() ?? 0,
    };
  }

  /** Queries make way for it. The pool is stopped while the database is replaced or closed, and then nothing happens. */
  #forceCheckpoint(): void {
    void this.pool.makeWayFor(() => this.stream.commit(true));
  }

  async #runKeptCommit(work: Work): Promise<unknown> {
    try {
      return await this.stream.run(work);
    } catch (error) {
      this.lock.onKeptCommitFailed();
      throw error;
    }
  }

  /** A follower would learn only from the next heartbeat that its caller has the lock, and all writes would wait for that. */
  #onHandedOver(): void {
    this.permits.revoke();
    const next = this.lock.firstTicket;
    if (next === undefined) return;
    // Plain writes get the lock together, and each of them may be waiting on another replica.
    if (!(this.lock.isHeldByTransaction && this.awaitedTickets.has(next))) this.host?.announceCommit();
  }

  /** The log can rebuild the database. If the log is gone too, only the writer's descriptors still reach the data. */
  #onFileLost(why: string): void {
    if (this.host?.hasLostDirectory() === true) return;
    this.#directory.markDamaged(why);
    this.link.fail(new Error(why));
  }

  /**
   * Makes room for a restore. The database may be far larger than the snapshot, for example with the free pages of a
   * rebuild, and then nothing else could ever free that space.
   *
   * **Why this loses nothing.** The storage has synced and verified the snapshot, which replaces the entire state
   * (paper 7). So this is the one exception to the atomic `restore`. After a crash, the replica finds an empty or
   * damaged database, and restores the snapshot again. If the snapshot is damaged by then, it needs that of a peer.
   * No query sees the empty database: the node begins none until a restore has ended, and the pool stays stopped.
   */
  async #discardOutdated(): Promise<void> {
    // Without a journal, an empty database would make the member forget which of its migrations were applied.
    if (this.status.view.plan.commandFormat === 1) return;
    await this.#withdraw();
    await this.link.insist('empty', 'discard');
  }

  /** Ends the use of the database, so that its files may be replaced. */
  async #withdraw(): Promise<void> {
    this.#watch.stop();
    await this.pool.stop();
    this.stream.settle();
    if (this.#phase === 'open') await this.stream.commit();
    this.stream.resumeAt(null);
  }

  async #replace(index: Index, replace: () => Promise<unknown>): Promise<unknown> {
    try {
      await this.#withdraw();
      const result = await replace();
      await this.#resumeAt(index);
      return result;
    } finally {
      if (this.#phase !== 'closed') this.pool.resume();
      for (const check of this.waits) check();
    }
  }

  async #resumeAt(index: Index): Promise<void> {
    this.stream.resumeAt(index);
    this.status = await this.link.insist('status', true);
    this.lock = new WriteLock(this.status.lock);
    this.trials.small.clear();
    if (this.#phase === 'damaged') this.#phase = 'open';
    if (this.#phase === 'open' && this.host !== null) this.#watch.start();
  }
}

const closed = (): Error => new Error('the SQLite database is closed');
