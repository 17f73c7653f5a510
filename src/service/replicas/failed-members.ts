import type { HostControl } from '../../host/host-owner.ts';
import { Timer } from '../../platform/timer.ts';
import type { NodeId } from '../../raft/identity.ts';
import { type Configuration, members } from '../../raft/membership/configuration.ts';
import { isQuorum } from '../../raft/membership/quorum.ts';

const ANNOUNCE_EVERY_MS = 500;
/** An announcement counts for this long, so that a few can be lost. */
const ANNOUNCEMENT_LASTS_MS = 6 * ANNOUNCE_EVERY_MS;

interface OwnState {
  readonly id: NodeId;
  /** Returns the members of the service, as far as they are known. */
  configuration(): Configuration | undefined;
  /** Returns the groups whose local replica has stopped for a cause that may be a command. */
  failedGroups(): readonly string[];
}

/**
 * Finds out whether a command has stopped a group on the whole cluster.
 *
 * Readiness should send calls to the members that can serve them. If a command has stopped a group
 * everywhere, there is no such member, and a failed probe would only take the keys and locks out of service,
 * and halt the deploy of the fix. One member cannot tell that case from a fault of its own. The last one does
 * not even stop, because it never learns that the command was committed. So each member whose replica has
 * stopped announces that to the others.
 *
 * The announcement is a host notice. A member whose notice is lost counts as running.
 */
export class FailedMembers {
  readonly #host: HostControl;
  readonly #own: OwnState;
  readonly #timer: Timer;
  readonly #announced = new Map<NodeId, { readonly groups: readonly unknown[]; readonly at: number }>();

  constructor(host: HostControl, own: OwnState) {
    this.#host = host;
    this.#own = own;
    this.#timer = new Timer(host.clock);
    host.notices.listen(({ id: from }, { failed }) => {
      const isMember = this.#peers().includes(from);
      if (isMember && Array.isArray(failed))
        this.#announced.set(from, { groups: failed, at: host.clock.now() });
    });
  }

  /** Announces the failed groups until there are none. */
  announce(): void {
    const failed = this.#own.failedGroups();
    if (failed.length === 0) return;
    for (const peer of this.#peers()) this.#host.notices.send(peer, { failed });
    this.#timer.start(ANNOUNCE_EVERY_MS, () => this.announce());
  }

  /** Whether the group has stopped on so many members that the others are no quorum. */
  haveStopped(group: string): boolean {
    const configuration = this.#own.configuration();
    if (configuration === undefined || configuration.voters.length === 0) return false;
    return !isQuorum(configuration, ({ id }) => !this.#failedGroupsOf(id).includes(group));
  }

  close(): void {
    this.#timer.stop();
  }

  #failedGroupsOf(id: NodeId): readonly unknown[] {
    if (id === this.#own.id) return this.#own.failedGroups();
    const announced = this.#announced.get(id);
    return announced && this.#host.clock.now() - announced.at < ANNOUNCEMENT_LASTS_MS ? announced.groups : [];
  }

  #peers(): NodeId[] {
    const configuration = this.#own.configuration();
    const ids = configuration === undefined ? [] : members(configuration).map(({ id }) => id);
    return ids.filter((id) => id !== this.#own.id);
  }
}
