import { CommandFailed } from '../../../common/errors.ts';
import { LEASE_LIMITS } from '../../../common/leases/limits.ts';
import { isIntegerIn } from '../../../raft/option-validation.ts';
import type { CallMeta } from '../../base/call-meta.ts';
import { asData } from '../../base/data.ts';
import { NAME_PATTERN } from '../../base/envelope.ts';
import type { Origin } from '../../base/origin.ts';
import { invalidValue, malformedCall } from '../../base/refusals.ts';
import { isWorkerLabel, LEASE_CALL, type LeaseAnswer, type WorkerLabel } from '../../protocol/leases.ts';
import type { Database } from '../../tables/database.ts';
import { decodeRow } from '../../tables/row-reader.ts';
import type { Encoded } from '../../tables/row-writer.ts';
import { PREFIX_END, sortKey } from '../../tables/sort-key.ts';
import type { Store } from '../../tables/store.ts';
import type { Tokens } from './tokens.ts';

export const LEASES_TABLE = '#leases';

export interface LeaseRow {
  /** A token, so no cluster repeats it. */
  readonly id: number;
  /** This is 0 once the lease has ended, while further entries release its tasks. */
  readonly ttlMs: number;
  /** The named caller that owns the lease. */
  readonly caller?: string | undefined;
  /** The queue whose worker holds the lease. */
  readonly queue?: string | undefined;
  /** Absent if the worker or the leader that granted the lease ran 0.13.0, or if `commandBytesMax` leaves no room for it. */
  readonly worker?: WorkerLabel | undefined;
  /** The number of that worker's latest round. */
  readonly round?: number;
  /** The round that has left that worker without a free place, and its date. A leader of 0.13.0 keeps those of an earlier round. */
  readonly full?: readonly [round: number, dateMs: number] | undefined;
  /** The id of the latest suspect task that the worker has claimed (declaration/lanes.ts). */
  readonly suspect?: string | undefined;
  /** True if the code that granted the lease has `leaseEnded`. */
  readonly hasHandler?: true | undefined;
}

/** Releases what a lease holds. It returns false if it needs another entry for that. */
export type Release = (lease: LeaseRow, meta: CallMeta) => boolean;

/** A credential must not be able to fill the state with leases. */
const LEASES_PER_CALLER_MAX = 10_000;

/**
 * The leader's side of a definition's leases. A lease is a row and a timer with a delay, which never fires early
 * (node/time/time-keeper.ts). Its holder gives it up before that (common/leases/held-lease.ts).
 */
export class LeaseTable {
  readonly #database: Database;
  readonly #tokens: Tokens;
  readonly #rows: Store;
  readonly #hasHandler: true | undefined;
  readonly #release: Release;

