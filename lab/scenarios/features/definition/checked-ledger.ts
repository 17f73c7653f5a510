import { isDeepStrictEqual } from 'node:util';
import type { VersionRange } from '../../../../src/common/status/node-status.ts';
import { type DefinedCall, type Envelope, FORMAT, settle } from '../../../../src/definition/base/envelope.ts';
import { type Options, planOf } from '../../../../src/definition/declaration/plan.ts';
import { EXPIRY_TIMER } from '../../../../src/definition/replica/handlers/idempotency.ts';
import { DefinedMachine } from '../../../../src/definition/replica/machine.ts';
import { type DefinedHooks, definedHooksOf } from '../../../../src/definition/replica/plugin/internals.ts';
import {
  type ApplyMeta,
  hooks,
  type RestoreMeta,
  type StateMachine,
  type StateMachineHooks,
  type TimedMeta,
} from '../../../../src/node/base/state-machine.ts';
import type { Index } from '../../../../src/raft/log/entry.ts';
import type { DefinitionSpec } from '../../../model/scenario/feature-specs.ts';
import type { Checker } from '../../../worlds/checkers/checker.ts';
import {
  type LedgerOptions,
  ledgerOptions,
  NEW_QUERY,
  type Transfer,
  VIEWS,
  type ViewName,
} from './ledger.ts';
import { type DueTime, type ModelState, type Outcome, outcomeOf, PlainModel } from './plain-model.ts';

/** What the replicas of one run share. */
export class LedgerChecker implements Checker {
  readonly name = 'definition';
  readonly property =
    'A defined state machine has the outcomes, tables and timers of a plain model, and its callers get those outcomes (docs/reference/definitions.md).';
  hasExamined = false;
  readonly idempotencyMs: number;
  readonly treeEntriesMax: number | undefined;
  readonly schemaMsMax: number | undefined;
  readonly report: (message: string) => void;
  /** See the constructor of `PlainModel`. */
  readonly retries = new Map<string, number>();
  /** The outcomes that each request has had on any replica, as JSON. */
  readonly #outcomes = new Map<number, Set<string>>();
  readonly #indexes = new Map<number, Index>();

  constructor(
    { idempotencyMs, treeEntriesMax, schemaMsMax }: DefinitionSpec,
    report: (checker: string, message: string) => void,
  ) {
    this.idempotencyMs = idempotencyMs;
    this.treeEntriesMax = treeEntriesMax;
    this.schemaMsMax = schemaMsMax;
    this.report = (message) => report(this.name, message);
  }

  onApplied(request: number, outcome: Outcome): void {
    this.#outcomes.set(
      request,
      (this.#outcomes.get(request) ?? new Set<string>()).add(JSON.stringify(outcome)),
    );
  }

  /** Only a session retries a request without an idempotency key, so it may run at one entry only. */
  onAppliedWithoutKey(request: number, index: Index): void {
    const first = this.#indexes.getOrInsert(request, index);
    if (first !== index) this.report(`request ${request} ran at entry ${first}, and again at entry ${index}`);
  }

  onAnswered(request: number, outcome: Outcome): void {
    this.hasExamined = true;
    const text = JSON.stringify(outcome);
    if (!this.#outcomes.get(request)?.has(text))
      this.report(`the caller of request ${request} got ${text}, which no replica has returned`);
  }
}

/** The content of a `CheckedLedger`'s snapshot, as JSON. */
export interface LedgerSnapshot {
  readonly model: ModelState;
  readonly tables: string;
}

/**
 * The ledger's state machine on one replica, with a `PlainModel` that gets every call too. Snapshots carry the model,
 * so the comparison continues through restores, repairs and restored clusters.
 */
export class CheckedLedger implements StateMachine<DefinedCall, unknown, DefinedCall, unknown> {
  readonly [hooks]: StateMachineHooks;
  /** The input of the latest query. */
  lastInput: unknown;
  /** Whether this replica answers `NEW_QUERY`, with a view. Otherwise the definition refuses it. */
  hasNewQuery = false;
  protected readonly machine: StateMachine<DefinedCall, unknown, DefinedCall, unknown>;
  protected readonly internals: DefinedHooks;
  protected readonly model: PlainModel;
  protected readonly checker: LedgerChecker;

  /** @param code - Replaces the plain ledger of these versions. */
  constructor(
    versions: VersionRange,
    checker: LedgerChecker,
    code?: Record<'machine' | 'model', LedgerOptions>,
  ) {
    const plain = ledgerOptions(versions, checker.idempotencyMs);
    const plan = planOf((code?.machine ?? plain) as unknown as Options);
    this.machine = new DefinedMachine({ ...plan, treeEntriesMax: checker.treeEntriesMax });
    this.model = new PlainModel((code?.model ?? plain) as unknown as Options, checker.retries);
    this.checker = checker;
    const own = this.machine[hooks] as Required<StateMachineHooks>;
    this.internals = definedHooksOf(own) as DefinedHooks;
    this[hooks] = {
      ...own,
      timers: {
        fire: (timer, meta) => {
          const fire = (): unknown => own.timers.fire(timer, meta);
          if (timer.name === EXPIRY_TIMER) fire();
          else
            this.compare(
              `the timer ${timer.name} at entry ${meta.index}`,
              this.model.fire(timer.name, meta),
              fire,
            );
        },
      },
      migrate: async (step) => {
        await own.migrate(step);
        await this.model.migrate(step.to);
        this.onMigrated(step.to);
      },
      tryMigrate: async (steps) => {
        await own.tryMigrate(steps);
        this.compareTables(`the trial of version ${steps.to}`);
      },
    };
  }

