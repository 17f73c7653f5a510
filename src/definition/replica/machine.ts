import { InvalidOptions } from '../../common/errors.ts';
import { withRemedy } from '../../node/base/remedy.ts';
import {
  type ApplyMeta,
  hooks,
  type Migration,
  type RestoreMeta,
  type StateMachine,
  type StateMachineHooks,
  type TimedMeta,
} from '../../node/base/state-machine.ts';
import { whileUnwrapped } from '../../node/runtime/plugin.ts';
import type { Index } from '../../raft/log/entry.ts';
import type { DefinedCall, Outcome } from '../base/envelope.ts';
import { type Plan, whyNoReplay } from '../declaration/plan.ts';
import { isEntryOf, WRITES_MANIFEST } from '../protocol/writes-entry.ts';
import type { Database } from '../tables/database.ts';
import { digestOf, restore, snapshotOf } from '../tables/snapshot.ts';
import { CELL, type Store } from '../tables/store.ts';
import { readRows } from './admin/read-rows.ts';
import { commandsIn, manifestOf } from './commands/manifest.ts';
import { ReplayedCommands } from './commands/replayed-commands.ts';
import { CallCounts, type CallOutcome, outcomeOfAnswer, outcomeOfError } from './handlers/call-counts.ts';
import { Handlers } from './handlers/handlers.ts';
import type { DefinedHooks, definedKey } from './plugin/internals.ts';
import { internalHooks } from './plugin/plugin.ts';
import { TableDraft } from './writes/draft.ts';
import type { EvaluationHooks } from './writes/evaluation.ts';
import { LoggedWrites } from './writes/logged-writes.ts';
import { splitEntry } from './writes/split-entry.ts';
import { changeoverWarnings, tableWarnings } from './writes/warnings.ts';

type Mode = ReplayedCommands | LoggedWrites;
/** Only the manifest of `LoggedWrites` is stored with an index. See `EvaluationHooks.changeoverIndex`. */
type ManifestRow = readonly [manifest: string, changeoverIndex?: Index];

const CODECS = ['codec', 'resultCodec', 'queryCodec', 'answerCodec'];
const FOREIGN_LOG = 'the log was not written for a state machine from defineStateMachine';

/**
 * The state machine of a definition. The manifest of the latest activation selects its mode, so the log decides how an
 * entry is applied. The option `replicate` only decides which manifests this code accepts, and which one the next activation gets.
 */
export class DefinedMachine implements StateMachine<DefinedCall, unknown, DefinedCall, unknown> {
  readonly [hooks]: StateMachineHooks & { readonly [definedKey]: DefinedHooks };
  readonly #plan: Plan;
  readonly #handlers: Handlers;
  readonly #database: Database;
  readonly #counts: CallCounts;
  readonly #manifest: Store;
  /** Null if this code has `replicate: 'commands'`. */
  readonly #writes: LoggedWrites | null;
  /** Null before the first activation. */
  #mode: Mode | null = null;
  /** The mode of the activation that is being applied. */
  #nextMode: Mode | null = null;
  #changeoverIndex: Index = 0;
  /** The version of the state, for queries. */
  #version: number;
  /** Whether the node has this very object as its state machine, and not a wrapper. */
  #isBare = false;

