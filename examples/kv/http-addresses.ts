import { setTimeout as delay } from 'node:timers/promises';
import type { RaftNode } from 'kontiki';
import { MembershipRefused } from 'kontiki';
import type { Logger } from 'pino';
import type { KvSeed } from './member-list.ts';
import type { Command, Query, Result } from './store.ts';

export type KvNode = RaftNode<Command, Result, Query, string | null>;

/**
 * Looks up the HTTP addresses of the members.
 *
 * Each member's metadata takes precedence. It is replicated with the membership, so redirects also work for
 * members that this process's command line does not list. The command-line flags are the fallback, because
 * the members of a new cluster have no metadata until the first leader publishes it.
 */
export class HttpAddresses {
  readonly #node: Pick<KvNode, 'status'>;
  readonly #flags: ReadonlyMap<string, string>;

  constructor(node: Pick<KvNode, 'status'>, known: readonly KvSeed[]) {
    this.#node = node;
    this.#flags = new Map(known.flatMap(({ id, http }) => (http === null ? [] : [[id, http]])));
  }

  /** Returns the HTTP address of the member `id`, or null if neither its metadata nor the flags have one. */
  of(id: string): string | null {
    const { voters, outgoing, learners } = this.#node.status().configuration;
    const member = [...voters, ...outgoing, ...learners].find((one) => one.id === id);
    return member?.metadata?.http ?? this.#flags.get(id) ?? null;
  }

  /** Returns metadata updates for the members whose HTTP address is known only from the flags. */
  unpublished(): { readonly id: string; readonly metadata: { readonly http: string } }[] {
    const { voters, learners } = this.#node.status().configuration;
    return [...voters, ...learners].flatMap(({ id, metadata }) => {
      const http = this.#flags.get(id);
      return metadata?.http !== undefined || http === undefined
        ? []
        : [{ id, metadata: { ...metadata, http } }];
    });
  }
}

const RETRY_MS = 200;

/**
 * Whenever this replica becomes the leader, copies the initial members' HTTP addresses from its flags into
 * their replicated metadata.
 */
export function publishHttpAddresses(node: KvNode, addresses: HttpAddresses, logger: Logger): void {
  let publishing = false;
  const publish = async (): Promise<void> => {
    if (publishing) return;
    publishing = true;
    try {
      for (;;) {
        const update = addresses.unpublished();
        if (update.length === 0 || node.status().role !== 'leader') return;
        try {
          await node.changeMembership({ update });
        } catch (error) {
          // A change is refused until the leader has committed an entry in its term, and while another change
          // is in progress. Retry in those cases.
          if (!(error instanceof MembershipRefused)) throw error;
          await delay(RETRY_MS, undefined, { ref: false });
        }
      }
    } catch (error) {
      // The next leader will try again.
      logger.warn({ err: error }, 'could not publish the HTTP addresses of the initial members yet');
    } finally {
      publishing = false;
    }
  };
  node.on('role-changed', () => void publish());
}
