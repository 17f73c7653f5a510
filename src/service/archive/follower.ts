import { type ArchiveReport, FOLDER_LENGTH_MAX } from '../../common/admin/archive-protocol.ts';
import { AdminRefused } from '../../common/admin/errors.ts';
import { BackupFailed } from '../../common/errors.ts';
import { backoffMs } from '../../platform/backoff.ts';
import type { Clock } from '../../platform/clock.ts';
import { codeOf } from '../../platform/thrown-value.ts';
import type { ClusterId, GroupId } from '../../raft/identity.ts';
import type { Index } from '../../raft/log/entry.ts';
import { areOf, type Barriers, takeBarriers } from './barriers.ts';
import { Chore, RETRY } from './chore.ts';
import type { ArchiveFolder } from './folder.ts';
import { type Base, clusterOf, expiredName, type GapCause, type Moment } from './format.ts';
import type { LogSource } from './log-source.ts';
import { MomentClock } from './moment-clock.ts';
import { beginSeries, whyNewBackup } from './new-series.ts';
import { dateText, GAP_CAUSES } from './ranges.ts';
import { type Place, type ReadBatch, Recorder } from './recorder.ts';
import type { Resumption } from './resumption.ts';
import { prune } from './retention.ts';

export interface ArchiveLog {
  info(message: string): void;
  warn(message: string): void;
}

export interface FollowerParts {
  readonly folder: ArchiveFolder;
  readonly source: LogSource;
  readonly clock: Clock;
  readonly log: ArchiveLog;
  /** See `takeBarriers`. */
  readonly group: GroupId | undefined;
  readonly clusterId: ClusterId | undefined;
  readonly keepMs: number | undefined;
  /** Ends a backup or a deletion in progress. */
  readonly signal: AbortSignal;
  onFailed(doing: string, error: unknown): void;
}

/**
 * Decides what an archive records next.
 *
 * **What a moment promises.** Its entries end at read barriers (dissertation 6.4), so it holds every command that was acknowledged before
 * its round began. Its date is read after the last barrier, so it holds none that was proposed after that date.
 *
 * A new backup is taken while the moments of the current series go on, so it leaves no gap. The members hold the log from before it
 * begins, and the new series fetches those entries again.
 */
export class Follower {
  /** Whether this process has ever had every committed entry. */
  hasCaughtUp = false;
  /** Whether it had them at the end of the latest round that has not failed, and owes no backup. */
  isCurrent = false;
  readonly #parts: FollowerParts;
  readonly #id: string;
  readonly #recorder: Recorder;
  readonly #dates: MomentClock;
  readonly #backups: Chore;
  readonly #deletions: Chore;
  #current: Place | null;
  /** The next series, from the beginning of its backup to its first moment. It has no place until the backup is verified. */
  #next: { readonly barriers: Barriers; place: Place | null } | null = null;
  /** The latest backup whose entries the members had dropped, and how many did so in a row. Null once a series has begun. */
  #abandoned: { readonly base: Base; readonly count: number; readonly retryAt: number } | null = null;
  #caughtUpAt: number;
  #pin: ClusterId | undefined;
  /** The `runMs` of the first moment of the next series that can replace older ones. */
  #pruneRunMs = 0;

