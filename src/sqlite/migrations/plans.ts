// Works out what an activation would do, from a member's steps and those that its database has had.
import type { MigrationPlan, PlannedStep } from '../../node/base/migrations.ts';
import { type AppliedStep, Comparison } from './comparison.ts';
import { doubtAboutStep } from './doubtful-steps.ts';
import type { JournalChange, NewRow } from './journal.ts';
import {
  functionPositions,
  hashOf,
  identityOf,
  labelOf,
  runAlike,
  type Step,
  type StepList,
  stepOf,
} from './steps.ts';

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

const NO_UPDATES: JournalChange = { steps: [], aliases: [] };

/** Without a journal, members must agree on the position of a step. */
export function fingerprintAt(commandFormat: number, at: number, { hash }: Step): string {
  return hashOf(`${commandFormat} ${at} ${hash}`).slice(0, 16);
}

export function fingerprintOf(step: Step, at: number, list: readonly Step[]): string {
  const text = typeof step.body === 'string' ? step.hash : `function ${functionPositions(list).indexOf(at)}`;
  return hashOf(`journal ${text} ${labelOf(step, at)}`).slice(0, 16);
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
  const { commandFormat, versionMin } = settings;
  const steps = commandFormat === 1 ? list.original : list.current;
  const comparison = new Comparison(applied, steps);
  const pending = steps.map((step, at) => ({ ...step, at })).slice(applied.length);
  const misreading = commandFormat === 1 ? whyMisread(pending, list, settings) : null;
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
    .map(({ name }) => `migration ${name} is not run, ${explainReading(settings)}`);
  // A member runs its initial steps before it knows whether its cluster is new, so they cannot be held back.
  const initial = applied.slice(0, versionMin).flatMap((_, at) => doubtAboutStep(list.current, at) ?? []);
  const warnings = [...comparison.warnings, ...skipped, ...initial];
  return { plan, comparison, pending, updates: NO_UPDATES, warnings, limitsOffer: flaw !== null };
}

export function rowOf(step: PlacedStep, origin: NewRow['origin'], list: readonly Step[]): NewRow {
  const source = typeof step.body === 'string' ? step.body : functionPositions(list).indexOf(step.at);
  return { identities: [identityOf(step)], origin, source };
}

export function refusalAmong(pending: readonly PlacedStep[]): string | null {
  const step = pending.find(({ refusal }) => refusal !== null);
  return step === undefined ? null : `migration ${labelOf(step, step.at)} ${step.refusal}`;
}

function doubtAmong(pending: readonly PlacedStep[], steps: readonly Step[]): string | null {
  const doubt = pending.map(({ at }) => doubtAboutStep(steps, at)).find((one) => one !== null);
  return doubt === undefined ? null : `${doubt}. Until then, no migration is applied`;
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

function whyMisread(
  pending: readonly PlacedStep[],
  list: StepList,
  settings: PositionalSettings,
): string | null {
  const keys = new Set(pending.map(({ name, hash }) => `${hash} ${name}`));
  const intended = list.current
    .filter(({ name, hash }) => keys.has(`${hash} ${name}`))
    .slice(-pending.length);
  const step = pending.find((one, at) => !runAlike(one, intended[at]));
  if (step === undefined) return null;
  return `migration ${labelOf(step, step.at)} would not run as intended, ${explainReading(settings)}`;
}

function explainReading({ mayHaveJournal }: PositionalSettings): string {
  const remedy = mayHaveJournal
    ? 'Upgrade every member, and run `kontiki upgrade --journal`'
    : 'Give it that form and a name that sorts last, or upgrade every member and activate stamps';
  return (
    'because this cluster still reads migrations as Kontiki 0.3.0 did: numbered .sql files in UTF-8, without ' +
    `"down" parts or a COMMIT before their BEGIN. ${remedy}`
  );
}
