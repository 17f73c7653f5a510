import { asRefusal } from '../../../../src/common/apply-outcome.ts';
import { definedHooksOf } from '../../../../src/definition/replica/plugin/internals.ts';
import { internalHooks } from '../../../../src/definition/replica/plugin/plugin.ts';
import type { Persistence } from '../../../../src/node/base/persistence.ts';
import {
  hooks,
  type Migration,
  type StampHooks,
  type StateMachine,
  type StateMachineHooks,
} from '../../../../src/node/base/state-machine.ts';
import { takesQueryContext } from '../../../../src/node/reads/query-context.ts';
import { isPromiseLike } from '../../../../src/platform/promise-like.ts';
import type { Index, Position } from '../../../../src/raft/log/entry.ts';
import type { Stamp } from '../../../../src/storage/library-format.ts';
import { everyHook, withRulesOf, wrappingHooks } from '../../../worlds/world/simulated/every-hook.ts';
import { type Environment, withEnvironment } from '../../sandbox/environment.ts';
import { copyQuery, printBriefly } from '../../search/print.ts';
import type { CreatedMachine } from '../instance/created-machine.ts';
import type { Code } from '../instance/subject.ts';
import type { UntypedStateMachine } from '../instance/untyped-machine.ts';
import { type LeaderSurroundings, leaderHooks } from '../writes/leader-hooks.ts';
import type { HandlerStep } from './handler-dates.ts';
import { readAhead } from './real-calls.ts';
import { type SentCommand, sentCommandRules } from './sent-command.ts';

/** The parts of the cluster run that a replica's state machine needs. */
export interface Surroundings {
  readonly environment: Environment;
  /** Null unless the state machine is a definition with `replicate: 'writes'`. */
  readonly leader: LeaderSurroundings | null;
  /** Makes a call in which a definition's schemas may begin. */
  readonly withSchemas: <T>(call: () => T) => T;
  /** Returns the outcome of a call as the replica receives it. */
  readonly deliver: <T>(name: () => string, outcome: T, mayWait?: boolean) => T;
  /** Makes a query of a state machine in memory, which may yield or wait. */
  readonly ask: (query: unknown, call: () => unknown) => unknown;
  readonly onThrown: (sent: SentCommand, error: unknown) => void;
  /** Returns the `meta` for a step, in which a definition's stamp reports its reads. */
  readonly watchStamp: <Meta extends { readonly index: Index; readonly stamp?: Stamp }>(
    step: HandlerStep,
    meta: Meta,
  ) => Meta;
  /** Called before a timer fires on this replica. */
  readonly onTimer: (index: Index, name: string) => void;
  readonly onTrialFailed: (migration: Migration, error: unknown) => void;
  /** `isExecuted` says whether the entry at that position has passed a command to `apply`. */
  readonly onStoring: (position: Position, isExecuted: boolean) => void;
  readonly onResumed: () => void;
  readonly onSynced: () => void;
}

/** The user's state machine during one process of a replica. */
export class ReplicaMachine {
  readonly created: CreatedMachine;
  readonly machine: UntypedStateMachine;
  readonly code: Code;
  isAlive = true;
  readonly #around: Surroundings;
  /** The snapshots that are being read. They may hold files open. */
  readonly #snapshots = new Set<Iterator<Uint8Array> | AsyncIterator<Uint8Array>>();
  #executedIndex: Index = 0;

  constructor(created: CreatedMachine, code: Code, around: Surroundings) {
    this.created = created;
    this.machine = created.machine;
    this.code = code;
    this.#around = around;
  }

