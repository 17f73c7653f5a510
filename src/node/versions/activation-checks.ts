// Decides the calls of `activateVersion` that a leader can answer without asking the members.
import { ActivationRefused } from '../../common/errors.ts';
import { type MigrationPlan, stepsUpTo } from '../base/migrations.ts';
import type { ActivationRequest } from './activation-request.ts';
import type { AppliedVersions } from './applied-versions.ts';
import { notReached, type Target } from './target.ts';

/** Whether a call asks for nothing that is not active already. */
export function isMet(
  call: ActivationRequest,
  { plan, version }: Target,
  { active }: AppliedVersions,
): boolean {
  if (version !== active.stateMachine || (call.options.stamps === true && !active.stamped)) return false;
  return (
    plan === undefined || (!plan.hasUpdates && !plan.changesFormat && stepsUpTo(plan, version).length === 0)
  );
}

/** Returns the error of a call that this leader refuses without asking the members, or null. */
export function refusalOfCall(
  call: ActivationRequest,
  target: Target,
  versions: AppliedVersions,
  leader: string,
): ActivationRefused | null {
  const { version, plan } = target;
  const active = versions.active.stateMachine;
  const refusal = (
    reason: NonNullable<ActivationRefused['reason']>,
    why: string,
    members: string[] = [],
  ): ActivationRefused => new ActivationRefused(`${notReached(target)}: ${why}`, members, { reason });
  if (version < active)
    return refusal('older-version', `version ${active} is active, and versions never decrease`);
  const whyNoJournal = call.options.journal === true ? whyJournalIsRefused(versions, version) : null;
  const whyNoFormat = whyNoJournal ?? whyFormatIsRefused(versions, call.options.commandFormat, plan);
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

function whyJournalIsRefused(versions: AppliedVersions, version: number): string | null {
  const view = versions.migrations?.view();
  if (view === undefined || view.status.journal === 'unsupported')
    return 'only sqlDatabase has a journal of migrations';
  if (view.status.journal === 'active' || view.prefersNext) return null;
  if (view.next === null)
    return "the leader's files must include all applied migrations, because the journal begins with them";
  const active = versions.active.stateMachine;
  return version === active ? null : `the journal must begin at the active version, which is ${active}`;
}

function whyFormatIsRefused(
  versions: AppliedVersions,
  wanted: number | undefined,
  plan: MigrationPlan | undefined,
): string | null {
  if (wanted === undefined || wanted <= (plan?.commandFormat ?? 1)) return null;
  const journal = versions.migrations?.view().status.journal ?? 'unsupported';
  if (journal === 'unsupported') return 'only sqlDatabase has a command format to activate';
  return journal === 'inactive'
    ? `command format ${wanted} needs the journal: run \`kontiki upgrade --journal\` first`
    : `the leader does not support command format ${wanted}`;
}
