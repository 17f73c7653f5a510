import type { Lease } from '../common/leases/held-lease.ts';
import type { Pin } from '../common/requests/pin.ts';
import type { ReadOptions, RequestOptions } from '../index.ts';
import { checkOptions, invalid, READ_OPTIONS, REQUEST_OPTIONS } from './arguments.ts';
import { wasForeign } from './connection.ts';
import type { CoordinatorKeeper } from './coordinator-keeper.ts';
import { ASSUMED } from './origins.ts';
import { type LeaseReference, originOfLease } from './transactions.ts';

export interface GrantOptions extends RequestOptions {
  /** The time to live, from 100 ms to 30 days. Default: the coordinator's `ttlMs`. */
  readonly ttlMs?: number | undefined;
  /** Renews the lease every third of its time to live, and revokes it when the coordinator closes. Default: true. */
  readonly keepAlive?: boolean | undefined;
}

/** Leases, which delete their keys and release their locks when they are no longer renewed. */
export class Leases {
  readonly #keeper: CoordinatorKeeper;
  readonly #ttlMs: number;

  constructor(keeper: CoordinatorKeeper, ttlMs: number) {
    this.#keeper = keeper;
    this.#ttlMs = ttlMs;
  }

  async grant(options: GrantOptions = {}): Promise<Lease> {
    checkOptions(options, [...REQUEST_OPTIONS, 'ttlMs', 'keepAlive']);
    return this.#keeper.grant(options.ttlMs ?? this.#ttlMs, options.keepAlive ?? true, options);
  }

  /** Resolves with a lease's time to live and its keys in order, or with null if the lease does not exist. */
  async get(
    lease: LeaseReference,
    options: ReadOptions = {},
  ): Promise<{ readonly ttlMs: number; readonly keys: readonly string[] } | null> {
    checkOptions(options, READ_OPTIONS);
    this.#keeper.connection.refuseWhenClosed();
    const found = await this.#keeper.get(checkedId(lease), this.#pinOf(lease), options);
    return found === null ? null : { ttlMs: found[0], keys: found[1] };
  }

  /**
   * Resolves with the time until the cluster expires a lease that is not renewed, or with null if the lease has ended.
   * It takes one log entry, and needs version 2 of the state machine. A holder must go by `lease.remainingMs` instead.
   */
  async remainingMs(lease: LeaseReference, options: RequestOptions = {}): Promise<number | null> {
    checkOptions(options, REQUEST_OPTIONS);
    const { connection } = this.#keeper;
    connection.refuseWhenClosed();
    const [id, pin] = [checkedId(lease), this.#pinOf(lease)];
    const held = this.#keeper.find(id, pin);
    if (pin.clusterId === ASSUMED) pin.clusterId = connection.currentCluster();
    await connection.requireVersion2('leases.remainingMs', options);
    const remainingMs = await connection.propose(['remaining', id], options, pin).catch((error: unknown) => {
      if (wasForeign(error)) return null;
      throw error;
    });
    if (remainingMs === null) held?.end('not-found');
    return remainingMs;
  }

  /**
   * Deletes any lease at once, with its keys, locks and lock requests. A holder in another process learns of it at
   * its next renewal, so until then only fencing stops it. `revoked` is false if the lease did not exist.
   */
  async revoke(
    lease: LeaseReference,
    options: RequestOptions = {},
  ): Promise<{ readonly revision: number; readonly revoked: boolean }> {
    checkOptions(options, REQUEST_OPTIONS);
    this.#keeper.connection.refuseWhenClosed();
    const [revision, count] = await this.#keeper.revoke(checkedId(lease), this.#pinOf(lease), options);
    return { revision, revoked: count > 0 };
  }

  #pinOf(lease: LeaseReference): Pin {
    return { clusterId: originOfLease(lease, this.#keeper.connection.originsIn()) };
  }
}

function checkedId(lease: LeaseReference): number {
  const id = typeof lease === 'number' ? lease : lease?.id;
  return Number.isInteger(id) ? id : invalid('expected a lease or its id');
}
