import { type ArchiveReport, isArchiveReport } from '../../common/admin/archive-protocol.ts';
import { adminValues } from '../../common/admin/protocol.ts';
import type { ArchiveStatus } from '../../common/status/node-status.ts';
import type { Clock } from '../../platform/clock.ts';
import { Timer } from '../../platform/timer.ts';
import { sameMember } from '../../raft/identity.ts';
import type { Index } from '../../raft/log/entry.ts';
import { MEMORY_OVERHEAD_BYTES } from '../../raft/log/entry-size.ts';
import type { SnapshotMeta } from '../../raft/log/snapshot.ts';
import { members } from '../../raft/membership/configuration.ts';
import { currentConfiguration } from '../../raft/membership/membership.ts';
import type { RaftState } from '../../raft/state.ts';
import type { StorageSpace } from '../../storage/contract.ts';
import type { BootActions } from '../base/boot.ts';
import type { Negotiation } from '../negotiation/negotiation.ts';

export interface LogHoldsParts {
  readonly applier: { readonly appliedIndex: Index };
  readonly taker: { readonly appliedBytes: number; lowestKept(index: Index): Index };
  readonly disk: { readonly last: StorageSpace | null };
}

interface Hold extends ArchiveReport {
  readonly from: Index;
  readonly reportedAt: number;
}

const TOPIC = 'archive';
/** An archive that is silent for this long holds no entries any more. */
export const HOLD_MS = 600_000;
/** The status shows a silent archive for this long. */
const REMEMBERED_MS = 7 * 86_400_000;
const ARCHIVES_MAX = 16;
const REVIEW_EVERY_MS = 1000;
/** The limit on held entries in a storage that reports no free space, and so may keep them on the heap. */
const HELD_MEMORY_MAX = 64 * 2 ** 20;

/**
 * Delays the compaction of the log until every archive has its entries. It lives for one boot.
 *
 * A hold only lowers the `keepFrom` that the core gets with a snapshot. The core would accept a longer log anyway (dissertation 5.1), so
 * no report can affect safety. Nor may a hold delay a write, so it yields long before the disk reaches its reserve.
 */
export class LogHolds {
  readonly #state: RaftState;
  readonly #clock: Clock;
  readonly #negotiation: Negotiation;
  readonly #parts: LogHoldsParts;
  readonly #input: BootActions['input'];
  readonly #timer: Timer;
  /** The archive that has reported last comes last. */
  #holds: Hold[] = [];
  /** The `keepFrom` that the latest snapshot would have without any hold. */
  #wanted: Index = 0;
  /** The applied index and bytes at earlier reports. The first is the last one that no archive needs. */
  #marks: { readonly index: Index; readonly bytes: number }[] = [];

  constructor(
    state: RaftState,
    clock: Clock,
    negotiation: Negotiation,
    parts: LogHoldsParts,
    input: BootActions['input'],
  ) {
    this.#state = state;
    this.#clock = clock;
    this.#negotiation = negotiation;
    this.#parts = parts;
    this.#input = input;
    this.#timer = new Timer(clock);
    negotiation.handle(TOPIC, (_from, body) => {
      const report = reportIn(body);
      if (report !== null) this.#accept(report);
    });
  }

  get status(): ArchiveStatus[] {
    const now = this.#clock.now();
    return this.#holds
      .filter(({ reportedAt }) => now - reportedAt < REMEMBERED_MS)
      .map(({ folder, behindMs, reportedAt }) => ({
        folder,
        behindMs: Math.round(behindMs + now - reportedAt),
        silentMs: Math.round(now - reportedAt),
      }))
      .sort((a, b) => (a.folder < b.folder ? -1 : 1));
  }

  /** Takes the report of an archive that has called this member. Any member may have to serve its next call. */
  report(given: ArchiveReport): void {
    const { id, folder, from, behindMs } = this.#accept(given);
    const body = adminValues.encode({ id, folder, from, behindMs });
    for (const member of members(currentConfiguration(this.#state)))
      if (!sameMember(member, this.#state.self)) this.#negotiation.send(member, TOPIC, body);
  }

  /** Passes a durable snapshot to the core, which then drops the entries before `keepFrom` that no archive needs. */
  compact(snapshot: SnapshotMeta, keepFrom: Index): void {
    this.#wanted = Math.max(this.#wanted, keepFrom);
    this.#release(snapshot);
  }

  /** Drops the entries that are held now, because the replica needs their room. */
  yield(): void {
    const { snapshot, keepFrom } = this.#state;
    if (snapshot === null || keepFrom >= this.#wanted) return;
    this.#marks = [];
    this.#input((now, core) => core.snapshotTaken(now, snapshot, this.#wanted));
  }

  #accept({ id, folder, from, behindMs }: ArchiveReport): Hold {
    const now = this.#clock.now();
    const { appliedIndex } = this.#parts.applier;
    const hold = { id, folder, from: from ?? appliedIndex + 1, behindMs, reportedAt: now };
    // An archive whose folder was emptied has a new id.
    const isReplaced = (one: Hold): boolean =>
      one.id === id || (one.folder === folder && now - one.reportedAt >= HOLD_MS);
    this.#holds = [...this.#holds.filter((one) => !isReplaced(one)).slice(1 - ARCHIVES_MAX), hold];
    this.#mark(appliedIndex);
    this.#review();
    return hold;
  }

  #mark(index: Index): void {
    const needed = this.#neededFrom;
    while ((this.#marks[1]?.index ?? needed) < needed) this.#marks.shift();
    // The marks of an archive that is far behind need not be dense.
    if (this.#marks.length > 64) this.#marks.pop();
    this.#marks.push({ index, bytes: this.#parts.taker.appliedBytes });
  }

  readonly #review = (): void => {
    const { snapshot, keepFrom } = this.#state;
    if (snapshot !== null && keepFrom < this.#wanted) this.#release(snapshot);
  };

  #release(snapshot: SnapshotMeta): void {
    const held = Math.max(this.#neededFrom, this.#parts.taker.lowestKept(snapshot.index));
    this.#input((now, core) => core.snapshotTaken(now, snapshot, Math.min(this.#wanted, held)));
    if (held >= this.#wanted) return;
    if (this.#hasRoom(snapshot)) this.#timer.startIfIdle(REVIEW_EVERY_MS, this.#review);
    else this.yield();
  }

  get #neededFrom(): Index {
    const now = this.#clock.now();
    return Math.min(
      ...this.#holds.flatMap(({ from, reportedAt }) => (now - reportedAt < HOLD_MS ? from : [])),
    );
  }

  /** The entries that the archives lack may take a quarter of the space that the reserve and two more snapshots leave. */
  #hasRoom({ size }: SnapshotMeta): boolean {
    const { applier, taker, disk } = this.#parts;
    if (this.#marks.length === 0) this.#mark(applier.appliedIndex);
    const { index = 0, bytes = 0 } = this.#marks[0] ?? {};
    const heldBytes = taker.appliedBytes - bytes;
    if (disk.last !== null) return 4 * heldBytes < disk.last.freeBytes - disk.last.enoughBytes - 2 * size;
    return heldBytes + MEMORY_OVERHEAD_BYTES * (applier.appliedIndex - index) < HELD_MEMORY_MAX;
  }
}

function reportIn(body: Uint8Array): ArchiveReport | null {
  try {
    const report = adminValues.decode(body);
    return isArchiveReport(report) ? report : null;
  } catch {
    return null;
  }
}
