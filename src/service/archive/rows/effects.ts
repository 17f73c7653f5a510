// Follows a definition's entries through all series of a cluster.
import { InvalidOptions } from '../../../common/errors.ts';
import type { GroupId } from '../../../raft/identity.ts';
import type { Index } from '../../../raft/log/entry.ts';
import { RecoveryRefused } from '../../../storage/errors.ts';
import type { VerifiedBackup } from '../../../storage/offline/backup-file.ts';
import type { Catalogue, Series, SeriesSurvey } from '../catalogue.ts';
import type { Base } from '../format.ts';
import { recordedIn } from '../past.ts';
import { GAP_CAUSES } from '../ranges.ts';
import { type Effect, RowReplay } from './row-replay.ts';

/** The series of one cluster that are to be read, from the oldest on. */
export interface DefinitionPast {
  readonly catalogue: Catalogue;
  readonly series: readonly Series[];
  /** Default: `machine` for a service, and otherwise the only group. */
  readonly group?: GroupId | undefined;
}

export interface DatedEffect extends Effect {
  /** The date of the first moment that has the entry. */
  readonly date: number;
}

/** The archive lacks the entries between two dates. `from` is null at its beginning, and `to` at its end. */
export interface MissingEntries {
  readonly from: number | null;
  readonly to: number | null;
  readonly why: string;
}

/** Returns -1 if the series lacks the definition's group. */
export function positionOf({ isService, groups }: Base, group: GroupId | undefined): number {
  return groups.findIndex((one) => one.group === (group ?? (isService ? 'machine' : one.group)));
}

/**
 * Yields the effects of the entries in batches, each entry once, and the gaps between them.
 *
 * @param onBackup - Gets the backup at which the entries begin, and that after each gap.
 * @throws InvalidOptions if no series holds a definition with `replicate: 'writes'`.
 */
export async function* effectsIn(
  past: DefinitionPast,
  onBackup: (backup: VerifiedBackup) => Promise<void> = async () => {},
): AsyncGenerator<readonly DatedEffect[] | MissingEntries> {
  const walk = new Walk(past, onBackup);
  for (const series of past.series) yield* walk.through(series);
  yield* walk.end();
}

class Walk {
  readonly #past: DefinitionPast;
  readonly #onBackup: (backup: VerifiedBackup) => Promise<void>;
  #replay: RowReplay | null = null;
  #index: Index = 0;
  #last: { readonly file: string; readonly date: number } | null = null;
  /** Why the entries after `#last` could not be read. */
  #obstacle: Error | null = null;

  constructor(past: DefinitionPast, onBackup: (backup: VerifiedBackup) => Promise<void>) {
    this.#past = past;
    this.#onBackup = onBackup;
  }

  async *through(series: Series): AsyncGenerator<readonly DatedEffect[] | MissingEntries> {
    const group = positionOf(series.base, this.#past.group);
    if (group < 0) return;
    const survey = await this.#past.catalogue.survey(series);
    const { head } = series.files[0];
    const last = survey.spans.at(-1);
    const follows = head.previous?.file === this.#last?.file && [null, 'clock-jumped'].includes(head.gap);
    if (last !== undefined && (this.#replay === null || this.#obstacle !== null || !follows)) {
      const why = this.#obstacle?.message ?? (this.#last && GAP_CAUSES[head.gap ?? 'damage']);
      if (!(await this.#load(series, group))) return;
      if (why !== null) yield { from: this.#last?.date ?? null, to: head.date, why };
    }
    if (last !== undefined) {
      yield* this.#effectsOf(survey, group);
      this.#last = { file: last.name, date: last.last.date };
    }
    if (survey.damage !== null) this.#obstacle = new RecoveryRefused('damaged', survey.damage);
  }

  *end(): Generator<MissingEntries> {
    if (this.#last === null)
      throw (
        this.#obstacle ??
        new InvalidOptions([`the archive has no moment of the group ${this.#past.group ?? 'machine'}`])
      );
    if (this.#obstacle !== null) yield { from: this.#last.date, to: null, why: this.#obstacle.message };
  }

  /** Returns false if the backup is damaged, or precedes `replicate: 'writes'`. */
  async #load({ base }: Series, group: number): Promise<boolean> {
    try {
      await this.#past.catalogue.withBackup(base, async ({ groups }) => {
        const backup = groups[group] as VerifiedBackup;
        this.#replay = await RowReplay.after(backup);
        this.#index = backup.header.index;
        await this.#onBackup(backup);
      });
      this.#obstacle = null;
      return true;
    } catch (error) {
      if (!(error instanceof RecoveryRefused || error instanceof InvalidOptions)) throw error;
      this.#obstacle = error;
      return false;
    }
  }

  async *#effectsOf(survey: SeriesSurvey, group: number): AsyncGenerator<readonly DatedEffect[]> {
    const moments = survey.spans.flatMap((span) => span.moments);
    let at = 0;
    const dateOf = (index: Index): number => {
      while ((moments[at]?.ends[group]?.index ?? index) < index) at += 1;
      return moments[at]?.date ?? 0;
    };
    for await (const recorded of recordedIn(this.#past.catalogue, survey, group)) {
      const effects: DatedEffect[] = [];
      for (const entry of 'entries' in recorded ? recorded.entries : []) {
        if (entry.index <= this.#index) continue;
        this.#index = entry.index;
        const effect = this.#replay?.apply(entry);
        if (effect) effects.push(Object.assign(effect, { date: dateOf(entry.index) }));
      }
      if (effects.length > 0) yield effects;
    }
  }
}
