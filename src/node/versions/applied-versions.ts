import { messageOf, StateMachineFailed } from '../../common/errors.ts';
import type { Support } from '../../common/status/node-status.ts';
import type { Index, Position } from '../../raft/log/entry.ts';
import {
  type Activation,
  type ActiveVersions,
  CONTENT_PART_BYTES,
  type ContentPart,
  encodeContentRecords,
  initialVersions,
  type Stamp,
  storedFormatOf,
  TABLES_FORMAT,
  TIME_FORMAT,
  type Versions,
} from '../../storage/library-format.ts';
import type { ManifestHooks, MigrationPermit } from '../base/manifests.ts';
import type { MigrationHooks, MigrationPlan } from '../base/migrations.ts';
import { remedyOf } from '../base/remedy.ts';
import type { ApplyMeta, RestoreMeta, StampHooks, StateMachineHooks } from '../base/state-machine.ts';
import { StampTable } from '../time/stamp-table.ts';
import { supportOf, whyUnsupported } from './support.ts';

/** The result that the applier reports for an activation entry. */
export interface Activated {
  readonly kind: 'activated';
  readonly versions: ActiveVersions;
}

/** The part of a `NodePlugin` that concerns versions. */
export interface VersionHooks {
  readonly migrations?: MigrationHooks;
  readonly manifests?: ManifestHooks;
  /** Whether a command's stamp is computed only if the state machine reads it. */
  readonly hasLazyStamps?: boolean;
  /** Whether a migration calls `Applier.pauseInEntry`, so that one that hangs can be told from a long one. */
  readonly reportsMigrationSteps?: boolean;
}

/**
 * Holds the active versions, and keeps them in step with the state machine. Only the log and snapshots change
 * them, so every replica applies each command under the same version, also when it replays the command later.
 *
 * The checks in this class alone keep a replica from applying anything under a version that it lacks. The
 * leader's checks (`VersionAgreement`) only keep replicas from having to stop.
 */
export class AppliedVersions {
  readonly stamps: StampTable;
  /** True until this replica has applied a command, or has taken over a state that may contain one. */
  isNew = true;
  /** The version of the cluster's first command, or 1 if this replica has not applied that command itself. */
  firstCommandVersion = 1;
  /** The migration that has last failed its trial on this replica. */
  failedTrial = { version: 0, message: '' };
  /** The migration that has last passed its trial on this replica. */
  passedTrial = { version: 0, tookMs: 0 };
  /** Present if the versions count migrations. */
  readonly migrations: MigrationHooks | undefined;
  readonly manifests: ManifestHooks | undefined;
  readonly reportsMigrationSteps: boolean;
  readonly #hooks: StateMachineHooks;
  readonly #support: Support;
  readonly #supportWithStamps: Support;
  readonly #isDeclared: boolean;
  #active = initialVersions;
  #isSupported: boolean;
  #announced = initialVersions;

  constructor(hooks: StateMachineHooks = {}, plugin: VersionHooks = {}) {
    this.#hooks = hooks;
    this.migrations = plugin.migrations;
    this.manifests = plugin.manifests;
    this.reportsMigrationSteps = plugin.reportsMigrationSteps === true;
    this.stamps = new StampTable({ isLazy: plugin.hasLazyStamps === true });
    this.#isDeclared = hooks.versions !== undefined;
    this.#support = supportOf(hooks);
    this.#supportWithStamps = { ...this.#support, stamps: true };
    this.#isSupported = this.#whyUnsupported(this.#active) === null;
  }

  get slot(): MigrationPermit | null {
    return this.manifests?.slot ?? null;
  }

  get support(): Support {
    const declared = this.stampMode === 'off' ? this.#support : this.#supportWithStamps;
    const { plan } = this;
    return plan === undefined ? declared : upTo(declared, plan.applied + plan.pending.length);
  }

  /** The plan that this replica would follow if all members ran its code. */
  get plan(): MigrationPlan | undefined {
    const view = this.migrations?.view();
    return (view?.prefersNext && view.next) || view?.plan;
  }

  /** Whether a migration that is still pending has failed its trial. */
  get hasFailedTrial(): boolean {
    return this.failedTrial.version > (this.plan?.applied ?? this.#active.stateMachine);
  }

  #whyUnsupported(versions: Versions): string | null {
    const { support, migrations } = this;
    const accepted = migrations?.view().accepted ?? [support.stateMachine.max];
    const max = accepted[(versions.commandFormat ?? 1) - 1];
    return whyUnsupported(max === undefined ? null : upTo(support, max), versions, migrations !== undefined);
  }

  get stampMode(): StampHooks['mode'] {
    return this.#hooks.stamps?.mode ?? 'off';
  }

  /** Whether the leader should activate stamps without being asked. */
  get wantsStamps(): boolean {
    const mode = this.stampMode;
    return !this.#active.stamped && (mode === 'required' || (mode === 'optional' && this.isNew));
  }

