import { ActivationRefused } from '../../../common/errors.ts';
import type { Versions } from '../../../storage/library-format.ts';
import { type MigrationPlan, stepsUpTo } from '../../base/migrations.ts';
import type { AppliedVersions } from '../../state/applied-versions.ts';
import { whyUnsupported } from '../../state/support.ts';
import type { Features } from '../negotiation/feature-report.ts';
import type { ActivationOptions, ActivationRequest } from './activation-request.ts';
import { LACKS_WRITES, lacksStep, manifestFeature, supportIn, supportInFormat } from './reported-support.ts';

/** An activation that a leader works toward. */
export interface Target {
  /** The target version is 0 for a journal without steps, although its active version is 1. */
  readonly version: number;
  readonly stamped: boolean;
  /** Present if the versions count migrations. */
  readonly plan: MigrationPlan | undefined;
}

export function sameTarget(a: Target | null | undefined, b: Target): boolean {
  return a?.version === b.version && a.stamped === b.stamped && a.plan === b.plan;
}

/** Returns the beginning of a message about a target that was not reached. */
export function notReached({ version, plan }: Target): string {
  const [first, ...others] = plan === undefined ? [] : stepsUpTo(plan, version);
  if (first === undefined && plan?.changesFormat)
    return `command format ${plan.commandFormat} was not activated`;
  if (first === undefined)
    return plan?.hasUpdates
      ? 'the journal of migrations was not written'
      : `version ${version} was not activated`;
  return others.length === 0
    ? `migration ${first.name} was not applied`
    : `migrations ${first.name} to ${others.at(-1)?.name} were not applied`;
}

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
    const { defined, active } = this.#versions;
    return defined?.evaluation?.isActive() === false && active.index > 0;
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
    const { defined } = this.#versions;
    if (why !== null || defined === undefined || features.has(manifestFeature(defined, version))) return why;
    if (defined.evaluation !== undefined) return LACKS_WRITES;
    return `has other commands in version ${version} than the leader, so deploy the same code to every member`;
  }

  /** Whether a call asks for nothing that is not active already. */
  isMet(call: ActivationRequest): boolean {
    const { active } = this.#versions;
    const { plan, version } = this.of(call);
    if (version !== active.stateMachine || (call.options.stamps === true && !active.stamped)) return false;
    return (
      plan === undefined || (!plan.hasUpdates && !plan.changesFormat && stepsUpTo(plan, version).length === 0)
    );
  }

  /** Returns the error of a call that this leader refuses without asking the members, or null. */
  refusalOf(call: ActivationRequest, leader: string): ActivationRefused | null {
    const target = this.of(call);
    const { version, plan } = target;
    const active = this.#versions.active.stateMachine;
    const refusal = (
      reason: NonNullable<ActivationRefused['reason']>,
      why: string,
      members: string[] = [],
    ): ActivationRefused => new ActivationRefused(`${notReached(target)}: ${why}`, members, { reason });
    if (version < active)
      return refusal('older-version', `version ${active} is active, and versions never decrease`);
    const whyNoJournal = call.options.journal === true ? this.#whyNoJournal(version) : null;
    const whyNoFormat = whyNoJournal ?? this.#whyNoFormat(call.options.commandFormat, plan);
    if (whyNoFormat !== null) return refusal('unsupported-version', whyNoFormat);
    if (plan === undefined) return null;
    const highest = Math.max(1, plan.applied + plan.pending.length);
    if (version > highest && plan.commandFormat > 1)
      return refusal('unsupported-version', `${leader} lacks migration ${highest + 1}`, [leader]);
    if (plan.obstacle !== null && version > plan.applied) return refusal('migration-failed', plan.obstacle);
    // The caller has counted its files, and would take a success to mean that all of them are applied.
    if (version !== plan.listed || version >= highest || call.options.journal || call.options.commandFormat)
      return null;
    const why = `the journal also counts migrations whose files were removed, so the pending ones end at version ${highest}`;
    return refusal('migration-failed', plan.obstacle ?? why);
  }

  #whyNoJournal(version: number): string | null {
    const view = this.#versions.migrations?.view();
    if (view === undefined || view.status.journal === 'unsupported')
      return 'only sqlDatabase has a journal of migrations';
    if (view.status.journal === 'active' || view.prefersNext) return null;
    if (view.next === null)
      return "the leader's files must include all applied migrations, because the journal begins with them";
    const active = this.#versions.active.stateMachine;
    return version === active ? null : `the journal must begin at the active version, which is ${active}`;
  }

  #whyNoFormat(wanted: number | undefined, plan: MigrationPlan | undefined): string | null {
    if (wanted === undefined || wanted <= (plan?.commandFormat ?? 1)) return null;
    const journal = this.#versions.migrations?.view().status.journal ?? 'unsupported';
    if (journal === 'unsupported') return 'only sqlDatabase has a command format to activate';
    return journal === 'inactive'
      ? `command format ${wanted} needs the journal: run \`kontiki upgrade --journal\` first`
      : `the leader does not support command format ${wanted}`;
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
