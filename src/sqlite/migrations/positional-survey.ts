// Surveys a database without a journal: every `sqliteStateMachine`, and a `sqlDatabase` in command format 1.
import { adoptionOutlook } from '../legacy/migrations/journal-adoption.ts';
import { skippedSteps, whyMisread } from '../legacy/migrations/misread-steps.ts';
import { commandFormatIn, FORMATS, type Format } from '../state/library-state.ts';
import { type AppliedStep, Comparison } from './steps/comparison.ts';
import { doubtAboutStep } from './steps/doubtful-steps.ts';
import type { JournalChange } from './steps/journal.ts';
import { doubtAmong, fingerprintAt, journalOutlook, type Outlook, refusalAmong } from './steps/plans.ts';
import { areReadAlike, labelOf, type Step, type StepList } from './steps/steps.ts';
import { type MemberSteps, type Survey, surveyOf } from './survey.ts';

/** The migrations that a database without a journal has had. */
export interface PositionalFacts {
  readonly format: Format;
  readonly version: number;
}

const NO_UPDATES: JournalChange = { steps: [], aliases: [] };

/** Whether the database is empty, and waits for the log to say how its first steps are to run. */
export function isDeferred({ format, version }: PositionalFacts): boolean {
  return format === FORMATS.provisional && version === 0;
}

export function positionalSurvey(facts: PositionalFacts, member: MemberSteps): Survey {
  const { version } = facts;
  const active = outlookAfter(Math.max(version, member.versionMin), commandFormatIn(facts.format), member);
  const next = nextOutlook(facts, active, member);
  const isAutomatic = isDeferred(facts) || !member.mayHaveJournal;
  const expected = (isAutomatic && next) || active;
  // A leader respects the highest version that a member offers.
  const limiting = isDeferred(facts) ? [] : [active, expected].filter(({ limitsOffer }) => limitsOffer);
  return surveyOf(
    member,
    { active, next, expected },
    {
      version,
      journal: member.mayHaveJournal ? 'inactive' : 'unsupported',
      rows: [],
      offerLimits: limiting.map(({ plan }) => plan),
      warnings: assumptionsAbout(version, active, member),
    },
  );
}

function outlookAfter(count: number, commandFormat: number, member: MemberSteps): Outlook {
  const { steps, remembered, versionMin, mayHaveJournal } = member;
  const applied = remembered.applied(commandFormat === 1 ? 'original' : 'current', count);
  return positionalOutlook(applied, steps, {
    commandFormat,
    versionMin,
    mayHaveJournal,
    memoryPath: remembered.path,
  });
}

function nextOutlook(facts: PositionalFacts, active: Outlook, member: MemberSteps): Outlook | null {
  const { steps, remembered, mayHaveJournal } = member;
  const { format, version } = facts;
  if (isDeferred(facts))
    return mayHaveJournal ? journalOutlook([], steps.current) : outlookAfter(0, 2, member);
  if (format !== FORMATS.secondRules) return null;
  if (mayHaveJournal) return adoptionOutlook(remembered.applied('original', version), active, steps);
  // A positional database leaves format 1 only for a step that needs it, and only if no applied step moves.
  const keepsPositions = steps.original
    .slice(0, version)
    .every(({ name }, at) => steps.current[at]?.name === name);
  return keepsPositions && !areReadAlike(steps, version) ? outlookAfter(version, 2, member) : null;
}

/** After a restore from a backup, no member can tell whether a merged step has shifted the applied ones. */
function assumptionsAbout(version: number, active: Outlook, { steps, remembered }: MemberSteps): string[] {
  const list = active.plan.commandFormat === 1 ? steps.original : steps.current;
  const [last, next] = [list[version - 1], list[version]];
  if (remembered.assumedVersion !== version || !last || !next) return [];
  return [
    `this member's database came from a backup or snapshot, which does not say which migrations it has had. They are taken to be those up to ` +
      `${labelOf(last, version - 1)}. If a step has been inserted before ${labelOf(next, version)} since then, move it to the end before the next activation`,
  ];
}

interface PositionalSettings {
  readonly commandFormat: number;
  readonly versionMin: number;
  readonly mayHaveJournal: boolean;
  /** The file in which the member remembers its steps. */
  readonly memoryPath: string;
}

/**
 * Without a journal, step n creates version n. That is sound only while the applied steps keep their
 * positions.
 */
function positionalOutlook(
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
  const skipped = commandFormat === 1 ? skippedSteps(list, mayHaveJournal) : [];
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
