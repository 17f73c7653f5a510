// Works out what an activation would do, from a member's steps and those that its database has had.

import type { MigrationPlan, PlannedStep } from '../../../node/base/migrations.ts';
import { sha256Of } from '../../../platform/bytes/digest.ts';
import { type AppliedStep, Comparison } from './comparison.ts';
import { doubtAboutStep } from './doubtful-steps.ts';
import type { JournalChange, NewRow } from './journal.ts';
import { functionPositions, identityOf, labelOf, type Step } from './steps.ts';

/** A step with its position in the member's list. */
export interface PlacedStep extends Step {
  readonly at: number;
}

/** A plan with the details that only the state machine needs. */
export interface Outlook {
  readonly plan: MigrationPlan;
  readonly comparison: Comparison;
  readonly pending: readonly PlacedStep[];
  /** The changes that an activation writes to the journal besides its steps. */
  readonly updates: JournalChange;
  readonly warnings: readonly string[];
  /** Whether the member offers no later version. A doubt is no reason, because a new member must replay such a step. */
  readonly limitsOffer?: boolean;
}

export function fingerprintOf(step: Step, at: number, list: readonly Step[]): string {
  const text = typeof step.body === 'string' ? step.hash : `function ${functionPositions(list).indexOf(at)}`;
  return sha256Of(`journal ${text} ${labelOf(step, at)}`).slice(0, 16);
}

/** Without a journal, members must agree on the position of a step. */
export function fingerprintAt(commandFormat: number, at: number, { hash }: Step): string {
  return sha256Of(`${commandFormat} ${at} ${hash}`).slice(0, 16);
}

/** With a journal, every step that it does not know is pending, wherever it sorts. */
export function journalOutlook(
  journal: readonly AppliedStep[],
  steps: readonly Step[],
  commandFormat = 2,
): Outlook {
  const comparison = new Comparison(journal, steps);
  const { aliases } = comparison;
  const pending = comparison.pending.map((at) => ({ ...(steps[at] as Step), at }));
  const planned = (at: number): PlannedStep => {
    const step = steps[at] as Step;
    return { name: labelOf(step, at), fingerprint: fingerprintOf(step, at, steps) };
  };
  const plan = {
    commandFormat,
    applied: journal.length,
    required: 0,
    listed: steps.length,
    pending: comparison.pending.map(planned),
    // An import knows only how many steps have run, so the members must agree on which these are.
    adopted: aliases.flatMap(([at]) => (journal[at]?.identities.length === 0 ? planned(at) : [])),
    hasUpdates: aliases.length > 0,
    obstacle: comparison.obstacle ?? refusalAmong(pending) ?? doubtAmong(pending, steps),
  };
  return { plan, comparison, pending, updates: { steps: [], aliases }, warnings: comparison.warnings };
}

/** Returns the pending steps that an activation of `version` runs. */
export function pendingUpTo({ pending, plan }: Outlook, version: number): readonly PlacedStep[] {
  return pending.slice(0, Math.max(0, version - plan.applied));
}

export function rowOf(step: PlacedStep, origin: NewRow['origin'], list: readonly Step[]): NewRow {
  const source = typeof step.body === 'string' ? step.body : functionPositions(list).indexOf(step.at);
  return { identities: [identityOf(step)], origin, source };
}

export function refusalAmong(pending: readonly PlacedStep[]): string | null {
  const step = pending.find(({ refusal }) => refusal !== null);
  return step === undefined ? null : `migration ${labelOf(step, step.at)} ${step.refusal}`;
}

export function doubtAmong(pending: readonly PlacedStep[], steps: readonly Step[]): string | null {
  const doubt = pending.map(({ at }) => doubtAboutStep(steps, at)).find((one) => one !== null);
  return doubt === undefined ? null : `${doubt}. Until then, no migration is applied`;
}
