// These hooks connect the state machine of a definition to its plugin (src/definition/replica) and to the lab. They are not public.

import type { StateMachineHooks } from '../node/base/state-machine.ts';
import { definitionMark } from '../node/runtime/plugin.ts';
import type { Index } from '../raft/log/entry.ts';
import type { EvaluationHooks } from './writes/evaluation.ts';

/** The key of the `DefinedHooks` among a state machine's hooks, and of the internals of a definition. */
export const definedKey: typeof definitionMark = definitionMark;

/** `ManifestHooks` describes the manifests. */
export interface DefinedHooks {
  /** Called before a node with these options opens. @throws InvalidOptions if they do not suit the state machine. */
  checkNodeOptions(options: { readonly stateMachine: object }): void;
  /** Only a node of 0.11.0 or earlier calls this. @throws InvalidOptions */
  checkOptions(): never;
  manifestOf(version: number): string;
  /** See `ManifestHooks.accept`. */
  prepare(version: number, manifest: string | undefined, index: Index): () => void;
  /**
   * Called for each pending timer of a snapshot. @throws StateMachineFailed if this code lacks its handler.
   */
  readonly checkTimer: (name: string) => void;
  attach(waits: Waits): void;
  /** Returns what a leader logs for an encoded call while the cluster replays commands. That is usually the call itself. */
  readonly loggedCall: (call: Uint8Array) => Uint8Array;
  /** @param mayRunPrevious - Whether a member of the previous release may be running. Each boot replaces it. */
  watchReleases(mayRunPrevious: () => boolean): void;
  /** Called before each run of a query, with the same object. Returns a promise, which never rejects, if that must wait. */
  prepareQuery(call: unknown): Promise<void> | undefined;
  /** Describes slips in this code, and where it disagrees with the applied state. A text stays the same while its cause lasts. */
  warnings(): string[];
  /** Estimates the memory of the rows and the idempotency records. */
  memoryBytes(): number;
  /** Divides `memoryBytes` for an operator. It always has the records and the timers. */
  memoryParts(): MemoryPart[];
  readonly evaluation: EvaluationHooks | undefined;
  /** Counts the rows that handlers have read from the applied tables. */
  rowsRead(): number;
  /** Returns undefined unless the call is that of a query of the definition. */
  nameOfQuery(call: unknown): string | undefined;
  /**
   * Calls `query`, which must be synchronous, and records what it reads. `onStale` is called once, during the first write that
   * can change its result, so it must only take note.
   */
  track(query: () => void, onStale: () => void): TrackedReads;
}

export interface TrackedReads {
  /** An estimate of the memory that the record takes. */
  readonly memoryBytes: number;
  release(): void;
}

/** A table with its indexes, all idempotency records, or the timers with a date. */
export type MemoryPart = { readonly bytes: number } & (
  | { readonly kind: 'table'; readonly name: string }
  | { readonly kind: 'records' | 'timers' }
);

/** The ways in which a definition's restores and migrations let the event loop run. */
export interface Waits {
  /** Called after each step. Returns a promise once the slice is over. */
  pause(): Promise<void> | undefined;
  /** Resolves after the delay, or as soon as the signal is aborted. */
  sleep(delayMs: number, signal: AbortSignal): Promise<void>;
}

export function definedHooksOf(hooks: StateMachineHooks | undefined): DefinedHooks | undefined {
  return Reflect.get(hooks ?? {}, definedKey);
}

export function isDefinition(value: unknown): boolean {
  return definedKey in Object(value);
}
