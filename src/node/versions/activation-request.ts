import { ActivationRefused, OutcomeUnknown } from '../../common/errors.ts';
import { AwaitedRequest } from '../../common/requests/awaited-request.ts';
import {
  type GiveUp,
  type RequestLimits,
  type RequestOptions,
  refusalOf,
} from '../../common/requests/request.ts';
import type { Clock } from '../../platform/clock.ts';
import { Timer } from '../../platform/timer.ts';
import type { NodeId } from '../../raft/identity.ts';

/** The options of `RaftNode.activateVersion`. A call whose migration is tried gets its timeout a second time. */
export interface ActivationOptions extends RequestOptions {
  /** Polls the members and tries the migration, but activates nothing. Default: false. */
  readonly dryRun?: boolean | undefined;
  /** Also activates stamps, for which the version may be the active one. See docs/reference/state-machines.md#stamps. Default: false. */
  readonly stamps?: boolean | undefined;
  /** Starts the journal of a `sqlDatabase` that has none. The version must then be the active one. Default: false. */
  readonly journal?: boolean | undefined;
  /** Also activates this command format of `sqlDatabase`. Default: the active one. */
  readonly commandFormat?: number | undefined;
  /** Called when the leader begins to hold back commands for the trial of the migration. */
  readonly onTrial?: (() => void) | undefined;
}

/**
 * The key of an internal option of `activateVersion`. Its value returns a text that changes while the migration makes progress,
 * or undefined if none is running. Each timeout in which the text has changed is followed by another.
 */
export const PROGRESS_MARK = Symbol('progress mark');

/** One call of `activateVersion`. */
export class ActivationRequest extends AwaitedRequest<void> {
  readonly version: number;
  readonly options: ActivationOptions & RequestLimits;
  readonly #progress: { hasTrial: boolean; extendedMs: number; readonly timer: Timer };
  #mark: string | undefined;
  #isDoubled = false;

  /**
   * @param silent - Returns the members whose reports the leader is waiting for.
   * @throws RangeError, TypeError or ActivationRefused if the options are invalid or the signal is already aborted.
   */
  constructor(
    clock: Clock,
    version: number,
    options: ActivationOptions & RequestLimits,
    silent: () => readonly NodeId[],
  ) {
    const progress = { hasTrial: false, extendedMs: 0, timer: new Timer(clock) };
    const giveUp: GiveUp = (inLog, cause, interruption) => {
      const hasStalled = progress.extendedMs > 0 && interruption.reason === 'timed-out';
      const why = hasStalled ? `the migration has made no progress for ${options.timeoutMs} ms` : cause;
      if (inLog)
        return new OutcomeUnknown(`version ${version} may or may not become active: ${why}`, interruption);
      const members = silent();
      const detail =
        members.length > 0
          ? `${members.join(', ')} did not report support for it, and may be down`
          : progress.hasTrial
            ? 'the trial of its migration has not finished'
            : 'the leader could not append the entry yet';
      return new ActivationRefused(
        `version ${version} was not activated; ${detail}: ${why}`,
        members,
        interruption,
      );
    };
    const refusal = refusalOf(options, giveUp);
    if (refusal !== null) throw refusal;
    super(clock, options, giveUp, () => progress.timer.stop());
    this.version = version;
    this.options = options;
    this.#progress = progress;
  }

  /** The time that the call has gained through `PROGRESS_MARK`. */
  get extendedMs(): number {
    return this.#progress.extendedMs;
  }

  /** Called while a trial of this version is in progress. An error of the caller's `onTrial` fails the call. */
  joinTrial(): void {
    if (this.#progress.hasTrial) return;
    this.#progress.hasTrial = true;
    try {
      this.options.onTrial?.();
    } catch (error) {
      this.fail(error);
    }
  }

  override onDue(): void {
    if (this.#extendForProgress() || this.#doubleForTrial())
      this.#progress.timer.start(this.options.timeoutMs, () => this.onDue());
    else super.onDue();
  }

  #extendForProgress(): boolean {
    const mark: string | undefined = Reflect.get(this.options, PROGRESS_MARK)?.();
    if (mark === this.#mark) return false;
    this.#mark = mark;
    this.#progress.extendedMs += this.options.timeoutMs;
    return true;
  }

  /** The migration runs twice, so a timeout that was enough without the trial must still be enough. */
  #doubleForTrial(): boolean {
    if (!this.#progress.hasTrial || this.#isDoubled) return false;
    this.#isDoubled = true;
    return true;
  }
}