  get expectsTimers(): boolean {
    return Object.keys(this.model.state.timers).length > 0;
  }

  latestDueTimes(): [name: string, due: DueTime][] {
    return this.model.latestDueTimes();
  }

  apply(command: DefinedCall, meta: ApplyMeta): unknown {
    const call = command as unknown as Envelope;
    if (call[0] !== FORMAT) return this.applyMalformed(command, meta);
    const [expected, isRepeated] = this.model.apply(call, meta as TimedMeta);
    this.checker.onApplied((call[2] as Transfer).request, expected);
    const what = `${isRepeated ? 'the repeated ' : ''}${call[1]} at entry ${meta.index}`;
    return this.compare(what, expected, () => this.machine.apply(command, meta));
  }

  /** Returns the result that a view must have on the applied state, as JSON. */
  viewOfModel(name: ViewName): string {
    return JSON.stringify(VIEWS[name](this.model.db as never));
  }

  query(query: DefinedCall): unknown {
    const [format, name, input] = query as unknown as Envelope;
    if (name === NEW_QUERY)
      return this.machine.query(this.hasNewQuery ? ([format, 'view', 'count'] as never) : query);
    this.lastInput = input;
    const answer = this.machine.query(query);
    const expected = this.model.query(query as unknown as Envelope);
    this.expect(
      'a query',
      outcomeOf(() => settle(answer as never)),
      expected,
    );
    return answer;
  }

  /** The defined state machine's chunks are read only with those of the result, while later commands are applied. */
  freeze(): () => LedgerSnapshot {
    const [model, chunks] = [
      structuredClone(this.model.state),
      this.machine.snapshot?.() as Iterable<Uint8Array>,
    ];
    return () => ({ model, tables: Buffer.concat([...chunks]).toString('base64') });
  }

  async load({ model, tables }: LedgerSnapshot, meta?: RestoreMeta): Promise<void> {
    await this.machine.restore?.(streamOf(Buffer.from(tables, 'base64')), meta);
    this.model.state = model;
    this.compareTables('a restore');
  }

  snapshot(): AsyncIterable<Uint8Array> {
    const read = this.freeze();
    return (async function* () {
      yield Buffer.from(JSON.stringify(read()));
    })();
  }

  async restore(chunks: AsyncIterable<Uint8Array>, meta?: RestoreMeta): Promise<void> {
    await this.load(JSON.parse((await bytesOf(chunks)).toString()), meta);
  }

  protected applyMalformed(command: DefinedCall, meta: ApplyMeta): unknown {
    const expected = { refusal: 'malformed' };
    this.checker.onApplied(((command as unknown as Envelope)[2] as Transfer).request, expected);
    return this.compare(`the call at entry ${meta.index}`, expected, () => this.machine.apply(command, meta));
  }

  protected onMigrated(version: number): void {
    this.compareTables(`the migration to version ${version}`);
  }

  /** Makes a call, compares its outcome and the tables with the model, and passes the outcome on. */
  protected compare(what: string, expected: Outcome | null, call: () => unknown): unknown {
    return whenSettled(call, (passOn) => {
      this.expect(what, outcomeOf(passOn), expected);
      this.compareTables(what);
    });
  }

  protected compareTables(after: string): void {
    const tables = this.internals.database.tables as PlainModel['db'];
    for (const [name, declared] of this.internals.plan.tables) {
      // See `carelessTables`.
      if (name === 'bookmark') continue;
      const indexes = declared.kind === 'cell' ? [] : Object.keys(declared.indexes);
      const read = (db: PlainModel['db']): unknown =>
        declared.kind === 'cell'
          ? db[name]?.get?.()
          : [undefined, ...indexes].map((index) => db[name]?.list?.({ index }));
      this.expect(`after ${after}, the table ${name}`, read(tables), read(this.model.db));
    }
  }

  protected expect(what: string, found: unknown, expected: unknown): void {
    if (!isDeepStrictEqual(found, expected))
      this.checker.report(
        `${what} gave ${JSON.stringify(found)}, but the model has ${JSON.stringify(expected)}`,
      );
  }
}

/**
 * Makes a call that may return a promise, and passes its outcome on. Before that, `inspect` gets a function that returns
 * the result or throws the error.
 */
export function whenSettled(call: () => unknown, inspect: (passOn: () => unknown) => void): unknown {
  const end = (passOn: () => unknown): unknown => {
    inspect(passOn);
    return passOn();
  };
  const onResult = (result: unknown): unknown => end(() => result);
  const onError = (error: unknown): unknown =>
    end(() => {
      throw error;
    });
  let returned: unknown;
  try {
    returned = call();
  } catch (error) {
    return onError(error);
  }
  return returned instanceof Promise ? returned.then(onResult, onError) : onResult(returned);
}

export async function bytesOf(chunks: AsyncIterable<Uint8Array>): Promise<Buffer> {
  const read: Uint8Array[] = [];
  for await (const chunk of chunks) read.push(Buffer.from(chunk));
  return Buffer.concat(read);
}

export async function* streamOf(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  yield bytes;
}