  constructor(plan: Plan) {
    const handlers = new Handlers(plan);
    const { database } = handlers;
    const writes = plan.replicate === 'writes' ? new LoggedWrites(handlers) : null;
    this.#plan = plan;
    this.#version = plan.versions.min;
    this.#handlers = handlers;
    this.#database = database;
    this.#counts = new CallCounts(plan);
    this.#writes = writes;
    this.#manifest = database.add('#manifest', CELL);
    const replaysCommands = (): boolean => writes === null || this.#replayed !== null;
    handlers.inputs.trustsOutputs = replaysCommands;
    this[hooks] = {
      versions: plan.versions,
      startsAtHighestVersion: true,
      stamps: { mode: 'required' },
      events: plan.events,
      timers: { fire: ({ name }, meta) => this.#replayed?.fire(name, meta) },
      digest: () => digestOf(database),
      migrate: (migration) => this.#migrate(migration),
      tryMigrate: (migration) => this.#migrate({ ...migration, isTrial: true }),
      ...internalHooks<DefinedHooks>({
        plan,
        database,
        idempotent: handlers.idempotent,
        checkOptions: (options) => this.#checkOptions(options),
        isOwnMachine: whileUnwrapped(this),
        manifestOf: (version) => (writes === null ? manifestOf(plan, version) : WRITES_MANIFEST),
        prepare: (version, manifest, index) => this.#prepare(version, manifest, index),
        checkTimer: (name) => this.#replayed?.checkTimer(name),
        // The parts of a migration use the reserve for a second copy.
        memoryBytes: () => database.memoryBytes() - (writes?.migrations.partsBytes ?? 0),
        warnings: () => [...this.#stateWarnings(), ...handlers.slips],
        stateWarnings: () => this.#stateWarnings(),
        slips: handlers.slips,
        counts: this.#counts,
        metrics: () => this.#counts.metrics(),
        replaysCommands,
        evaluation: writes === null ? undefined : this.#evaluationHooks(writes),
        track: (query, onStale) => database.track(query, onStale),
        attach(waits) {
          database.waits = waits;
          handlers.inputs.waits = waits;
        },
        setLeader(leader) {
          handlers.leader = leader;
        },
        queues: handlers.holders.queues,
        tables: handlers,
        inputs: handlers.inputs,
        prepareQuery: (call) => handlers.prepareQuery(call),
        runOf: (call) => handlers.runOf(call),
      }),
    };
  }

  apply(command: DefinedCall, meta: ApplyMeta): unknown {
    // A refusal here would drop the state of a hand-written state machine, one command at a time.
    if (this.#mode === null)
      throw withRemedy(
        new Error(FOREIGN_LOG),
        'This replica has stopped. Restart it with the code that wrote the log.',
      );
    if (this.#mode instanceof ReplayedCommands) return this.#replay(this.#mode, command, meta as TimedMeta);
    this.#counts.onWritesApplied(meta);
    return this.#mode.apply(command, meta as TimedMeta);
  }

  #replay(mode: ReplayedCommands, command: DefinedCall, meta: TimedMeta): unknown {
    let outcome: CallOutcome = 'ok';
    try {
      return mode.apply(command, meta);
    } catch (error) {
      outcome = outcomeOfError(error);
      throw error;
    } finally {
      this.#counts.onReplayed(meta, command, this.#handlers.idempotent.takeRepeated() ? 'repeated' : outcome);
    }
  }

  query(query: DefinedCall): Outcome {
    let answer: Outcome | undefined;
    try {
      answer = this.#handlers.query(query, this.#version);
      return answer;
    } finally {
      this.#counts.onQuery(query, answer === undefined ? 'failed' : outcomeOfAnswer(answer));
    }
  }

  snapshot(): Iterable<Uint8Array> {
    return snapshotOf(this.#database);
  }

  async restore(chunks: AsyncIterable<Uint8Array>, meta?: RestoreMeta): Promise<void> {
    this.#database.allReaders.onReplaced();
    await restore(this.#database, chunks);
    const [manifest, changeoverIndex = 0] = (this.#manifest.get(0) ?? []) as Partial<ManifestRow>;
    this.#version = meta?.version ?? 1;
    this.#mode = manifest === undefined ? null : this.#modeOf(manifest, this.#version);
    this.#changeoverIndex = changeoverIndex;
  }

  get #replayed(): ReplayedCommands | null {
    return this.#mode instanceof ReplayedCommands ? this.#mode : null;
  }

  /** Whether other code gets the arguments and the result of `apply`, as a wrapper or a spy does. */
  get #isObserved(): boolean {
    return !this.#isBare || this.apply !== ownApply;
  }

  #evaluationHooks(writes: LoggedWrites): EvaluationHooks {
    return {
      writesSince: this.#plan.writesSince,
      isActive: () => this.#mode === writes,
      changeoverIndex: () => this.#changeoverIndex,
      draft: (context) => new TableDraft(this.#handlers, context),
      dates: writes.dates,
      isEntryOf,
      split: (entry) => (this.#mode === writes && !this.#isObserved ? splitEntry(entry) : null),
      takeMigration: () => writes.migrations.takeRecords(),
      migrationProgress: () => writes.migrations.progress,
      triedRows: () => writes.migrations.triedRows,
      storePart: (part) => writes.migrations.store(part),
      hasParts: () => this.#mode === writes && writes.migrations.partsBytes > 0,
      areCursorsBehind: () => this.#mode === writes && this.#database.cursors.isBehind,
      limitMigrations(bytesMax) {
        writes.migrations.bytesMax = bytesMax;
      },
      watchDelays(hasDelay) {
        writes.migrations.hasDelay = hasDelay;
      },
      failingTimers: () => writes.retries.status(),
      inspect: (call) => readRows(this.#handlers, call),
    };
  }

  #stateWarnings(): string[] {
    const awaitsChangeover = this.#writes !== null && this.#replayed !== null;
    return [
      ...(awaitsChangeover ? changeoverWarnings(this.#plan, this.#version) : []),
      ...tableWarnings(this.#handlers),
    ];
  }

  #checkOptions(options: { readonly stateMachine: object }): void {
    // The lab wraps this state machine, and its codec wraps the default one.
    const codecs = options.stateMachine === this ? CODECS.filter((name) => Reflect.get(options, name)) : [];
    const problems = codecs.map((name) => `${name}: a definition has a fixed encoding; leave this unset`);
    if (problems.length > 0) throw new InvalidOptions(problems);
    this.#isBare = options.stateMachine === this;
  }

  /** @throws Error if this code cannot run under the manifest. */
  #modeOf(manifest: string, version: number): Mode {
    if (manifest === WRITES_MANIFEST) {
      if (this.#writes !== null) return this.#writes;
      throw new Error(
        "the cluster has activated `replicate: 'writes'`, which cannot be undone, but this definition has `replicate: 'commands'`",
      );
    }
    const why = whyNoReplay(this.#plan, version);
    if (why !== null) throw new Error(why);
    return new ReplayedCommands(this.#handlers, commandsIn(manifest, version, this.#plan));
  }

  #prepare(version: number, manifest: string | undefined, index: Index): () => void {
    const { min } = this.#plan.versions;
    if (manifest === undefined) throw new Error(FOREIGN_LOG);
    if (version < min) throw new Error(`it activates version ${version}, but \`minVersion\` is ${min}`);
    const mode = this.#modeOf(manifest, version);
    const logsWrites = mode === this.#writes;
    this.#nextMode = mode;
    this.#database.shared.trustsLog = logsWrites;
    return () => {
      if (logsWrites && this.#replayed !== null) this.#changeoverIndex = index;
      const row: ManifestRow = logsWrites ? [manifest, this.#changeoverIndex] : [manifest];
      this.#manifest.put(row, null);
      this.#mode = mode;
      this.#version = version;
      this.#database.allReaders.onReplaced();
    };
  }

  /**
   * A new cluster runs no migration. Code that has dropped the older versions replays its first activation
   * too, and could not repeat their migrations.
   */
  async #migrate(migration: Migration): Promise<void> {
    if (this.#mode === null) return;
    const mode = migration.isTrial === true ? this.#writes : this.#nextMode;
    await (mode ?? this.#mode).migrate(migration);
  }
}

const ownApply = DefinedMachine.prototype.apply;
