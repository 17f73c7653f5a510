import { type Client, connect } from '../../../src/client/index.ts';
import { ReadFailed } from '../../../src/common/errors.ts';
import { Coordinator } from '../../../src/coordination/coordinator.ts';
import type { Entry, JobStatus } from '../../../src/coordination/index.ts';
import { prefixEnd, successor } from '../../../src/coordination/key-order.ts';
import type { CoordinationQuery, Queries } from '../../../src/coordination/protocol.ts';
import type { ClusterContext } from '../cluster/cluster-command.ts';
import { needsUpgrade } from './needs-upgrade.ts';

interface NamePage {
  readonly prefix?: string | undefined;
  /** The `next` of the previous page. */
  readonly after?: string | undefined;
  readonly limit?: number | undefined;
}

type Lock = Awaited<ReturnType<Coordinator['locks']['list']>>[number];

const PAGE_LENGTH = 50;

/** Reads the keys, locks, jobs and leases of a group with `kontiki/coordination`, under the rules for any client. */
export class StoreInspector implements AsyncDisposable {
  readonly #client: Client<unknown, unknown, unknown, unknown>;
  readonly #coordinator: Coordinator;
  readonly #signal: AbortSignal;

  constructor({ connection, signal }: Pick<ClusterContext, 'connection' | 'signal'>) {
    const { members, group, secret, tls, requestTimeoutMs, platform } = connection;
    this.#client = connect({ members, group, secret, tls, requestTimeoutMs, platform });
    this.#coordinator = new Coordinator(this.#client, { platform });
    this.#signal = signal;
  }

  /** Returns the sizes of the store, or null if the group runs another state machine. It needs `admin:status`. */
  async sizes(): Promise<ReturnType<Queries['status']> | null> {
    try {
      const status = await this.#coordinator.status({ signal: this.#signal });
      return typeof status?.settings?.lockRequestsMax === 'number' ? status : null;
    } catch (error) {
      if (isUnknownQuery(error)) return null;
      throw error;
    }
  }

  /** `left` counts the keys of this page and the later ones. It needs `admin:read`. */
  async keys(
    page: NamePage = {},
  ): Promise<{ keys: readonly Entry<unknown>[]; left: number; next: string | null }> {
    const { limit = PAGE_LENGTH } = page;
    const { entries, count, next } = await this.#coordinator.kv.range({
      ...boundsOf(page),
      limit,
      signal: this.#signal,
    });
    return { keys: entries, left: count, next: next && (entries.at(-1)?.key ?? null) };
  }

  /** The setting `lockRequestsMax` bounds what this reads. It needs `admin:read`. */
  async locks(page: NamePage = {}): Promise<{ locks: readonly Lock[]; left: number; next: string | null }> {
    const all = await this.#coordinator.locks.list({ ...boundsOf(page), signal: this.#signal });
    const locks = all.slice(0, page.limit ?? PAGE_LENGTH);
    return { locks, left: all.length, next: locks.length < all.length ? (locks.at(-1)?.name ?? null) : null };
  }

  jobs(): Promise<readonly JobStatus[]> {
    return this.#coordinator.jobs.status({ signal: this.#signal });
  }

  /** Returns the ids of a caller's leases, in rising order. */
  async leasesOf(caller: string): Promise<readonly number[]> {
    const query = ['owned', caller] satisfies CoordinationQuery;
    try {
      return (await this.#client.read(query, { signal: this.#signal })) as readonly number[];
    } catch (error) {
      const isUnknown =
        error instanceof ReadFailed && error.message.includes('only the calls of kontiki/coordination');
      throw isUnknown || isUnknownQuery(error) ? needsUpgrade(error) : error;
    }
  }

  /** Resolves with false if the lease had already ended. */
  async revoke(lease: number): Promise<boolean> {
    return (await this.#coordinator.leases.revoke(lease, { signal: this.#signal })).revoked;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#coordinator.close();
    await this.#client.close();
  }
}

const isUnknownQuery = (error: unknown): boolean =>
  error instanceof ReadFailed && error.reason === 'query-failed';

function boundsOf({ prefix = '', after }: NamePage): { from: string; to?: string } {
  const to = prefixEnd(prefix);
  return { from: after?.startsWith(prefix) ? successor(after) : prefix, ...(to !== null && { to }) };
}
