// Finds out which moments of an archive are intact, and for which dates they stand.
import { codeOf, messageOf } from '../../platform/thrown-value.ts';
import { RecoveryRefused } from '../../storage/errors.ts';
import {
  type VerifiedBackup,
  type VerifiedFile,
  withBackupGroups,
} from '../../storage/offline/backup-file.ts';
import { type FileSurvey, type Reading, readHead, surveyFile } from './entries-file.ts';
import { type Base, clusterOf, expiredName, type Head, kindOf, type Moment } from './format.ts';

export interface HeadedFile {
  readonly name: string;
  readonly head: Head;
}

export interface Series {
  readonly base: Base;
  readonly files: readonly [HeadedFile, ...HeadedFile[]];
}

/** The intact moments of one file. The backup and all entries up to them exist. */
export interface Span extends HeadedFile {
  readonly moments: readonly Moment[];
  readonly last: Moment;
  readonly bytes: number;
  /** The archive has recorded no other moment between the last one and this date. It is infinite for a cluster's latest moment. */
  readonly until: number;
}

export interface SeriesSurvey {
  readonly series: Series;
  readonly spans: readonly Span[];
  /** Why the series has no further moments, although some were recorded. Null if it is whole. */
  readonly damage: string | null;
}

const WHY_UNLISTED: Readonly<Record<string, string>> = {
  ENOENT: 'there is no such folder',
  ENOTDIR: 'it is a file, but only the folder of `kontiki archive` has entries and moments',
};

/** The files of an archive at one time. Only their heads have been read. */
export class Catalogue {
  readonly reading: Reading;
  /** The names of the archive's own files, in the order of their creation. */
  readonly names: readonly string[];
  /** Those that are being deleted are left out. */
  readonly series: readonly Series[];
  /** The files of entries, with null for a head that is torn or damaged. */
  readonly heads: ReadonlyMap<string, Head | null>;
  /** The last file whose head names a file as that of its previous moment. */
  readonly #successors = new Map<string, Head>();

  /** @throws RecoveryRefused if the folder cannot be read, or has another version. */
  static async read(reading: Reading): Promise<Catalogue> {
    const listed = await reading.disk.list(reading.folder).catch((cause: unknown) => {
      const why = WHY_UNLISTED[String(codeOf(cause))] ?? messageOf(cause);
      throw new RecoveryRefused('unreadable', `${reading.folder}: ${why}`, { cause });
    });
    const names = listed.filter((name) => kindOf(name) !== undefined);
    const heads = new Map<string, Head | null>();
    for (const name of names)
      if (kindOf(name) === 'entries') heads.set(name, await readHead(reading, name).catch(nullWhenDeleted));
    return new Catalogue(reading, names, heads);
  }

  private constructor(reading: Reading, names: readonly string[], heads: ReadonlyMap<string, Head | null>) {
    this.reading = reading;
    this.names = names;
    this.heads = heads;
    const existing = new Set(names);
    const files = [...heads].flatMap(([name, head]) =>
      head === null || existing.has(expiredName(head.backup)) ? [] : { name, head },
    );
    for (const { head } of files) if (head.previous !== null) this.#successors.set(head.previous.file, head);
    this.series = [...Map.groupBy(files, ({ head }) => head.backup).values()].map((own) => {
      const [first, ...others] = own as [HeadedFile, ...HeadedFile[]];
      return { base: first.head, files: [first, ...others] };
    });
  }

  /** The series of each cluster. */
  get clusters(): (readonly Series[])[] {
    return [...Map.groupBy(this.series, ({ base }) => clusterOf(base)).values()];
  }

  /**
   * Reads the entries of a series, but not its backup.
   *
   * **Why no other data is returned.** A file counts only if its head names exactly the moment at which the files before it end. So every
   * moment of a span has all entries from the backup up to it, and each of those has passed its checksum.
   */
  async survey(series: Series): Promise<SeriesSurvey> {
    const spans: Span[] = [];
    const end = (damage: string | null): SeriesSurvey => ({ series, spans, damage });
    if (!this.names.includes(series.base.backup)) return end(`${series.base.backup} is missing`);
    for (const file of series.files) {
      const { isFirst, previous } = file.head;
      const follows = spans.length === 0 ? isFirst : previous?.file === spans.at(-1)?.name;
      if (!follows) return end(this.#whyUnusable(previous?.file ?? ''));
      const { span, damage } = await this.#surveyFile(file);
      if (span !== null) spans.push(span);
      if (damage !== null) return end(damage);
    }
    return end(null);
  }

  async #surveyFile(
    file: HeadedFile,
  ): Promise<{ readonly span: Span | null; readonly damage: string | null }> {
    const lastDate = this.#successors.get(file.name)?.previous?.date;
    const found = await this.#momentsIn(file.name);
    const moments = found.moments.filter(({ date }) => date <= (lastDate ?? date));
    const last = moments.at(-1);
    const damage = damageOf(file.name, found, lastDate === undefined ? null : last?.date === lastDate);
    if (last === undefined) return { span: null, damage };
    const until = damage === null ? await this.#until(file, last) : last.date;
    return { span: { ...file, moments, last, bytes: found.bytes, until }, damage };
  }

