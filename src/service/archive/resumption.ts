import { Catalogue } from './catalogue.ts';
import type { ArchiveFolder } from './folder.ts';
import type { Head } from './format.ts';
import type { Place } from './recorder.ts';

/** What a folder holds when an archive starts on it. */
export interface Resumption {
  /** Null for a new folder. */
  readonly id: string | null;
  readonly runMs: number;
  /** The latest moment, and its series. Both are null if there is none, or it is damaged. */
  readonly previous: Head['previous'];
  readonly place: Place | null;
  readonly damage: string | null;
}

/** Verifies the latest series, because every further moment of it would depend on all of its files. */
export async function resumptionOf({ disk, path }: ArchiveFolder, signal: AbortSignal): Promise<Resumption> {
  const catalogue = await Catalogue.read({ disk, folder: path, signal });
  const { id = null, runMs = 0 } = catalogue.series.at(-1)?.files.at(-1)?.head ?? {};
  const anew = (damage: string | null): Resumption => ({ id, runMs, previous: null, place: null, damage });
  for (const series of catalogue.series.toReversed()) {
    const { spans, damage } = await catalogue.verify(series);
    const span = spans.at(-1);
    if (damage !== null) return anew(damage);
    if (span === undefined) continue;
    if (Number.isFinite(span.until)) return anew(`a file after ${span.name} is missing or damaged`);
    // A process that has crashed may not have synced its last moment, which the next file will name.
    const file = await disk.open(`${path}/${span.name}`);
    await file.sync().finally(() => file.close());
    const bytes = spans.reduce((sum, one) => sum + one.bytes, 0);
    return {
      id,
      runMs: Math.max(runMs, span.last.runMs),
      previous: { file: span.name, date: span.last.date },
      place: { base: series.base, ends: span.last.ends, bytes },
      damage: null,
    };
  }
  return anew(null);
}
