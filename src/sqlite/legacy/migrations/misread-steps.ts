// Finds the pending steps that command format 1, which reads files as release 0.3.0 did, would run wrongly.
import type { PlacedStep } from '../../migrations/steps/plans.ts';
import { labelOf, runAlike, type StepList } from '../../migrations/steps/steps.ts';

export function whyMisread(
  pending: readonly PlacedStep[],
  list: StepList,
  mayHaveJournal: boolean,
): string | null {
  const keys = new Set(pending.map(({ name, hash }) => `${hash} ${name}`));
  const intended = list.current
    .filter(({ name, hash }) => keys.has(`${hash} ${name}`))
    .slice(-pending.length);
  const step = pending.find((one, at) => !runAlike(one, intended[at]));
  if (step === undefined) return null;
  return `migration ${labelOf(step, step.at)} would not run as intended, ${explainReading(mayHaveJournal)}`;
}

/** Returns a warning for each step that command format 1 does not read at all. */
export function skippedSteps({ original, current }: StepList, mayHaveJournal: boolean): string[] {
  const names = new Set(original.map(({ name }) => name));
  return current
    .filter(({ name }) => !names.has(name))
    .map(({ name }) => `migration ${name} is not run, ${explainReading(mayHaveJournal)}`);
}

function explainReading(mayHaveJournal: boolean): string {
  const remedy = mayHaveJournal
    ? 'Upgrade every member, and run `kontiki upgrade --journal`'
    : 'Give it that form and a name that sorts last, or upgrade every member and activate stamps';
  return (
    'because this cluster still reads migrations as Kontiki 0.3.0 did: numbered .sql files in UTF-8, without ' +
    `"down" parts or a COMMIT before their BEGIN. ${remedy}`
  );
}
