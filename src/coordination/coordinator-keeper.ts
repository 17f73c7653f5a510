import { ProposalDropped } from '../common/errors.ts';
import type { HeldLease } from '../common/leases/held-lease.ts';
import { LeaseKeeper } from '../common/leases/lease-keeper.ts';
import type { Pin } from '../common/requests/pin.ts';
import type { ReadOptions, RequestOptions } from '../index.ts';
import { type Connection, wasForeign } from './connection.ts';
import { ASSUMED, identifiers } from './origins.ts';
import type { Commands, Queries } from './protocol.ts';

/** Keeps the leases of one `Coordinator`. Every cluster counts their ids from the same start, so each call carries a pin. */
export class CoordinatorKeeper extends LeaseKeeper<Connection, RequestOptions> {
  readonly holdings = 'Its locks and keys';

  constructor(connection: Connection, clockDriftMaxRatio: number) {
    super(connection, clockDriftMaxRatio);
    connection.onClusterGone = (clusterId) => {
      for (const lease of [...this.held.values()])
        if (lease.clusterId === clusterId) lease.end('cluster-changed');
    };
  }

  /** Returns the lease if this coordinator holds it. */
  find(id: number, { clusterId }: Pin): HeldLease | undefined {
    const lease = this.held.get(id);
    return clusterId === null || clusterId === ASSUMED || lease?.clusterId === clusterId ? lease : undefined;
  }

  /** Reads a lease, and ends it here if the cluster no longer has it. */
  async get(id: number, pin: Pin, options?: ReadOptions): Promise<ReturnType<Queries['lease']>> {
    const held = this.find(id, pin);
    const found = await this.connection.read(['lease', id], options, pin).catch((error: unknown) => {
      if (wasForeign(error)) return null;
      throw error;
    });
    if (found === null) held?.end('not-found');
    return found;
  }

  /** Resolves with the store's revision, and the number of leases that existed. */
  async revoke(
    id: number,
    pin: Pin,
    options?: RequestOptions,
  ): Promise<readonly [revision: number, revoked: number]> {
    this.find(id, pin)?.end('revoked');
    const answer = await this.proposeRevocation([id], options ?? {}, pin).catch((error: unknown) => {
      if (!wasForeign(error)) throw error;
      pin.clusterId = null;
      return this.connection.propose(['revoke', []], options, pin);
    });
    this.connection.origins.note(answer[0], pin.clusterId);
    return answer;
  }

  override async revokeHeld({ id, pin }: HeldLease, options?: RequestOptions): Promise<void> {
    await this.revoke(id, pin, options);
  }

  protected proposeGrant(ttlMs: number, options: RequestOptions, pin: Pin): Promise<number> {
    return this.connection.propose(['grant', ttlMs], options, pin);
  }

  protected proposeRenewal(
    ids: readonly number[],
    options: RequestOptions,
    pin: Pin,
  ): Promise<readonly number[]> {
    return this.connection.propose(['renew', ids], options, pin);
  }

  protected proposeRevocation(
    ids: readonly number[],
    options: RequestOptions,
    pin: Pin,
  ): Promise<ReturnType<Commands['revoke']>> {
    const { connection } = this;
    // An id of unknown origin stands for the cluster at the time of the call, which may be replaced during the wait.
    const assumed = pin.clusterId === ASSUMED ? connection.currentCluster() : null;
    return connection.writes.after(options, async (remaining) => {
      if (assumed === null || assumed === connection.currentCluster())
        return connection.propose(['revoke', ids], remaining, pin);
      const why = `the command was not proposed: cluster ${assumed} has been replaced since the call`;
      throw new ProposalDropped(why, { reason: 'cluster-changed' });
    });
  }

  protected override confirmGrant(pin: Pin, options: RequestOptions): Promise<void> {
    return this.connection.refuseIfForeign(pin, options);
  }

  protected override mayRepeatGrant(error: unknown): boolean {
    return wasForeign(error) || super.mayRepeatGrant(error);
  }

  protected override onChanged({ id, clusterId }: HeldLease): void {
    this.connection.grants.note(identifiers.lease(id), clusterId);
  }
}
