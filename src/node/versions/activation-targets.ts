import type { Versions } from '../../storage/library-format.ts';
import { type MigrationPlan, stepsUpTo } from '../base/migrations.ts';
import type { Features } from '../negotiation/feature-report.ts';
import type { ActivationOptions, ActivationRequest } from './activation-request.ts';
import type { AppliedVersions } from './applied-versions.ts';
import { lacksStep, supportIn, supportInFormat } from './reported-support.ts';
import { whyUnsupported } from './support.ts';
import type { Target } from './target.ts';

/** Decides what a leader should activate, from its own state and the members' latest reports. */
export class ActivationTargets {
  readonly #versions: AppliedVersions;
  readonly #activatesByItself: boolean;
  readonly #reports: () => readonly Features[];
  readonly #isRestored: () => boolean;

  constructor(
    versions: AppliedVersions,
    activatesByItself: boolean,
    reports: () => readonly Features[],
    isRestored: () => boolean,
  ) {
    this.#isRestored = isRestored;
    this.#versions = versions;
    this.#activatesByItself = activatesByItself;
    this.#reports = reports;
  }

  of({ version, options }: Pick<ActivationRequest, 'version' | 'options'>): Target {
    return {
      version,
      stamped: options.stamps === true || this.#isStamped,
      plan: this.#plan(options),
    };
  }

  versionsOf({ version, stamped, plan }: Target): Versions {
    const versions = this.#versions.versionsFor(Math.max(1, version), stamped);
    return plan === undefined || plan.commandFormat === 1
      ? versions
      : { ...versions, commandFormat: plan.commandFormat };
  }

  /**
   * Whether code with `replicate: 'writes'` has restored a backup from before that mode. Its handlers may long have stopped
   * being deterministic, so the leader activates the next version by itself.
   */
  get needsChangeover(): boolean {
    return this.#wouldChangeOver && this.#isRestored();
  }

  /** Whether commands and timers wait for that. They do not while a member runs code without the option. */
  get awaitsChangeover(): boolean {
    return this.needsChangeover && (this.whyNoChangeover !== null || this.unasked() !== null);
  }

  /** The obstacle that the next deploy must remove before a restored cluster can change over, if any. */
  get whyNoChangeover(): string | null {
    const { hasFailedTrial, failedTrial } = this.#versions;
    return hasFailedTrial ? failedTrial.message : null;
  }

  get #wouldChangeOver(): boolean {
    return this.#versions.manifests?.wouldChangeOver() === true;
  }

  /** A cheap test of whether `unasked` can return a target. */
  get mayActivateUnasked(): boolean {
    const versions = this.#versions;
    const { active, plan } = versions;
    if (versions.lacksTime(active) || versions.wantsStamps || plan?.hasUpdates) return true;
    return this.#limit(plan) > this.#reached(plan);
  }

  /** Returns the highest version that is worth activating and that no member is known to lack, or null. */
  unasked(): Target | null {
    if (!this.mayActivateUnasked) return null;
    const versions = this.#versions;
    const { active } = versions;
    const [plan, stamped, reports] = [this.#plan(), this.#isStamped, this.#reports()];
    const reached = this.#reached(plan);
    const highest = Math.min(this.#limit(plan), ...reports.map((features) => highestIn(features, plan)));
    const target = { version: Math.max(highest, reached), stamped, plan };
    if (target.version < (plan?.required ?? 0)) return null;
    const isChange =
      target.version > reached ||
      versions.lacksTime(active) ||
      (stamped && !active.stamped) ||
      plan?.hasUpdates;
    return isChange && reports.every((features) => this.whyLacking(features, target) === null)
      ? target
      : null;
  }

  /** Returns why a member with this report keeps the target from being activated, or null if it does not. */
  whyLacking(features: Features, target: Target): string | null {
    const { plan, version } = target;
    const support = supportInFormat(features, plan?.commandFormat);
    const steps =
      plan === undefined || support === null ? [] : [...plan.adopted, ...stepsUpTo(plan, version)];
    const missing = steps.find((step) => lacksStep(features, step));
    if (missing !== undefined) return `lacks migration ${missing.name}, or has another text for it`;
    const why = whyUnsupported(support, this.versionsOf(target), plan !== undefined);
    return why ?? this.#versions.manifests?.whyLacking(features, version) ?? null;
  }

  /** A new cluster gets the latest command format that all its members have. */
  #plan({ journal, commandFormat }: ActivationOptions = {}): MigrationPlan | undefined {
    const view = this.#versions.migrations?.view();
    if (view === undefined) return undefined;
    const { latest, next, plan, prefersNext } = view;
    const isPreferred = (one: MigrationPlan): boolean =>
      prefersNext &&
      this.#reports().every((features) => supportInFormat(features, one.commandFormat) !== null);
    if (latest !== null && (commandFormat === latest.commandFormat || isPreferred(latest))) return latest;
    return next !== null && (journal || isPreferred(next)) ? next : plan;
  }

  /** Whether the next activation has stamps. A new cluster does without optional ones if a member lacks them. */
  get #isStamped(): boolean {
    const { active, stampMode, wantsStamps } = this.#versions;
    if (active.stamped || stampMode === 'required') return true;
    return wantsStamps && this.#reports().every((features) => supportIn(features).stamps);
  }

  #reached(plan: MigrationPlan | undefined): number {
    return Math.min(this.#versions.active.stateMachine, plan?.applied ?? Number.POSITIVE_INFINITY);
  }

  /** The highest version that the leader activates by itself. It does not repeat a failed trial, but a caller may. */
  #limit(plan: MigrationPlan | undefined): number {
    const { support, hasFailedTrial, failedTrial, wantsHighest } = this.#versions;
    const { min, max } = support.stateMachine;
    const available =
      plan === undefined ? max : plan.applied + (plan.obstacle === null ? plan.pending.length : 0);
    if (hasFailedTrial) return Math.min(available, min, failedTrial.version - 1);
    if (this.needsChangeover) return Math.min(available, this.#versions.active.stateMachine + 1);
    // Any other changeover is the operator's step, because the replicas must be compared first.
    if (this.#wouldChangeOver) return min;
    return this.#activatesByItself || wantsHighest ? available : Math.min(available, min);
  }
}

/** Returns the highest version for which a member has the code, and the same steps as the leader. */
function highestIn(features: Features, plan: MigrationPlan | undefined): number {
  const max = supportInFormat(features, plan?.commandFormat)?.stateMachine.max ?? 0;
  const shared = plan?.pending.findIndex((step) => lacksStep(features, step)) ?? -1;
  return plan === undefined || shared < 0 ? max : Math.min(max, plan.applied + shared);
}
