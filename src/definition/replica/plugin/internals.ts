// These hooks connect the state machine of a definition to its plugin and to the lab. They are not public.

import type { PluginMetrics } from '../../../metrics/plugin-metrics.ts';
import type { StateMachineHooks } from '../../../node/base/state-machine.ts';
import { definitionMark } from '../../../node/runtime/plugin.ts';
import type { Index } from '../../../raft/log/entry.ts';
import type { Slips } from '../../base/slips.ts';
import type { Plan } from '../../declaration/plan.ts';
import type { Database } from '../../tables/database.ts';
import type { ReadSet } from '../../tables/readers.ts';
import type { Waits } from '../../tables/trial-loops.ts';
import type { Tables } from '../admin/visible-tables.ts';
import type { CallCounts } from '../handlers/call-counts.ts';
import type { InputChecks } from '../handlers/input-checks.ts';
import type { Leader, TaskTable } from '../queues/task-table.ts';
import type { EvaluationHooks } from '../writes/evaluation.ts';

/** The key of the `DefinedHooks` among a state machine's hooks, and of the internals of a definition. */
export const definedKey: typeof definitionMark = definitionMark;

/** `ManifestHooks` describes the manifests. */
export interface DefinedHooks {
  readonly plan: Plan;
  readonly database: Database;
  readonly idempotent: { readonly memoryBytes: number };
  /** Called before a node with these options opens. @throws InvalidOptions if they do not suit the state machine. */
  checkOptions(options: { readonly stateMachine: object }): void;
  /** See `NodePlugin.sharesNoState`. */
  readonly isOwnMachine: (stateMachine: object) => boolean;
  manifestOf(version: number): string;
  /** See `ManifestHooks.accept`. */
  prepare(version: number, manifest: string | undefined, index: Index): () => void;
  /** See `TimerHooks.check`. */
  readonly checkTimer: (name: string) => void;
  attach(waits: Waits): void;
  /** Gives the queues the date and the limits of a migration's trial. */
  setLeader(leader: Leader): void;
  readonly queues: ReadonlyMap<string, TaskTable>;
  /** The applied state, as an operator reads it. */
  readonly tables: Tables;
  readonly inputs: InputChecks;
  /** Called before each run of a query, with the same object. Returns a promise, which never rejects, if that must wait. */
  prepareQuery(call: unknown): Promise<void> | undefined;
  /** Returns all that the outcome of a prepared query depends on besides the state, as data. It is null if the call or its input is invalid. */
  runOf(call: unknown): readonly unknown[] | null;
  /** Describes slips in this code, and where it disagrees with the applied state. A text stays the same while its cause lasts. */
  warnings(): string[];
  /** These two make up `warnings`. */
  stateWarnings(): string[];
  readonly slips: Slips;
  readonly counts: CallCounts;
  /** Returns the metrics named `raft_definition_*`. Their labels may hold only names that the code declares. */
  metrics(): Partial<PluginMetrics>;
  /** Estimates the memory of the rows and the idempotency records. */
  memoryBytes(): number;
  /** Whether the log holds calls, or will once this code has activated its first version. */
  replaysCommands(): boolean;
  readonly evaluation: EvaluationHooks | undefined;
  /**
   * Calls `query`, which must be synchronous, and records what it reads. `onStale` is called once, during the first write that
   * can change its result, so it must only take note.
   */
  track(query: () => void, onStale: () => void): Pick<ReadSet, 'memoryBytes' | 'release'>;
}

export function definedHooksOf(hooks: StateMachineHooks | undefined): DefinedHooks | undefined {
  return Reflect.get(hooks ?? {}, definedKey);
}

export function isDefinition(value: unknown): boolean {
  return definedKey in Object(value);
}
