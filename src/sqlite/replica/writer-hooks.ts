// The contract between `DatabasePlugin` and the writer, which runs the commands in a process that can be killed.

import type { WeightLimit } from '../../common/requests/weight-limit.ts';
import type { Emit } from '../../node/base/events.ts';
import type { ApplyMeta } from '../../node/base/state-machine.ts';
import type { CommandProcess } from '../../node/runtime/plugin.ts';
import type { RoomSource, SpaceHooks } from './disk-usage.ts';

/** The `code` of an error that says only that the writer has ended during the work, which can therefore be repeated. */
export const WRITER_RESTARTED = 'WRITER_RESTARTED';

export interface WriterHooks extends CommandProcess {
  /** Called before the state machine opens. */
  attach(host: WriterHost): void;
  /** Whether a command of this encoded size is harmless on every state with the schema that the last trial has left. */
  needsNoTrial(command: unknown, bytes: number): boolean;
  /** Runs the commands in order on the applied state, under limits, and undoes them. Never rejects. */
  try(candidates: readonly Candidate[]): Promise<TrialVerdict>;
  /** Whether a trial may have put this command in the place of another. */
  isSubstitute(command: unknown): boolean;
  readonly space: SpaceHooks;
  /** The names of the functions that commands can call on this member. They are known once the state machine is open. */
  readonly functions: {
    readonly all: readonly string[];
    /** The user's functions and the date rules that this member has not confirmed. See `SharedFunctions`. */
    readonly unconfirmed: readonly string[];
    /** Confirms the functions that no member lacks, and withdraws the confirmation of the date rules that one lacks. */
    review(isLacking: (name: string) => boolean): void;
  };
}

export interface WriterHost extends RoomSource {
  readonly emit: Emit;
  readonly requestTimeoutMs: number;
  readonly weights: Pick<WeightLimit, 'maxOf'>;
  /** See `PluginNode.replica.lost`. */
  hasLostDirectory(): boolean;
  /** Makes a leader tell its followers at once what is committed, because a caller on one of them may be waiting. */
  announceCommit(): void;
  /** During `apply`, yields the commands that probably follow at once. A session may yet find one to be a duplicate. */
  upcoming(): Iterable<PlacedCommand>;
  /**
   * Maps each function that a command must not call to a member that has not reported it.
   *
   * @param among - Limits the search to these names.
   */
  lackingFunctions(among?: readonly string[]): ReadonlyMap<string, string>;
  /** Whether a command waits for its trial, or an entry of the log has not been applied. */
  hasUnappliedCommands(): boolean;
  /** Reads the clock from which a leader's stamps take their time. */
  wallTime(): number;
}

/** A command with the `meta` that it is expected to get. */
export interface PlacedCommand {
  readonly command: unknown;
  readonly bytes: number;
  readonly meta: ApplyMeta;
}

export interface Candidate extends PlacedCommand {
  /** How long the caller waits. It is unknown for a forwarded command. */
  readonly timeoutMs: number | undefined;
  /** How long the command has waited on this replica. */
  readonly waitedMs: number;
}

export interface TrialVerdict {
  /** How many of the first candidates may be appended. The others need another trial. */
  readonly passed: number;
  /** The commands that take the place of the candidates at these positions. */
  readonly substitutes: ReadonlyMap<number, unknown>;
  /** If the commands have drawn no random values, the trial also holds for other indexes. */
  readonly usesSeed: boolean;
}
