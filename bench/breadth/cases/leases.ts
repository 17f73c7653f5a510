// The leases of a definition, beside those of etcd.
import { type Etcd, startEtcd } from '../baselines.ts';
import { MODULE, machine } from '../definitions/shards.ts';
import { definitionFeature, eachInterface, type Target } from '../interfaces.ts';
import { amount, type Case, compare, type Work } from '../measure.ts';
import { range } from '../orders.ts';

/** No lease is renewed or expires during a round. */
const TTL_SECONDS = 600;

interface HeldLease {
  /** Writes rows or keys, which the end of the lease deletes. */
  take(ids: readonly number[]): Promise<unknown>;
  revoke(): Promise<unknown>;
}

type Grant = () => Promise<HeldLease>;

/** etcd allows 128 operations in a transaction. */
const SIZES = [1, 100];

const OPERATIONS = [
  { operation: 'Grant leases, write a row and revoke', unit: 'at a time', workOf: cycling },
  { operation: 'Write rows under a lease', unit: 'in a call', workOf: writing },
];

export async function* timeCase(): Case {
  const etcd = await startEtcd(1);
  for await (const { via, api } of eachInterface(definitionFeature(MODULE, machine)))
    for (const { operation, unit, workOf } of OPERATIONS)
      for (const size of SIZES)
        yield* compare(
          { operation, via, input: amount(size, unit), baseline: 'etcd' },
          workOf(() => grantInKontiki(api), size),
          etcd && workOf(() => grantInEtcd(etcd), size),
        );
}

function cycling(grant: Grant, leases: number): Work {
  const cycle = async (id: number): Promise<void> => {
    const lease = await grant();
    await lease.take([id]);
    await lease.revoke();
  };
  return { run: () => Promise.all(range(leases).map(cycle)) };
}

function writing(grant: Grant, rows: number): Work {
  let lease: HeldLease;
  return {
    async prepare() {
      lease = await grant();
    },
    run: (call) => lease.take(range(rows, call * rows)),
    finish: () => lease.revoke(),
  };
}

async function grantInKontiki(target: Target): Promise<HeldLease> {
  const lease = await machine.lease(target, { ttlMs: 1000 * TTL_SECONDS });
  return { take: machine.bind(lease).take, revoke: lease.revoke };
}

async function grantInEtcd(etcd: Etcd): Promise<HeldLease> {
  const { ID } = await etcd.call(0, 'lease/grant', { TTL: TTL_SECONDS });
  return {
    take: (ids) =>
      etcd.call(0, 'kv/txn', {
        success: ids.map((id) => ({ requestPut: { key: btoa(`shard/${id}`), lease: ID } })),
      }),
    revoke: () => etcd.call(0, 'lease/revoke', { ID }),
  };
}
