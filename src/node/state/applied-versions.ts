import { messageOf, StateMachineFailed } from '../../common/errors.ts';
import type { Support } from '../../common/status/node-status.ts';
import type { Index, Position } from '../../raft/log/entry.ts';
import {
  type ActiveVersions,
  initialVersions,
  TABLES_FORMAT,
  TIME_FORMAT,
  type Versions,
} from '../../storage/library-format.ts';
import type { ApplyMeta, RestoreMeta, StateMachineHooks } from '../base/state-machine.ts';
import { supportOf, whyUnsupported } from './support.ts';

/** The result that the applier reports for an activation entry. */
export interface Activated {
  readonly kind: 'activated';
  readonly versions: ActiveVersions;
}

/**
 * Holds the active versions, and keeps them in step with the state machine. Only the log and snapshots change
 * them, so every replica applies each command under the same version, also when it replays the command later.
 *
 * The checks in this class alone keep a replica from applying anything under a version that it lacks. The
 * leader's checks (`VersionAgreement`) only keep replicas from having to stop.
 */
export class AppliedVersions {
  readonly support: Support;
  /** The version whose migration has last failed its trial on this replica, or 0. */
  failedTrial = 0;
  readonly #hooks: StateMachineHooks;
  readonly #isDeclared: boolean;
  #active = initialVersions;
  #isSupported: boolean;
  #announced = initialVersions;

  constructor(hooks: StateMachineHooks = {}) {
    this.#hooks = hooks;
    this.#isDeclared = hooks.versions !== undefined;
    this.support = supportOf(hooks);
    this.#isSupported = whyUnsupported(this.support, this.#active) === null;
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
  versionsFor(stateMachine: number): Versions {
    const isTimed = this.support.format.max >= TIME_FORMAT && stateMachine >= (this.#hooks.timedSince ?? 1);
    return { format: isTimed ? TIME_FORMAT : TABLES_FORMAT, stateMachine };
  }

  /** Whether the state machine uses time, timers or events in that version, but the format lacks them. */
  lacksTime({ format, stateMachine }: Versions): boolean {
    if (format >= TIME_FORMAT || this.support.format.max < TIME_FORMAT) return false;
    return this.versionsFor(stateMachine).format >= TIME_FORMAT;
  }

  /** Whether the cluster has applied no command yet, and the state machine wants its highest version from the start. */
  get wantsHighest(): boolean {
    return this.#hooks.startsAtHighestVersion === true && this.lacksTime(this.#active);
  }

  /** Describes the wait for such an activation, for the status. Null if the active version is supported. */
  get whyWaiting(): string | null {
    const why = this.#isSupported ? null : whyUnsupported(this.support, this.#active);
    return why === null
      ? null
      : `the replica ${why}, and waits until every member supports a version to activate`;
  }

  /**
   * Returns the `meta` of a command. A state machine that declares no versions gets none, because it may store
   * its `meta`, and would then differ from the replicas of earlier releases.
   */
  metaOf({ index, term }: Position): ApplyMeta {
    return this.#isDeclared ? { index, term, version: this.#active.stateMachine } : { index, term };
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
    const why = whyUnsupported(this.support, versions);
    return why === null ? null : unsupported(`cannot apply ${what} ${index}: this replica ${why}`);
  }

  /** Returns whether an activation of `version` would call `migrate`, and whether that can be tried first. */
  migrationTo(version: number): 'none' | 'triable' | 'untriable' {
    if (version <= this.#stateVersion || this.#hooks.migrate === undefined) return 'none';
    return this.#hooks.tryMigrate === undefined ? 'untriable' : 'triable';
  }

  /** @param position - Where the activation entry would be. */
  tryMigration(to: number, position: Position): void | Promise<void> {
    return this.#hooks.tryMigrate?.({ from: this.#stateVersion, to, ...position, isTrial: true });
  }

  /** A fresh state machine has the state of its lowest version, and has applied no command below that version. */
  get #stateVersion(): number {
    return Math.max(this.#active.stateMachine, this.support.stateMachine.min);
  }

  /**
   * Applies an activation. Versions never decrease, so a repeated activation has no effect.
   *
   * @throws StateMachineFailed, as a rejection.
   */
  async apply({ index, term }: Position, wanted: Versions): Promise<Activated> {
    const before = this.#active;
    const format = Math.max(before.format, wanted.format);
    const stateMachine = Math.max(before.stateMachine, wanted.stateMachine);
    if (format === before.format && stateMachine === before.stateMachine)
      return { kind: 'activated', versions: before };
    const versions = { format, stateMachine, index };
    const { min } = this.support.stateMachine;
    const refusal = this.refusalOf('entry', index, {
      ...versions,
      stateMachine: Math.max(stateMachine, min),
    });
    if (refusal !== null) throw refusal;
    for (let from = this.#stateVersion; from < stateMachine; from += 1) {
      try {
        await this.#hooks.migrate?.({ from, to: from + 1, index, term });
      } catch (cause) {
        // Not even `CommandRefused` is a refusal here. A replica that ran corrected code later would diverge.
        throw new StateMachineFailed(
          `the state machine failed to migrate from version ${from} to ${from + 1} at entry ${index}: ${messageOf(cause)}. ` +
            'This replica has stopped. Fix migrate() and restart the replica; the migration then runs again.',
          { reason: 'migrate-failed', cause },
        );
      }
    }
    this.adopt(versions);
    return { kind: 'activated', versions };
  }

  /** Sets the active versions, once the state machine has been migrated or restored to them. */
  adopt(versions: ActiveVersions): void {
    this.#active = versions;
    this.#isSupported = whyUnsupported(this.support, versions) === null;
  }

  /** Returns the versions that were active at the previous call if they have changed since, and otherwise null. */
  takeChange(): ActiveVersions | null {
    const before = this.#announced;
    this.#announced = this.#active;
    return before.index === this.#active.index ? null : before;
  }
}

export function unsupported(problem: string): StateMachineFailed {
  return new StateMachineFailed(
    `${problem}. This replica has stopped; restart it with code that supports that version.`,
    { reason: 'unsupported-version' },
  );
}
