import type { NodeId } from '../../../../../../src/raft/identity.ts';
import { groupOfLog, logOfPath } from '../../../../../worlds/checkers/liveness/log-files.ts';
import { SERVICE_DIRECTORY } from '../../../../../worlds/world/simulated/service/service-process.ts';
import type { ServiceInstance, ServiceRun } from '../contract.ts';

/** What writes need of the disks. */
export interface Demand {
  /** The most by which they enlarge the database. */
  readonly growthBytes: number;
  /** Whether one of them is a `VACUUM`, or changes a large part of the database. */
  readonly rewrites: boolean;
}

interface Sample {
  readonly atMs: number;
  /** The largest database of any member. The others will reach that size too. */
  readonly databaseBytes: number;
  /** See `spaceOf`. */
  readonly spaceBytes: ReadonlyMap<NodeId, number>;
}

const DEFAULT_CHECKPOINT_BYTES = 4 * 2 ** 20;
/** A member resumes this long after a long reader has ended, or its quota was raised. */
const RESUMES_WITHIN_MS = { reader: 1000, quota: 60_000 };
/** Allows for the pages that the bookkeeping of sessions and locks adds. */
const MARGIN_BYTES = 64 * 1024;

/**
 * Applies the rule of docs/reference/disk-space.md#sql to the simulator's disks: a member needs four times the database, plus
 * the log and 1.5 reserves. A `VACUUM` or a rewrite needs all of that for its pages, so the WAL that it finds is added.
 */
export class DiskRule {
  readonly #context: ServiceRun;
  readonly #fixedBytes: number;
  readonly #walBytes: number;
  readonly #samples: Sample[] = [];
  /** The times until which a reader or a quota explains that a member has no room. */
  readonly #hinderedUntilMs = new Map<NodeId, number>();

  constructor(context: ServiceRun) {
    const { run, spec } = context;
    this.#context = context;
    this.#fixedBytes = 1.5 * run.scenario.cluster.reserveBytes + MARGIN_BYTES;
    this.#walBytes = 3 * (spec.checkpoint ?? DEFAULT_CHECKPOINT_BYTES);
  }

  /** Call it at short intervals, and before each question. */
  sample(): void {
    const { run, instances } = this.#context;
    const members = instances().filter(({ id, runsOn }) => id === runsOn);
    const limited = members.filter(({ machine }) => machine.hardware.device.isLimited);
    const { nowMs } = run.cluster;
    const hinderedUntilMs = (id: NodeId): number => this.#hinderedUntilMs.get(id) ?? 0;
    for (const { id, sqlFiles } of limited)
      for (const hindrance of sqlFiles.hindrances)
        this.#hinderedUntilMs.set(id, Math.max(hinderedUntilMs(id), nowMs + RESUMES_WITHIN_MS[hindrance]));
    this.#samples.push({
      atMs: nowMs,
      databaseBytes:
        limited.length === 0 ? 0 : Math.max(...members.map(({ sqlFiles }) => sqlFiles.databaseBytes)),
      spaceBytes: new Map(
        limited.map((member) => [member.id, nowMs < hinderedUntilMs(member.id) ? 0 : spaceOf(member)]),
      ),
    });
  }

  /** Whether the member's disk has had room for the demand ever since `sinceMs`. */
  hasRoom(id: NodeId, { growthBytes, rewrites }: Demand, sinceMs: number): boolean {
    const first = this.#samples.findLastIndex(({ atMs }) => atMs <= sinceMs);
    return this.#samples.slice(Math.max(0, first)).every(({ databaseBytes, spaceBytes }) => {
      const neededBytes =
        4 * (databaseBytes + growthBytes) + this.#fixedBytes + (rewrites ? this.#walBytes : 0);
      return neededBytes <= (spaceBytes.get(id) ?? Number.POSITIVE_INFINITY);
    });
  }
}

/** Returns the member's disk less the log and all other files that are not the database's or its snapshots. */
export function spaceOf({ machine: { hardware }, sqlFiles }: ServiceInstance): number {
  const { disk, device } = hardware;
  const folders = disk
    .sizesIn(SERVICE_DIRECTORY)
    .filter(([name]) => groupOfLog(logOfPath(`/${name}`) ?? '') === 'sql');
  // A second folder belongs to a quarantined log, which only an operator deletes.
  const snapshotBytes = folders.length === 1 ? (folders[0]?.[1] ?? 0) : 0;
  return device.freeBytes + sqlFiles.sizeOf('state.db') + sqlFiles.sizeOf('state.db-wal') + snapshotBytes;
}