  /** Returns the state machine that the node gets. */
  wrap(): StateMachine<SentCommand, unknown, unknown, unknown> {
    const { machine } = this;
    const { environment, deliver, ask, leader } = this.#around;
    const { snapshot, restore, [hooks]: given } = machine;
    const { isPersistent } = this.created;
    const querySignal = takesQueryContext(machine);
    return {
      apply: ({ operation, command }, meta) => {
        this.#executedIndex = meta.index;
        return this.#call(
          () => `apply(${printBriefly(command)})`,
          () =>
            reportingErrors(
              () => machine.apply(command, this.#around.watchStamp({ operation }, meta)),
              // Any error but a refusal stops the replica.
              (error) => {
                if (asRefusal(error) === null) this.#around.onThrown({ operation, command }, error);
              },
            ),
        );
      },
      query: (query, ...context: []) => {
        const call = (): unknown => machine.query(copyQuery(query), ...context);
        if (!isPersistent) return ask(query, call);
        return deliver(
          () => `query(${printBriefly(query)})`,
          withEnvironment(environment, call),
          querySignal,
        );
      },
      ...(snapshot && {
        snapshot: () => {
          const chunks = withEnvironment(environment, () => snapshot.call(machine));
          return isPersistent ? this.#wrapChunks(chunks) : chunks;
        },
      }),
      ...(restore && {
        restore: async (chunks, ...meta) => {
          if (!isPersistent)
            return void (await withEnvironment(environment, () => restore.call(machine, chunks, ...meta)));
          const content = await readAhead(chunks);
          await this.#call(
            () => 'restore()',
            () => restore.call(machine, content, ...meta),
          );
        },
      }),
      ...(given !== undefined && {
        [hooks]: withRulesOf(
          given,
          withoutNodeServices(
            this.#wrapHooks(leader === null ? given : leaderHooks(given, leader)),
            this.#around,
          ),
          sentCommandRules,
        ),
      }),
    };
  }

  /** Abandons the snapshots in progress. */
  async endSnapshots(): Promise<void> {
    await Promise.allSettled([...this.#snapshots].map(async (iterator) => iterator.return?.()));
  }

  /** The code of a killed process may still be running its last promise callbacks, but must not reach the files. */
  #call<T>(name: () => string, call: () => T): T {
    if (!this.isAlive && this.created.isPersistent) return new Promise(() => {}) as T;
    return this.#around.deliver(name, withEnvironment(this.#around.environment, call));
  }

  #wrapHooks(given: StateMachineHooks): StateMachineHooks {
    const { migrate, tryMigrate, digest, timers, clusterChanged, stamps, longQueries, persistence } = given;
    const run = <T>(name: string, call: () => T): T => this.#call(() => name, call);
    return wrappingHooks(given, {
      versions: given.versions,
      startsAtHighestVersion: given.startsAtHighestVersion,
      digestIsConcurrent: given.digestIsConcurrent,
      events: given.events,
      timedSince: given.timedSince,
      querySignal: given.querySignal,
      longQueries: typeof longQueries === 'function' ? longQueries.bind(given) : longQueries,
      environment: given.environment?.bind(given),
      migrate:
        migrate &&
        ((migration) =>
          run('migrate()', () =>
            migrate.call(given, this.#around.watchStamp({ activation: migration.to }, migration)),
          )),
      tryMigrate:
        tryMigrate &&
        ((migration) =>
          run('tryMigrate()', () =>
            reportingErrors(
              () => tryMigrate.call(given, migration),
              (error) => {
                if (this.isAlive) this.#around.onTrialFailed(migration, error);
              },
            ),
          )),
      timers: timers && {
        fire: (timer, meta) => {
          this.#around.onTimer(meta.index, timer.name);
          return run('timers.fire()', () =>
            timers.fire(timer, this.#around.watchStamp({ timer: timer.name }, meta)),
          );
        },
      },
      clusterChanged:
        clusterChanged && ((meta) => run('clusterChanged()', () => clusterChanged.call(given, meta))),
      digest: digest && (() => run('digest()', () => digest.call(given))),
      stamps: stamps && this.#wrapStamps(stamps),
      persistence: persistence && this.#wrapPersistence(persistence),
    });
  }

  #wrapStamps(given: StampHooks): Required<StampHooks> {
    return {
      // A persistent state machine may decide its mode while it opens.
      get mode() {
        return given.mode;
      },
      activated: (activation) =>
        this.#call(
          () => 'stamps.activated()',
          () => given.activated?.(activation),
        ),
    };
  }

  #wrapPersistence(given: Persistence): Persistence {
    const run = <T>(name: string, call: () => T): T => this.#call(() => `persistence.${name}()`, call);
    const { quarantine, stage } = given;
    return everyHook<Persistence>({
      commitEveryEntry: given.commitEveryEntry === true,
      open: () =>
        run('open', async () => {
          const stored = await given.open();
          if (stored === null) return null;
          const records: (readonly [string, Uint8Array])[] = [];
          for await (const [key, bytes] of stored.records) records.push([key, Buffer.from(bytes)]);
          this.#around.onResumed();
          return { position: stored.position, records };
        }),
      commit: (commit) =>
        run('commit', () => {
          this.#around.onStoring(commit.position, commit.position.index === this.#executedIndex);
          return given.commit(commit);
        }),
      stage: stage && ((commit) => run('stage', () => stage.call(given, commit))),
      sync: () =>
        run('sync', async () => {
          await given.sync();
          if (this.isAlive) this.#around.onSynced();
        }),
      discard: () => run('discard', () => given.discard()),
      quarantine: quarantine && (() => run('quarantine', () => quarantine.call(given))),
      // The list serves only the status, and its real I/O would not repeat with the seed.
      quarantined: undefined,
      close: () => run('close', () => this.created.close()),
    });
  }

  #wrapChunks(chunks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
    const iterator =
      Symbol.asyncIterator in chunks ? chunks[Symbol.asyncIterator]() : chunks[Symbol.iterator]();
    this.#snapshots.add(iterator);
    const step = (call: () => IteratorResult<Uint8Array> | Promise<IteratorResult<Uint8Array>>) =>
      this.#call(
        () => 'snapshot()',
        async () => {
          const result = await call();
          if (result.done === true) this.#snapshots.delete(iterator);
          return result;
        },
      );
    return {
      [Symbol.asyncIterator]: () => ({
        next: () => step(() => iterator.next()),
        return: () => step(() => iterator.return?.() ?? { done: true, value: undefined }),
      }),
    };
  }
}

/**
 * Keeps the node from pausing a definition's migration between slices, which would look like a wait of the user's code. Only
 * its schemas may wait. The node also prints no warnings of the definition, because the test reports them once.
 */
function withoutNodeServices(
  given: StateMachineHooks,
  { environment, withSchemas }: Surroundings,
): StateMachineHooks {
  const defined = definedHooksOf(given);
  return {
    ...given,
    ...(defined &&
      internalHooks({
        ...defined,
        attach(waits) {
          defined.inputs.waits = waits;
        },
        prepareQuery: (call) =>
          withEnvironment(environment, () => withSchemas(() => defined.prepareQuery(call))),
        warnings: () => [],
      })),
  };
}

/** Shows `report` what `call` throws, or what its promise rejects with. */
function reportingErrors<T>(call: () => T, report: (error: unknown) => void): T {
  const onError = (error: unknown): never => {
    report(error);
    throw error;
  };
  try {
    const outcome = call();
    return isPromiseLike(outcome) ? (Promise.resolve(outcome).catch(onError) as T) : outcome;
  } catch (error) {
    return onError(error);
  }
}
