import type { MigrationPlan, MigrationView } from '../../node/base/migrations.ts';
import { VERSION_MAX } from '../../storage/library-format.ts';
import { adoptionOutlook } from '../legacy/migrations/journal-adoption.ts';
import { commandFormatIn, FORMATS, type Format, LATEST_COMMAND_FORMAT } from '../state/library-state.ts';
import { fingerprintAt, positionalOutlook } from './positional-plans.ts';
import type { JournalRow } from './steps/journal.ts';
import { fingerprintOf, journalOutlook, type Outlook } from './steps/plans.ts';
import type { RememberedSteps } from './steps/remembered-steps.ts';
import { areReadAlike, labelOf, type StepList } from './steps/steps.ts';

/** The migrations that a database has had. */
export interface SchemaFacts {
  readonly format: Format;
  readonly version: number;
  readonly journal: readonly JournalRow[] | null;
}

/** The migrations of a member. */
export interface MemberSteps {
  readonly steps: StepList;
  readonly remembered: RememberedSteps;
  readonly versionMin: number;
  readonly mayHaveJournal: boolean;
}

/** Whether the database is empty, and waits for the log to say how its first steps are to run. */
export function isDeferred({ format, version }: Omit<SchemaFacts, 'journal'>): boolean {
  return format === FORMATS.provisional && version === 0;
}

/** Compares a member's migrations with one state of its database, in the active command format and in the next. */
export class Survey {
  readonly active: Outlook;
  readonly next: Outlook | null;
  readonly view: MigrationView;
  readonly #facts: SchemaFacts;
  readonly #member: MemberSteps;

  constructor(facts: SchemaFacts, member: MemberSteps) {
    this.#facts = facts;
    this.#member = member;
    const { format, journal, version } = facts;
    const commandFormat = commandFormatIn(format);
    this.active =
      journal === null
        ? this.#positional(commandFormat, Math.max(version, member.versionMin))
        : journalOutlook(journal, member.steps.current, commandFormat);
    this.next = this.#nextOutlook();
    this.view = this.#viewOf();
  }

  /** The outlook of a cluster whose members all run this code, and whose operator asks for nothing. */
  get expected(): Outlook {
    const isAutomatic = isDeferred(this.#facts) || !this.#member.mayHaveJournal;
    return (isAutomatic && this.next) || this.active;
  }

  #positional(commandFormat: number, count: number): Outlook {
    const { steps, remembered, versionMin, mayHaveJournal } = this.#member;
    const applied = remembered.applied(commandFormat === 1 ? 'original' : 'current', count);
    return positionalOutlook(applied, steps, {
      commandFormat,
      versionMin,
      mayHaveJournal,
      memoryPath: remembered.path,
    });
  }

  #nextOutlook(): Outlook | null {
    const { steps, remembered, mayHaveJournal } = this.#member;
    const { format, version } = this.#facts;
    if (isDeferred(this.#facts))
      return mayHaveJournal ? journalOutlook([], steps.current) : this.#positional(2, 0);
    if (format !== FORMATS.secondRules) return null;
    if (mayHaveJournal) return adoptionOutlook(remembered.applied('original', version), this.active, steps);
    // A positional database leaves format 1 only for a step that needs it, and only if no applied step moves.
    const keepsPositions = steps.original
      .slice(0, version)
      .every(({ name }, at) => steps.current[at]?.name === name);
    return keepsPositions && !areReadAlike(steps, version) ? this.#positional(2, version) : null;
  }

  /** Only a database that has a journal, or is about to be created with one, can take the latest format. */
  #latestPlan(): MigrationPlan | null {
    const { plan } = this.expected;
    if (!this.#member.mayHaveJournal || plan.commandFormat !== 2) return null;
    return { ...plan, commandFormat: LATEST_COMMAND_FORMAT, changesFormat: this.#facts.journal !== null };
  }

  #viewOf(): MigrationView {
    const { steps, mayHaveJournal } = this.#member;
    const { version, journal } = this.#facts;
    // The commands of `sqlDatabase` do not depend on the schema, so it also runs on one that is later than its steps.
    const accepted = mayHaveJournal
      ? [Math.max(steps.original.length, version), VERSION_MAX, VERSION_MAX]
      : [steps.original.length, steps.current.length];
    const offered = [...accepted];
    // Leaders of 0.3.0 compare no fingerprints, but they respect the highest version that a member offers.
    for (const { plan, limitsOffer } of journal === null && !isDeferred(this.#facts)
      ? [this.active, this.expected]
      : [])
      if (limitsOffer) offered[plan.commandFormat - 1] = plan.applied;
    return {
      plan: this.active.plan,
      next: this.next?.plan ?? null,
      latest: this.#latestPlan(),
      prefersNext: this.expected === this.next,
      accepted,
      offered,
      fingerprints: this.#fingerprints(),
      snapshotIndex: journal?.findLast(({ origin }) => origin === 'unverified')?.index ?? 0,
      status: this.#status(),
    };
  }

  #fingerprints(): string[] {
    const { steps, mayHaveJournal } = this.#member;
    // An applied step that has shifted is reported at the position at which it ran.
    const matches = this.active.plan.commandFormat === 1 ? this.active.comparison.matches : [];
    return [
      ...steps.original.map((step, at) => fingerprintAt(1, at, steps.original[matches[at] ?? at] ?? step)),
      ...steps.current.map((step, at) =>
        mayHaveJournal ? fingerprintOf(step, at, steps.current) : fingerprintAt(2, at, step),
      ),
    ];
  }

  #status(): MigrationView['status'] {
    const { steps, remembered, mayHaveJournal } = this.#member;
    const { journal } = this.#facts;
    const { plan, comparison, warnings } = this.expected;
    // Before the journal begins, the operator must see what will be pending afterwards.
    const shown = this.next ?? this.active;
    const list = shown.plan.commandFormat === 1 ? steps.original : steps.current;
    const pending = new Set(shown.comparison.pending);
    return {
      journal: journal === null ? (mayHaveJournal ? 'inactive' : 'unsupported') : 'active',
      applied: shown.comparison.matches.map((_, at) => ({
        name: comparison.labelOf(at),
        isVerified: journal?.[at]?.origin === 'logged',
      })),
      pending: list.flatMap((step, at) =>
        pending.has(at) ? { name: labelOf(step, at), hash: step.hash } : [],
      ),
      obstacle: plan.obstacle,
      warnings: [...steps.warnings, ...remembered.warnings, ...warnings, ...this.#assumptions()],
    };
  }

  /** After a restore from a backup, no member can tell whether a merged step has shifted the applied ones. */
  #assumptions(): string[] {
    const { steps, remembered } = this.#member;
    const { version, journal } = this.#facts;
    const list = this.active.plan.commandFormat === 1 ? steps.original : steps.current;
    const [last, next] = [list[version - 1], list[version]];
    if (journal !== null || remembered.assumedVersion !== version || !last || !next) return [];
    return [
      `this member's database came from a backup or snapshot, which does not say which migrations it has had. They are taken to be those up to ` +
        `${labelOf(last, version - 1)}. If a step has been inserted before ${labelOf(next, version)} since then, move it to the end before the next activation`,
    ];
  }
}
