import type { LogEnd } from '../../common/admin/archive-protocol.ts';
import type { DiskFile } from '../../platform/disk.ts';
import { sizes } from '../../platform/sizes.ts';
import type { Index } from '../../raft/log/entry.ts';
import type { ArchiveFolder } from './folder.ts';
import {
  ARCHIVE_VERSION,
  type Base,
  encodeRecord,
  type GapCause,
  type Head,
  type Moment,
  RecordKind,
} from './format.ts';
import type { FetchedBatch } from './log-source.ts';

/** Where the archive stands in one series. */
export interface Place {
  readonly base: Base;
  /** The last entry of each group that the series has durably. */
  readonly ends: readonly LogEnd[];
  /** The size of the series' files of entries. It is 0 before its first moment. */
  readonly bytes: number;
}

export type ReadBatch = (
  group: number,
  range: { readonly after: LogEnd; readonly to: Index },
) => Promise<FetchedBatch>;

interface OpenFile {
  readonly name: string;
  readonly file: DiskFile;
  readonly base: Base;
  bytes: number;
  hasMoment: boolean;
}

/**
 * Appends moments to the files of an archive. It never changes a byte that it has written. After any failure it begins a new file,
 * whose head names the last durable moment, so whatever follows that moment in the old file is ignored.
 */
export class Recorder {
  /** The latest durable moment. */
  previous: Head['previous'];
  /** Why moments are missing since then. */
  gap: GapCause | null = null;
  readonly #folder: ArchiveFolder;
  readonly #id: string;
  #open: OpenFile | null = null;

  constructor(folder: ArchiveFolder, id: string, previous: Head['previous']) {
    this.#folder = folder;
    this.#id = id;
    this.previous = previous;
  }

  /** Records the entries from a place up to `indexes`, and then their moment. Returns a text if the members cannot supply them. */
  async record(
    place: Place,
    { indexes, ...time }: Pick<Moment, 'date' | 'runMs'> & { readonly indexes: readonly Index[] },
    read: ReadBatch,
  ): Promise<Place | 'dropped' | 'replaced'> {
    const isFull = (this.#open?.bytes ?? 0) >= sizes.archiveFileBytes;
    if (isFull || this.gap !== null || this.#open?.base !== place.base) await this.close();
    let isRecorded = false;
    try {
      const before = this.#open?.bytes ?? 0;
      const open = this.#open ?? (await this.#begin(place, time));
      const ends = [...place.ends];
      for (const [group, to] of indexes.entries())
        for (let end = ends[group] as LogEnd; end.index < to; ends[group] = end) {
          const next = await read(group, { after: end, to });
          if (typeof next === 'string') return next;
          await append(open, RecordKind.batch, next.batch, group);
          end = next.end;
        }
      await open.file.sync();
      await append(open, RecordKind.moment, jsonOf({ ...time, ends } satisfies Moment));
      await open.file.sync();
      open.hasMoment = isRecorded = true;
      this.previous = { file: open.name, date: time.date };
      this.gap = null;
      return { base: place.base, ends, bytes: place.bytes + open.bytes - before };
    } finally {
      if (!isRecorded) await this.close();
    }
  }

  /** A file without a moment is deleted, so that the attempts on a full disk leave nothing. */
  async close(): Promise<void> {
    const open = this.#open;
    this.#open = null;
    await open?.file.close().catch(() => {});
    if (open?.hasMoment === false)
      await this.#folder.disk.remove(this.#folder.pathOf(open.name)).catch(() => {});
  }

  async #begin({ base, bytes }: Place, time: Pick<Moment, 'date' | 'runMs'>): Promise<OpenFile> {
    const { backup, backupBytes, takenAt, isService, groups } = base;
    const head: Head = {
      version: ARCHIVE_VERSION,
      id: this.#id,
      ...{ backup, backupBytes, takenAt, isService, groups },
      ...time,
      isFirst: bytes === 0,
      previous: this.previous,
      gap: this.gap,
    };
    const open = { ...(await this.#folder.create('entries', time.date)), base, bytes: 0, hasMoment: false };
    this.#open = open;
    await append(open, RecordKind.head, jsonOf(head));
    await this.#folder.disk.syncDirectory(this.#folder.path);
    return open;
  }
}

async function append(open: OpenFile, kind: number, payload: Uint8Array, group?: number): Promise<void> {
  const record = encodeRecord(open.bytes, kind, payload, group);
  await open.file.append(record);
  open.bytes += record.length;
}

const jsonOf = (value: object): Buffer => Buffer.from(JSON.stringify(value));