  constructor(database: Database, tokens: Tokens, hasHandler: boolean, release: Release) {
    this.#database = database;
    this.#tokens = tokens;
    this.#hasHandler = hasHandler || undefined;
    this.#release = release;
    this.#rows = database.add(LEASES_TABLE, {
      key: ({ id }: LeaseRow) => id,
      indexes: { caller: ({ caller }: LeaseRow) => caller, queue: ({ queue }: LeaseRow) => queue },
    });
  }

  /** Runs a `LeaseCall`, which any process may have sent. */
  command(call: unknown, meta: CallMeta, origin: Origin, entryBytesMax: number): LeaseAnswer {
    const [action, given, queue, label] = Array.isArray(call) ? call : [];
    const dateMs = meta.stamp?.time as number;
    if (action === 'grant')
      return [dateMs, [this.#grant(given, queue, storedLabel(label, entryBytesMax), meta, origin)]];
    const isList = Array.isArray(given) && given.length <= LEASE_LIMITS.leasesPerCommand;
    if (!isList || !given.every(Number.isSafeInteger) || (action !== 'renew' && action !== 'revoke'))
      throw malformedCall();
    const missing: number[] = [];
    for (const id of given) {
      const lease = this.find(id, meta, origin);
      if (lease === undefined) missing.push(id);
      else if (action === 'renew') meta.timers.set(timerOf(id), lease.ttlMs);
      else this.end(id, meta);
    }
    return [dateMs, missing];
  }

  /**
   * Returns a lease that has not ended, if the caller may use it. A holder of the secret may use any. A lease from a backup counts as
   * ended, because its holder may have lost it after the backup. It keeps what it holds until its timer fires.
   */
  find(id: number, meta: CallMeta, { caller }: Origin): LeaseRow | undefined {
    const lease = this.#rows.get(id) as LeaseRow | undefined;
    if (lease === undefined || lease.ttlMs === 0 || !this.#tokens.isOfCluster(id, meta)) return undefined;
    return caller === undefined || caller === lease.caller ? lease : undefined;
  }

  /** A lease of a former cluster counts until its timer fires. */
  has(id: number): boolean {
    return this.#rows.get(id) !== undefined;
  }

  /** Yields the leases of a queue's workers, or those of a caller, that have not ended. Their ids rise, and are above `after`. */
  *lasting(index: 'queue' | 'caller', name: string, after?: number): Generator<LeaseRow> {
    const low = sortKey([name]) as string;
    const from = after === undefined ? low : `${sortKey([name], sortKey(after) as string)}\0`;
    for (const row of this.#rows.treeOf(index).values(from, low + PREFIX_END)) {
      const lease = decodeRow(row as Encoded) as LeaseRow;
      if (lease.ttlMs > 0) yield lease;
    }
  }

  put(lease: LeaseRow): void {
    this.#rows.put(asData(lease, LEASES_TABLE), this.#database.undo);
  }

  /** If the release throws, the caller undoes all of this, and the lease's timer tries again. */
  end(id: number, meta: CallMeta): void {
    const lease = this.#rows.get(id) as LeaseRow | undefined;
    meta.timers.cancel(timerOf(id));
    if (lease === undefined) return;
    this.#rows.delete(id, this.#database.undo);
    if (!this.#release(lease, meta)) this.endAndReleaseLater(lease, meta);
  }

  /** No call passes the lease's fence from this entry on. Its timer releases what it holds. */
  endAndReleaseLater(lease: LeaseRow, meta: CallMeta): void {
    this.put({ ...lease, ttlMs: 0 });
    meta.timers.set(timerOf(lease.id), 0);
  }

  #grant(
    ttlMs: unknown,
    queue: unknown,
    worker: LeaseRow['worker'],
    meta: CallMeta,
    { caller }: Origin,
  ): number {
    const { ttlMinMs, ttlMaxMs } = LEASE_LIMITS;
    if (queue !== null && !(typeof queue === 'string' && NAME_PATTERN.test(queue))) throw malformedCall();
    if (!isIntegerIn(ttlMs, ttlMinMs, ttlMaxMs))
      throw invalidValue('ttlMs', `must be an integer from ${ttlMinMs} to ${ttlMaxMs}`);
    if (caller !== undefined && this.countOf(caller) >= LEASES_PER_CALLER_MAX)
      throw new CommandFailed(`${caller} holds ${LEASES_PER_CALLER_MAX} leases. End some of them first`, {
        reason: 'too-many-leases',
      });
    const id = this.#tokens.of(meta);
    this.put({
      id,
      ttlMs,
      caller,
      ...(queue === null ? { hasHandler: this.#hasHandler } : { queue, worker }),
    });
    meta.timers.set(timerOf(id), ttlMs);
    return id;
  }

  countOf(caller: string): number {
    const low = sortKey([caller]) as string;
    return this.#rows.treeOf('caller').count(low, low + PREFIX_END);
  }
}

/** Each round of a worker stores its lease again, and must still have room for the largest task. */
function storedLabel(label: unknown, entryBytesMax: number): WorkerLabel | undefined {
  if (!isWorkerLabel(label)) return undefined;
  const [process, , group] = label;
  return Buffer.byteLength(process + (group ?? '')) <= entryBytesMax / 32 ? label : undefined;
}

const timerOf = (id: number): string => `${LEASE_CALL}:${id}`;
