// The way in which one of Kontiki's own state machines takes part in the node's work. It is not public,
// because it exposes the node's components.
import type { CommandCodec } from '../../common/codec/command-codec.ts';
import type { PluginMetrics } from '../../metrics/plugin-metrics.ts';
import type { Clock } from '../../platform/clock.ts';
import type { StorageSpace } from '../../storage/contract.ts';
import type { Boot, BootActions } from '../base/boot.ts';
import type { Emit } from '../base/events.ts';
import type { MigrationHooks } from '../base/migrations.ts';
import type { BootService } from '../base/service.ts';
import type { StateMachineHooks } from '../base/state-machine.ts';
import type { Negotiation } from '../peers/negotiation/negotiation.ts';
import type { VersionAgreement } from '../peers/versions/version-agreement.ts';
import type { AdmissionStage } from '../requests/proposals/admission-stage.ts';
import type { StampKeeper } from '../requests/proposals/stamp-keeper.ts';
import type { AppliedSessions } from '../sessions/applied-sessions.ts';
import type { AppliedVersions } from '../state/applied-versions.ts';
import type { UpcomingEntries } from '../state/applier.ts';
import type { SnapshotGuard } from '../state/snapshots/snapshot-taker.ts';
import type { StampSource } from '../state/time/stamp-table.ts';

/** The key of the `NodePlugin` among a state machine's hooks. */
export const pluginHook: unique symbol = Symbol.for('kontiki.plugin');

export function pluginOf(hooks: StateMachineHooks | undefined): NodePlugin | undefined {
  return Reflect.get(hooks ?? {}, pluginHook);
}

/** The parts that a state machine adds to its node. `Running` holds those that live for one boot. */
export interface NodePlugin<Running extends RunningPlugin = RunningPlugin> {
  /** Called once, before the state machine opens. */
  attach?(node: PluginNode<Running>): void;
  /** Called for each boot, before any of its services begins. */
  start(boot: PluginBoot): Running;
  /** @param isRunning - Whether the replica has an open storage, and has not stopped. */
  metrics?(isRunning: boolean): PluginMetrics;
  /** Whether the admission stage of any leader may have put this command in the place of another. */
  readonly isSubstitute?: (command: unknown) => boolean;
  readonly migrations?: MigrationHooks;
  readonly process?: CommandProcess;
  readonly snapshots?: SnapshotGuard;
}

export interface RunningPlugin {
  /** The services run in this order, at the plugin's place in the list of `RunningBoot`. */
  readonly services: readonly BootService[];
  readonly admission?: AdmissionStage | null;
  /** Returns a reason for the status's `notReady`, or null if the plugin has none. */
  whyNotReady?(): string | null;
}

/** A process in which the state machine runs its commands. */
export interface CommandProcess {
  /** Grows while a command is being worked on, so that a long one does not count as a stall. */
  progress(): number;
  /**
   * Replaces the listener that is called when a wait for the process begins or ends, and whenever the process
   * makes progress.
   */
  watch(listener: ((isAwaited: boolean) => void) | null): void;
  /** Called when the node closes. A command that is still running need not finish. */
  interrupt(): void;
}

/** The parts of the node that a plugin may use at any time. */
export interface PluginNode<Running> {
  readonly emit: Emit;
  readonly requestTimeoutMs: number;
  readonly codec: CommandCodec<unknown>;
  readonly versions: AppliedVersions;
  readonly sessions: { readonly applied: AppliedSessions };
  readonly settings: StampSource & { readonly clock: Pick<Clock, 'now'> };
  readonly disk: { readonly last: StorageSpace | null };
  readonly taker: { readonly isWriting: boolean };
  /** Returns the result of `start` for the current boot, or null if there is no boot. */
  running(): Running | null;
  /**
   * Whether the log's files were deleted, so that the state machine may hold the last copy and must stay
   * open.
   */
  hasLostDirectory(): boolean;
  /** See `Applier.upcoming`. */
  upcoming(): UpcomingEntries;
  /**
   * Makes a leader tell its followers at once what is committed, because a caller on one of them may be
   * waiting.
   */
  announceCommit(): void;
}

/** The parts of one boot that a plugin's services may use. */
export interface PluginBoot extends Pick<Boot, 'core' | 'snapshots'> {
  /** The clock's timers are cancelled when the boot ends. */
  readonly clock: Clock;
  readonly actions: BootActions;
  readonly negotiation: Negotiation;
  readonly agreement: VersionAgreement;
  /** Null unless the state machine supports stamps. */
  readonly stamps: StampKeeper | null;
}