  /** @throws RecoveryRefused unless the backup is intact, and is the one that the entries follow. */
  withBackup<T>({ backup, groups }: Base, use: (file: VerifiedFile) => Promise<T>): Promise<T> {
    const { disk, folder, signal, onRead } = this.reading;
    const identify = (one: { clusterId: string; index: number; digest: string }): string =>
      `${one.clusterId} ${one.index} ${one.digest}`;
    return withBackupGroups(disk, `${folder}/${backup}`, signal, (file) => {
      if (file.groups.map(({ header }) => identify(header)).join() === groups.map(identify).join())
        return use({ ...file, groups: file.groups.map((one) => observed(one, onRead)) });
      throw new RecoveryRefused('damaged', `${folder}/${backup} has been replaced by another backup`);
    });
  }

  /** Like `survey`, and reads the backup too. */
  async verify(series: Series): Promise<SeriesSurvey> {
    const survey = await this.survey(series);
    if (survey.spans.length === 0) return survey;
    try {
      return await this.withBackup(series.base, async () => survey);
    } catch (error) {
      if (!(error instanceof RecoveryRefused)) throw error;
      return { series, spans: [], damage: error.message.replace(/\. Use another backup\.$/, '') };
    }
  }

  /** Whether a file is only what a crash before its first moment has left. */
  async isUnfinished(name: string): Promise<boolean> {
    if (this.#successors.has(name)) return false;
    const { moments, damagedAt } = await this.#momentsIn(name);
    return moments.length === 0 && damagedAt === null;
  }

  /** A running archive deletes its newest file only if that has failed to get a moment, as on a full disk. */
  async #momentsIn(name: string): Promise<FileSurvey> {
    const isNewest = name === this.names.findLast((one) => kindOf(one) === 'entries');
    const reading = surveyFile(this.reading, name);
    const found = await (isNewest ? reading.catch(nullWhenDeleted) : reading);
    return found ?? { moments: [], bytes: 0, damagedAt: null };
  }

  #whyUnusable(name: string): string {
    return this.heads.has(name) ? `the beginning of ${name} is damaged` : `${name} is missing`;
  }

  async #until(file: HeadedFile, last: Moment): Promise<number> {
    if (await this.#isLatest(file)) return Number.POSITIVE_INFINITY;
    const successor = this.#successors.get(file.name);
    return successor?.gap === null ? successor.date : last.date;
  }

  async #isLatest({ name, head }: HeadedFile): Promise<boolean> {
    const successor = this.#successors.get(name) ?? this.#headAfterExpired(name);
    const isReplaced = successor !== undefined && clusterOf(successor) !== clusterOf(head);
    for (const [other, later] of this.heads) {
      if (other <= name || (isReplaced && (later === null || clusterOf(later) !== clusterOf(head)))) continue;
      if ((later?.previous?.file ?? name) !== name || !(await this.isUnfinished(other))) return false;
    }
    return true;
  }

  /**
   * The first files of a new cluster expire, while those of the former cluster stay. Returns the head that now follows a file, unless it
   * shows that the former cluster may have had a later file, which is lost.
   */
  #headAfterExpired(name: string): Head | undefined {
    const [, next] = this.heads.entries().find(([other]) => other > name) ?? [];
    if (!next?.previous) return undefined;
    return next.gap !== 'groups-changed' || next.previous.file === name ? next : undefined;
  }
}

function observed(backup: VerifiedBackup, onRead: Reading['onRead']): VerifiedBackup {
  async function* content(): AsyncGenerator<Uint8Array> {
    for await (const chunk of backup.content()) {
      onRead?.(chunk.length);
      yield chunk;
    }
  }
  return { ...backup, content };
}

/** @param isWhole - Whether the file ends with the moment that a later head names, or null if none does. */
function damageOf(name: string, { damagedAt }: FileSurvey, isWhole: boolean | null): string | null {
  if (isWhole === true) return null;
  if (damagedAt !== null) return `${name} is damaged at byte ${damagedAt}`;
  return isWhole === false ? `the end of ${name} is missing or damaged` : null;
}

/** A running archive deletes old files at any time. */
function nullWhenDeleted(error: unknown): null {
  if (error instanceof RecoveryRefused && codeOf(error.cause) === 'ENOENT') return null;
  throw error;
}
