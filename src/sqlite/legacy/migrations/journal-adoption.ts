import type { AppliedStep } from '../../migrations/steps/comparison.ts';
import { fingerprintAt, journalOutlook, type Outlook, rowOf } from '../../migrations/steps/plans.ts';
import { labelOf, type StepList, stepOf } from '../../migrations/steps/steps.ts';

/**
 * Plans the start of the journal in an existing database. Returns null if the member lacks an applied step.
 *
 * @param positional - The outlook in command format 1, which knows the applied files even if they have shifted.
 */
export function adoptionOutlook(
  applied: readonly AppliedStep[],
  positional: Outlook,
  steps: StepList,
): Outlook | null {
  // Without the option `migrations`, version 1 was an empty step. A first migration that was added later has not run.
  const [only] = applied.length === 1 ? (applied[0]?.identities ?? []) : [];
  const hadNone =
    only?.name === null && only.hash === stepOf(null, '').hash && steps.current[0]?.hash !== only.hash;
  const files = hadNone ? [] : positional.comparison.matches.map((at) => steps.original[at ?? -1]);
  if (!files.every((step) => step !== undefined)) return null;
  const names = new Set(steps.current.map(({ name }) => name));
  const rows = files.map((step, at) =>
    rowOf({ ...step, at }, names.has(step.name) ? 'unverified' : 'retired', files),
  );
  const outlook = journalOutlook(
    rows.map((row) => ({ ...row, isRetired: row.origin === 'retired' })),
    steps.current,
  );
  const adopted = files.map((step, at) => ({
    name: labelOf(step, at),
    fingerprint: fingerprintAt(1, at, step),
  }));
  // The activation runs no step, so the operator can look at the journal first.
  const plan = { ...outlook.plan, pending: [], adopted, hasUpdates: true, obstacle: null };
  return { ...outlook, plan, pending: [], updates: { steps: rows, aliases: [] } };
}
