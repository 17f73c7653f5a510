import type { Clock } from '../platform/clock.ts';
import { sizes } from '../platform/sizes.ts';
import type { GroupId, NodeId } from '../raft/identity.ts';
import type { HostNotices } from './host-notices.ts';

/**
 * Tells the peers of a group that its local replica has closed. A standalone node does that by closing its transport,
 * but a host's transport outlives its replicas. Without the notice, two closing hosts would each hand a group over to
 * the other's closed replica, and keep their transports open until those transfers had timed out.
 *
 * The receiver treats the notice as a `peerLost` in the listed groups. That is only a hint, on which no safety argument
 * depends (raft/election/failover.ts). A notice that is repeated, or arrives after the group has reopened, is a false
 * report, which the replica's next message undoes. A notice that is lost leaves the timeouts to act.
 */
export class ClosedGroups {
  readonly #notices: HostNotices;
  readonly #clock: Clock;
  /** For each peer, the closed groups of which it has not been told yet. */
  readonly #unsent = new Map<NodeId, GroupId[]>();

  constructor(notices: HostNotices, clock: Clock, onPeerClosed: (peer: NodeId, group: GroupId) => void) {
    this.#notices = notices;
    this.#clock = clock;
    notices.listen((from, { closed }) => {
      if (!Array.isArray(closed)) return;
      for (const group of closed) if (typeof group === 'string') onPeerClosed(from.id, group);
    });
  }

  /** Queues a notice until the end of the turn, so that the groups that close together share one message to each peer. */
  add(group: GroupId, peers: readonly NodeId[]): void {
    for (const peer of peers) {
      if (this.#unsent.size === 0) this.#clock.endOfTurn(() => this.flush());
      this.#unsent.getOrInsert(peer, []).push(group);
    }
  }

  flush(): void {
    for (const [peer, groups] of this.#unsent)
      for (let at = 0; at < groups.length; at += sizes.announcedGroupsMax)
        this.#notices.send(peer, { closed: groups.slice(at, at + sizes.announcedGroupsMax) });
    this.#unsent.clear();
  }
}