  get environment(): string | undefined {
    return this.#hooks.environment?.();
  }

  get active(): ActiveVersions {
    return this.#active;
  }

  /**
   * False while the active version is below the state machine's lowest. Every log starts at version 1, so such a
   * replica keeps running until the first command: a new cluster activates a later version before it.
   */
  get isSupported(): boolean {
    return this.#isSupported;
  }

  /** Returns the versions that an activation of this version of the state machine sets. */
  versionsFor(stateMachine: number, stamped = false): Versions {
    const isTimed = this.support.format.max >= TIME_FORMAT && stateMachine >= (this.#hooks.timedSince ?? 1);
    return { format: isTimed ? TIME_FORMAT : TABLES_FORMAT, stateMachine, ...(stamped && { stamped }) };
  }

  /** Whether the state machine uses time, timers or events in that version, but the format lacks them. */
  lacksTime({ format, stateMachine }: Versions): boolean {
    if (format >= TIME_FORMAT || this.support.format.max < TIME_FORMAT) return false;
    return this.versionsFor(stateMachine).format >= TIME_FORMAT;
  }

  /** Whether the cluster has applied no command yet, and the state machine wants its highest version from the start. */
  get wantsHighest(): boolean {
    if (this.#hooks.startsAtHighestVersion !== true) return false;
    return this.lacksTime(this.#active) || (this.isNew && this.#active.index === 0);
  }

  /** Describes the wait for such an activation, for the status. Null if the active version is supported. */
  get whyWaiting(): string | null {
    const why = this.#isSupported ? null : this.#whyUnsupported(this.#active);
    return why === null
      ? null
      : `the replica ${why}, and waits until every member supports a version to activate`;
  }

  /**
   * Returns the `meta` of a command. A state machine that declares no versions gets none, because it may store
   * its `meta`, and a stored entry must replay as it first did.
   */
  metaOf({ index, term }: Position): ApplyMeta {
    if (this.isNew) this.firstCommandVersion = this.#active.stateMachine;
    this.isNew = false;
    const meta: { -readonly [Field in keyof ApplyMeta]: ApplyMeta[Field] } = this.#isDeclared
      ? { index, term, version: this.#active.stateMachine }
      : { index, term };
    if (this.#active.stamped) meta.stamp = this.stamps.next(index);
    return meta;
  }

  /** Returns the arguments that `restore` gets after the chunks. */
  restoreArguments({ stateMachine: version }: ActiveVersions): [] | [RestoreMeta] {
    return this.#isDeclared ? [{ version }] : [];
  }

  /** Returns the error that stops this replica if it lacks the versions of an entry or snapshot, or else null. */
  refusalOf(
    what: 'entry' | 'the snapshot of entry' | 'the stored state of entry',
    index: Index,
    versions = this.#active,
  ): StateMachineFailed | null {
    const why = this.#whyUnsupported(versions);
    return why === null ? null : unsupported(`cannot apply ${what} ${index}: this replica ${why}`);
  }

  /** Returns whether an activation of `version` would call `migrate`, and whether that can be tried first. */
  migrationTo(version: number, plan?: MigrationPlan): 'none' | 'triable' | 'untriable' {
    if (plan !== undefined && plan.commandFormat > 1) return 'triable';
    if (version <= this.#stateVersion || this.#hooks.migrate === undefined) return 'none';
    return this.#hooks.tryMigrate === undefined ? 'untriable' : 'triable';
  }

  /**
   * @param position - Where the activation entry would be.
   * @returns The records that hold the content of the activation, if it has any.
   */
  async tryMigration(
    to: number,
    position: Position,
    stamp?: Stamp,
    plan?: MigrationPlan,
  ): Promise<readonly Uint8Array[] | undefined> {
    if (stamp && plan !== undefined && plan.commandFormat > 1) {
      const content = await this.migrations?.prepare(to, stamp);
      return content && encodeContentRecords(content, CONTENT_PART_BYTES);
    }
    await this.#hooks.tryMigrate?.({
      from: this.#stateVersion,
      to,
      ...position,
      isTrial: true,
      ...(stamp && { stamp }),
    });
    return this.manifests?.logged?.takeMigration();
  }

  /** A fresh state machine has the state of its lowest version, and has applied no command below that version. */
  get #stateVersion(): number {
    return Math.max(this.#active.stateMachine, this.support.stateMachine.min);
  }

  /**
   * Applies an activation. Versions never decrease, so a repeated activation has no effect beyond that of its content.
   *
   * @throws StateMachineFailed, as a rejection.
   */
  async apply({ index, term }: Position, wanted: Activation): Promise<Activated> {
    const before = this.#active;
    const format = Math.max(before.format, wanted.format);
    const stateMachine = Math.max(before.stateMachine, wanted.stateMachine);
    const stamped = before.stamped ?? wanted.stamped;
    const commandFormat = Math.max(before.commandFormat ?? 1, wanted.commandFormat ?? 1);
    const raised = {
      format,
      stateMachine,
      index,
      ...(stamped && { stamped }),
      ...(commandFormat > 1 && { commandFormat }),
    };
    const isRepeated =
      storedFormatOf(raised) === storedFormatOf(before) && stateMachine === before.stateMachine;
    if (isRepeated && commandFormat === 1) return { kind: 'activated', versions: before };
    const versions = isRepeated ? before : raised;
    const { min } = this.support.stateMachine;
    const refusal = this.refusalOf('entry', index, {
      ...versions,
      stateMachine: Math.max(stateMachine, min),
    });
    if (refusal !== null) throw refusal;
    const record = this.#recorderOf(index, stateMachine, wanted.manifest);
    if (wanted.stamp !== undefined) this.stamps.set(wanted.stamp);
    const stamp = stamped && (wanted.stamp ?? this.stamps.next(index));
    await this.#migrate({ index, term }, versions, stamp);
    record?.();
    this.adopt(versions);
    return { kind: 'activated', versions };
  }

  /** Returns the function that gives the state machine its new manifest. @throws StateMachineFailed */
  #recorderOf(index: Index, version: number, manifest: string | undefined): (() => void) | undefined {
    try {
      if (this.manifests !== undefined) return this.manifests.accept(version, manifest, index);
      if (manifest === undefined) return undefined;
      throw new Error('it was written for a state machine from defineStateMachine');
    } catch (cause) {
      throw unsupported(`cannot apply entry ${index}: ${messageOf(cause)}`);
    }
  }

  /** Stores a part of the next activation's content. @throws StateMachineFailed, as a rejection. */
  async store({ index }: Position, part: ContentPart): Promise<undefined> {
    if (this.manifests?.logged !== undefined) return void this.manifests.logged.storePart(part);
    const owner = this.manifests === undefined ? 'sqlDatabase' : "a definition with `replicate: 'writes'`";
    if (this.migrations === undefined) throw unsupported(`entry ${index} holds a migration of ${owner}`);
    try {
      await this.migrations.store(part);
    } catch (cause) {
      throw migrationFailed(index, cause);
    }
  }

  async #migrate({ index, term }: Position, versions: Versions, stamp: Stamp | undefined): Promise<void> {
    const { stateMachine, commandFormat } = versions;
    let step = { from: this.#active.stateMachine, to: stateMachine, index, term };
    try {
      if (stamp && commandFormat !== undefined)
        return await this.migrations?.activate({
          ...step,
          stamp,
          commandFormat,
          isFirst: !this.#active.stamped,
        });
      if (stamp) await this.#hooks.stamps?.activated?.({ ...step, stamp });
      for (let from = this.#stateVersion; from < stateMachine; from += 1) {
        step = { from, to: from + 1, index, term };
        await this.#hooks.migrate?.(stamp ? { ...step, stamp } : step);
      }
    } catch (cause) {
      // Not even `CommandRefused` is a refusal here. A replica that ran corrected code later would diverge.
      if (this.migrations !== undefined) throw migrationFailed(index, cause);
      const remedy =
        remedyOf(cause) ??
        'This replica has stopped. Fix migrate() and restart the replica; the migration then runs again.';
      throw new StateMachineFailed(
        `the state machine failed to migrate from version ${step.from} to ${step.to} at entry ${index}: ${messageOf(cause)}. ${remedy}`,
        { reason: 'migrate-failed', cause },
      );
    }
  }

  /** Sets the active versions, once the state machine has been migrated or restored to them. */
  adopt(versions: ActiveVersions): void {
    this.#active = versions;
    this.#isSupported = this.#whyUnsupported(versions) === null;
  }

  /** Returns the versions that were active at the previous call if they have changed since, and otherwise null. */
  takeChange(): ActiveVersions | null {
    const before = this.#announced;
    this.#announced = this.#active;
    return before.index === this.#active.index ? null : before;
  }
}

function upTo(support: Support, max: number): Support {
  const { min } = support.stateMachine;
  return max === support.stateMachine.max
    ? support
    : { ...support, stateMachine: { min, max: Math.max(min, max) } };
}

function migrationFailed(index: Index, cause: unknown): StateMachineFailed {
  const remedy =
    remedyOf(cause) ??
    'This replica has stopped. Remove the cause and restart the replica; the migration then runs again.';
  return new StateMachineFailed(`the migration in entry ${index} failed: ${messageOf(cause)}. ${remedy}`, {
    reason: 'migrate-failed',
    cause,
  });
}

export function unsupported(problem: string): StateMachineFailed {
  return new StateMachineFailed(
    `${problem}. This replica has stopped; restart it with code that supports that version.`,
    { reason: 'unsupported-version' },
  );
}