  constructor(parts: FollowerParts, found: Resumption & { readonly id: string }) {
    const { clock, folder } = parts;
    this.#parts = parts;
    this.#id = found.id;
    this.#pin = parts.clusterId;
    this.#recorder = new Recorder(folder, found.id, found.previous);
    this.#dates = new MomentClock(clock, { date: found.previous?.date ?? 0, runMs: found.runMs });
    this.#backups = new Chore(clock, (error) => parts.onFailed('take a backup', error));
    this.#deletions = new Chore(clock, (error) => {
      this.#pruneRunMs = 0;
      parts.onFailed('delete old files', error);
    });
    this.#current = found.place;
    this.#caughtUpAt = clock.now();
    if (found.damage !== null) this.#endSeries('damage', found.damage);
  }

  /** Takes the barriers of a moment, and records it if any group has new entries. */
  async round(signal: AbortSignal): Promise<void> {
    const { source, clock, group } = this.#parts;
    this.#pruneIfDue();
    const beganAt = clock.now();
    const known = this.#current?.base.groups ?? [];
    const barriers = await takeBarriers(source, { group, known }, this.#reportFor, signal);
    this.#refuseOtherCluster(barriers);
    const time = this.#readClock();
    this.#dropOtherClusters(barriers);
    const place = this.#placeToFollow();
    const isRecorded = place !== null && (await this.#record(place, { barriers, time }, signal));
    if (isRecorded) {
      this.#caughtUpAt = beganAt;
      if (!this.hasCaughtUp) this.#parts.log.info(`The archive follows cluster ${clusterOf(place.base)}.`);
      this.hasCaughtUp = true;
    }
    if (!this.#parts.signal.aborted) this.#backUpIfDue(barriers, time.date);
    this.isCurrent = isRecorded && this.#next === null;
  }

  async close(): Promise<void> {
    await Promise.all([this.#backups.ended, this.#deletions.ended]);
    await this.#recorder.close();
  }

  /** The pin guards against wrong endpoints at the start. A later restore is followed all the same. */
  #refuseOtherCluster({ marks }: Barriers): void {
    if (this.#pin !== undefined && !marks.some(({ clusterId }) => clusterId === this.#pin))
      throw new AdminRefused(`the members belong to cluster ${marks[0]?.clusterId}, not to ${this.#pin}`, {
        reason: 'wrong-cluster',
      });
    this.#pin = undefined;
  }

  #readClock(): Pick<Moment, 'date' | 'runMs'> {
    const { jumpMs, ...time } = this.#dates.read();
    if (jumpMs !== 0) {
      const distance = `${jumpMs > 0 ? 'forward' : 'back'} by ${Math.round(Math.abs(jumpMs) / 1000)} s`;
      this.#parts.log.warn(
        `The clock has jumped ${distance}, so a new range begins at ${dateText(time.date)}.`,
      );
      this.#recorder.gap ??= 'clock-jumped';
    }
    return time;
  }

  #dropOtherClusters(barriers: Barriers): void {
    const next = this.#next?.place;
    if (next && !areOf(barriers, next.base)) this.#next = null;
    const base = this.#current?.base;
    if (base === undefined || areOf(barriers, base)) return;
    const { clusterId } = barriers.marks[0] ?? {};
    this.#endSeries(
      'groups-changed',
      clusterId === clusterOf(base)
        ? 'the groups of the cluster have changed'
        : `cluster ${clusterId} has replaced cluster ${clusterOf(base)}, whose files are kept`,
    );
  }

  /** The current series goes on until it has every entry of the next backup, so that the history of a row misses none. */
  #placeToFollow(): Place | null {
    const [current, next] = [this.#current, this.#next?.place];
    if (!next) return current;
    const hasAll = current?.ends.every(({ index }, at) => index >= (next.ends[at]?.index ?? 0)) ?? true;
    return hasAll ? next : current;
  }

  /** Returns whether the archive now has every entry up to the barriers. */
  async #record(
    place: Place,
    { barriers, time }: { readonly barriers: Barriers; readonly time: Pick<Moment, 'date' | 'runMs'> },
    signal: AbortSignal,
  ): Promise<boolean> {
    const indexes = barriers.marks.map(({ index }) => index);
    const distances = indexes.map((index, at) => index - (place.ends[at]?.index ?? 0));
    const isNext = place !== this.#current;
    if (distances.some((distance) => distance < 0)) {
      // The next backup may have ended after these barriers were taken. But no barrier precedes an earlier one.
      if (!isNext) this.#endSeries('log-replaced');
      return false;
    }
    const isIdle = distances.every((distance) => distance === 0);
    if (isIdle && place.bytes > 0 && this.#recorder.gap === null) return true;
    const read: ReadBatch = (at, range) => {
      const { group, clusterId } = place.base.groups[at] as Base['groups'][number];
      return this.#parts.source.read(group, { ...range, clusterId, report: this.#reportFor(group) }, signal);
    };
    const recorded = await this.#recorder.record(place, { ...time, indexes }, read);
    if (isNext) this.#next = null;
    if (typeof recorded === 'string') {
      if (isNext) this.#abandon(place.base);
      else this.#endSeries(recorded === 'dropped' ? 'fell-behind' : 'log-replaced');
      return false;
    }
    if (isNext) this.#pruneRunMs = Math.min(this.#pruneRunMs, time.runMs);
    if (isNext) this.#abandoned = null;
    this.#current = recorded;
    return true;
  }

  /** Members that are short of space can drop the entries after every backup, so the next one waits for longer each time. */
  #abandon(base: Base): void {
    const { clock, log } = this.#parts;
    const count = this.#abandoned?.count ?? 0;
    const retryAt = clock.now() + (count === 0 ? 0 : backoffMs(RETRY, count));
    this.#abandoned = { base, count: count + 1, retryAt };
    log.warn(`The members no longer have the entries after ${base.backup}. Check their free space.`);
  }

  /** An abandoned backup has no moment. Without a new series, `prune` would never replace it, and such backups would fill the disk. */
  async #expireAbandoned(verified: Base): Promise<void> {
    const { folder, keepMs, onFailed } = this.#parts;
    const base = this.#abandoned?.base;
    if (base === undefined || keepMs === undefined || clusterOf(base) !== clusterOf(verified)) return;
    await folder.disk
      .rename(folder.pathOf(base.backup), folder.pathOf(expiredName(base.backup)))
      .catch((error: unknown) => codeOf(error) === 'ENOENT' || onFailed('delete old files', error));
    this.#pruneRunMs = Number.NEGATIVE_INFINITY;
  }

  #endSeries(cause: GapCause, why = GAP_CAUSES[cause]): void {
    const { previous } = this.#recorder;
    const since = previous === null ? '' : ` from ${dateText(previous.date)}`;
    this.#parts.log.warn(`The archive has a gap${since} to its next backup, because ${why}.`);
    this.#recorder.gap = cause;
    this.#current = null;
  }

  #backUpIfDue(barriers: Barriers, takenAt: number): void {
    const { folder, source, clock, log, signal } = this.#parts;
    if (!this.#backups.isReady || this.#next?.place || clock.now() < (this.#abandoned?.retryAt ?? 0)) return;
    const why =
      this.#current === null ? 'it has none to continue' : whyNewBackup(this.#current, barriers, takenAt);
    this.#next = null;
    if (why === null) return;
    if (barriers.awaited !== null) {
      source.useNextMember();
      throw new BackupFailed(`a member has no data of the group ${barriers.awaited} yet`, {
        reason: 'nothing-applied',
      });
    }
    const next = { barriers, place: null as Place | null };
    this.#next = next;
    log.info(`The archive takes a backup, because ${why}.`);
    this.#backups.start(
      beginSeries(folder, source, { ...barriers, takenAt }, signal).then(async (place) => {
        await this.#expireAbandoned(place.base);
        next.place = place;
        log.info(
          `Wrote and verified ${folder.pathOf(place.base.backup)}, with ${place.base.backupBytes} bytes.`,
        );
      }),
    );
  }

  #pruneIfDue(): void {
    const { folder, keepMs, log, signal } = this.#parts;
    const oldestRunMs = this.#dates.runMs - (keepMs ?? Number.POSITIVE_INFINITY);
    if (oldestRunMs < this.#pruneRunMs || !this.#deletions.isReady || signal.aborted) return;
    this.#pruneRunMs = Number.POSITIVE_INFINITY;
    this.#deletions.start(
      prune(folder, oldestRunMs, signal).then(({ deleted, damage, nextRunMs }) => {
        this.#pruneRunMs = Math.min(this.#pruneRunMs, nextRunMs);
        for (const why of damage) log.warn(`The archive keeps older files, because ${why}.`);
        if (deleted.length > 0) log.info(`The archive has deleted ${deleted.length} old files.`);
      }),
    );
  }

  readonly #reportFor = (group: GroupId): ArchiveReport => {
    const { folder, clock } = this.#parts;
    const at = this.#current?.base.groups.findIndex((one) => one.group === group) ?? -1;
    const marked = this.#next?.barriers.marks.find((one) => one.group === group);
    const had: Index[] = [this.#current?.ends[at], marked].flatMap((end) => end?.index ?? []);
    return {
      id: this.#id,
      folder: folder.path.slice(-FOLDER_LENGTH_MAX).toWellFormed(),
      from: had.length === 0 ? null : 1 + Math.min(...had),
      behindMs: Math.floor(clock.now() - this.#caughtUpAt),
    };
  };
}
