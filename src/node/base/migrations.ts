// The part of a `NodePlugin` for a state machine whose versions count migrations. The node agrees on activations and
// carries their content, and the state machine says which steps they consist of. Without it, the command format stays 1.
import type { VersionStatus } from '../../common/status/node-status.ts';
import type { Index } from '../../raft/log/entry.ts';
import type { ContentPart, Stamp } from '../../storage/library-format.ts';

/** From command format 2 on, these methods take the place of `tryMigrate`, `stamps.activated` and `migrate`. */
export interface MigrationHooks {
  /**
   * Called before the state machine opens. Only then may it leave its first steps to the first activation.
   *
   * @param stop - Stops the replica, for a failure that is found outside a command.
   */
  attach(stop: (error: unknown) => void): void;
  /** For a test harness, which does not attach and has no old entries: files are read as in a new cluster. */
  forgetHistory?(): void;
  /** Sets the time after which the following trials are of no use, for a state machine that can interrupt one. */
  limitTrials?(timeMs: number): void;
  /** Whether a transaction is open in the applied state. A migration would end it. */
  hasOpenTransaction?(): boolean;
  /** Returns the same object until something in it changes. */
  view(): MigrationView;
  /** Tries the steps up to `version`, and returns the content that their activation needs. It changes nothing. */
  prepare(version: number, stamp: Stamp): Uint8Array | Promise<Uint8Array>;
  /** Stores a part of that content in the replicated state, because a snapshot can fall between two parts. */
  store(part: ContentPart): void | Promise<void>;
  activate(activation: StepActivation): void | Promise<void>;
}

export interface StepActivation {
  readonly from: number;
  readonly to: number;
  readonly index: Index;
  readonly stamp: Stamp;
  readonly commandFormat: number;
  /** True for the first activation of a new cluster, which no command precedes. */
  readonly isFirst: boolean;
}

/** This member's migrations, compared with its applied state. */
export interface MigrationView {
  /** The plan in the active command format. */
  readonly plan: MigrationPlan;
  /** The plan of an activation that switches to command format 2, if one is possible. */
  readonly next: MigrationPlan | null;
  /** Like `next`, for the latest command format if that is a later one. It differs from format 2 only in its commands. */
  readonly latest: MigrationPlan | null;
  /** Whether `latest` or `next` is taken without an operator's request, provided that all members support it. */
  readonly prefersNext: boolean;
  /** For each command format from 1 on, the highest version that this member can run. */
  readonly accepted: readonly number[];
  /** Like `accepted`, for the versions to whose activation this member agrees. */
  readonly offered: readonly number[];
  /** The fingerprints of all of this member's steps. They are fixed once the state machine has opened. */
  readonly fingerprints: readonly string[];
  /** Entries up to this index ran the members' own files. A snapshot must replace them, or 0 if none has to. */
  readonly snapshotIndex: Index;
  readonly status: NonNullable<VersionStatus['migrations']>;
}

export interface MigrationPlan {
  readonly commandFormat: number;
  /** The number of steps that have run. Version `applied + n` runs the first n pending ones. */
  readonly applied: number;
  /** The fewest steps with which the state machine can serve commands. */
  readonly required: number;
  /** The number of steps that this member has, whether they are applied or not. */
  readonly listed: number;
  readonly pending: readonly PlannedStep[];
  /** The steps that the next activation records as applied without running them. */
  readonly adopted: readonly PlannedStep[];
  /** Whether an activation has something to record even if it runs no step, such as a new name. */
  readonly hasUpdates: boolean;
  /** Whether an activation changes the command format of a database that has its journal already. */
  readonly changesFormat?: boolean;
  /** Why no pending step may run. */
  readonly obstacle: string | null;
}

export interface PlannedStep {
  readonly name: string;
  /** Equal on two members if they have the same text under the same name, or at the same position. */
  readonly fingerprint: string;
}

/** Returns the pending steps that an activation of `version` runs. */
export function stepsUpTo({ pending, applied }: MigrationPlan, version: number): readonly PlannedStep[] {
  return pending.slice(0, Math.max(0, version - applied));
}
