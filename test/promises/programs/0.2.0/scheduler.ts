import { RaftNode } from 'kontiki';
import {
  type Change,
  type CoordinationCluster,
  CoordinationRefused,
  Coordinator,
  type CoordinatorOptions,
  coordination,
  type Entry,
  type Fence,
  type Leadership,
  type Lease,
  LeaseLost,
  type Lock,
  type Page,
  type Transaction,
  type WatchedRevision,
} from 'kontiki/coordination';
import { memoryStorage } from 'kontiki/storage';
import { memoryNetwork } from 'kontiki/transport';

// A job scheduler on `kontiki/coordination`.

export function openNode() {
  return RaftNode.open({
    id: 'n1',
    bootstrap: { members: [{ id: 'n1', address: 'n1' }] },
    storage: memoryStorage(),
    transport: memoryNetwork().transport('n1'),
    ...coordination({ historyRevisions: 100, historyBytes: 100_000 }),
  });
}

/** Passes on only the three calls that the type requires, as a user's wrapper for tracing would. */
export function coordinatorOf(
  cluster: CoordinationCluster,
  options?: CoordinatorOptions,
): Coordinator<string> {
  const wrapper: CoordinationCluster = {
    propose: (command, given) => cluster.propose(command, given),
    read: (query, given) => cluster.read(query, given),
    subscribe: (stream, given) => cluster.subscribe(stream, given),
  };
  return new Coordinator<string>(wrapper, options);
}

/** Lists the waiting jobs, one per page. */
export async function jobs({ kv }: Coordinator<string>): Promise<Entry<string>[]> {
  let page: Page<string> = await kv.range({ prefix: 'job/', limit: 1 });
  const entries = [...page.entries];
  while (page.next !== null) {
    page = await kv.range(page.next);
    entries.push(...page.entries);
  }
  return entries;
}

/** Moves a job to `done/` under the lock, and returns the fencing token. */
export function finish(
  { kv, locks }: Coordinator<string>,
  { key, value, modRevision }: Entry<string>,
): Promise<Fence> {
  return locks.request('worker', { mode: 'exclusive', ttlMs: 60_000 }, async (lock: Lock) => {
    const transaction: Transaction<string> = {
      compare: [{ lock }, { key, modRevision }, { key, operator: '!=', value: '' }],
      success: [
        { put: `done/${value}`, value: key },
        { delete: key, previous: true },
      ],
      failure: [{ get: { prefix: 'job/' }, limit: 1 }],
    };
    lock.signal.throwIfAborted();
    await kv.transaction(transaction, { timeoutMs: 30_000 });
    return { name: lock.name, token: lock.token };
  });
}

export async function firstRevision({ kv }: Coordinator<string>, fromRevision: number): Promise<string[]> {
  const describe = (change: Change<string>): string =>
    change.type === 'put' ? `${change.key}=${change.value}` : `${change.key} deleted`;
  const revisions: AsyncIterable<WatchedRevision<string>> = kv.watch({ fromRevision }).revisions();
  for await (const { changes } of revisions) return changes.map(describe).sort();
  return [];
}

export async function register(
  { elections, kv, leases }: Coordinator<string>,
  url: string,
): Promise<{ lease: Lease; leadership: Leadership }> {
  const lease = await leases.grant();
  await kv.put(`instances/${url}`, 'up', { lease, ifRevision: 0 });
  return { lease, leadership: await elections.campaign('scheduler', { url }, { lease }) };
}

export async function observedLeader({ elections }: Coordinator<string>): Promise<string | undefined> {
  for await (const leader of elections.observe<{ url: string }>('scheduler')) return leader?.value.url;
  return undefined;
}

export function reasonOf(error: unknown): string {
  if (error instanceof CoordinationRefused || error instanceof LeaseLost) return error.reason;
  throw error;
}
