// The plans of a database without a journal: every `sqliteStateMachine`, and a `sqlDatabase` in command format 1.
import { explainReading, whyMisread } from '../legacy/migrations/misread-steps.ts';
import { type AppliedStep, Comparison } from './steps/comparison.ts';
import { doubtAboutStep } from './steps/doubtful-steps.ts';
import type { JournalChange } from './steps/journal.ts';
import { doubtAmong, type Outlook, refusalAmong } from './steps/plans.ts';
import { hashOf, labelOf, type Step, type StepList } from './steps/steps.ts';

const NO_UPDATES: JournalChange = { steps: [], aliases: [] };

/** Without a journal, members must agree on the position of a step. */
export function fingerprintAt(commandFormat: number, at: number, { hash }: Step): string {
  return hashOf(`${commandFormat} ${at} ${hash}`).slice(0, 16);
}

export interface PositionalSettings {
  readonly commandFormat: number;
  readonly versionMin: number;
  readonly mayHaveJournal: boolean;
  /** The file in which the member remembers its steps. */
  readonly memoryPath: string;
}

/** Without a journal, step n creates version n. That is sound only while the applied steps keep their positions. */
export function positionalOutlook(
  applied: readonly AppliedStep[],
  list: StepList,
  settings: PositionalSettings,
): Outlook {
  const { commandFormat, versionMin, mayHaveJournal } = settings;
  const steps = commandFormat === 1 ? list.original : list.current;
  const comparison = new Comparison(applied, steps);
  const pending = steps.map((step, at) => ({ ...step, at })).slice(applied.length);
  const misreading = commandFormat === 1 ? whyMisread(pending, list, mayHaveJournal) : null;
  const flaw = whyShifted(comparison, steps, settings) ?? refusalAmong(pending) ?? misreading;
  const plan = {
    commandFormat,
    applied: applied.length,
    required: versionMin,
    listed: steps.length,
    pending: pending.map((step) => ({
      name: labelOf(step, step.at),
      fingerprint: fingerprintAt(commandFormat, step.at, step),
    })),
    adopted: [],
    hasUpdates: false,
    obstacle: flaw ?? doubtAmong(pending, steps),
  };
  const names = new Set(steps.map(({ name }) => name));
  const skipped = list.current
    .filter(({ name }) => !names.has(name))
    .map(({ name }) => `migration ${name} is not run, ${explainReading(mayHaveJournal)}`);
  // A member runs its initial steps before it knows whether its cluster is new, so they cannot be held back.
  const initial = applied.slice(0, versionMin).flatMap((_, at) => doubtAboutStep(list.current, at) ?? []);
  const warnings = [...comparison.warnings, ...skipped, ...initial];
  return { plan, comparison, pending, updates: NO_UPDATES, warnings, limitsOffer: flaw !== null };
}

function whyShifted(
  comparison: Comparison,
  steps: readonly Step[],
  settings: PositionalSettings,
): string | null {
  const at = comparison.matches.findIndex((match, position) => position < steps.length && match !== position);
  const override = `If the list is right as it is, delete ${settings.memoryPath} and restart`;
  const step = steps[at];
  if (step === undefined) return comparison.obstacle && `${comparison.obstacle}. ${override}`;
  const moved = step.name === null ? 'another step' : comparison.labelOf(at);
  const journal = settings.mayHaveJournal ? ', or start the journal with `kontiki upgrade --journal`' : '';
  return (
    `migration ${labelOf(step, at)} stands where ${moved} was applied, so a step would be skipped or repeated, and no ` +
    `migration is applied. Keep the applied steps in their order and put new ones after them${journal}. ${override}`
  );
}
