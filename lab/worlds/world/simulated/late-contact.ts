import type { Incarnation, NodeId } from '../../../../src/raft/identity.ts';
import type { WorldObservation } from '../../checkers/checker.ts';

export interface LateContactOptions {
  readonly hasCommitted: () => boolean;
  readonly schedule: (delayMs: number, label: string, callback: () => void) => void;
  readonly restart: (replica: NodeId) => void;
}

/** How long the operator watches a bootstrap that is blocked before restarting a replica. */
const PATIENCE_MS = 5_000;

/**
 * Restarts a replica that refuses to bootstrap because a server that no longer exists has contacted it, as
 * docs/internals/identity.md tells an operator to. That happens if the bootstrap node loses its disk before the first
 * commit, and one of its messages arrives after the others have abandoned its cluster. The empty receiver
 * cannot know that the sender's data is gone (docs/internals/decisions/0015). A bootstrap that stalls for any other
 * reason gets no help.
 */
export class LateContact {
  readonly #options: LateContactOptions;
  /**
   * The current incarnation on each machine, and whether it started without a cluster id. One that has just been released
   * from a cluster does not count as empty, because it must ignore the lost server without help.
   */
  readonly #servers = new Map<NodeId, { readonly incarnation: Incarnation; readonly isEmpty: boolean }>();
  readonly #lost = new Set<Incarnation>();
  readonly #contacted = new Set<NodeId>();

  constructor(options: LateContactOptions) {
    this.#options = options;
  }

  observe(world: WorldObservation): void {
    const { hasCommitted, schedule, restart } = this.#options;
    if (hasCommitted()) return;
    const { replica } = world;
    const server = this.#servers.get(replica);
    if (world.kind === 'wiped' && server !== undefined) this.#lost.add(server.incarnation);
    if (world.kind !== 'replica') return;
    const { observation } = world;
    if (observation.kind === 'opened') {
      const { incarnation, clusterId } = observation.identity;
      const isReleased =
        server !== undefined && server.incarnation !== incarnation && !this.#lost.has(server.incarnation);
      this.#servers.set(replica, { incarnation, isEmpty: clusterId === null && !isReleased });
    }
    if (observation.kind !== 'received' || server?.isEmpty !== true || this.#contacted.has(replica)) return;
    const { from, to } = observation.envelope;
    if (!this.#lost.has(from.incarnation) || to.incarnation === server.incarnation) return;
    this.#contacted.add(replica);
    schedule(PATIENCE_MS, `${replica} may be blocking the bootstrap`, () => {
      this.#contacted.delete(replica);
      if (!hasCommitted()) restart(replica);
    });
  }
}
