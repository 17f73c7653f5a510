import { AdminRefused } from '../../common/admin/errors.ts';
import { isLastingRefusal } from '../../common/admin/starting.ts';
import type { KontikiError } from '../../common/errors.ts';
import type { NodeStatus } from '../../common/status/node-status.ts';
import type { ClusterId, GroupId, NodeId } from '../../raft/identity.ts';
import { members } from '../../raft/membership/configuration.ts';
import type { DialledReplica } from '../../transport/client-channel.ts';
import { type AdminServers, isUnreachable, keyOf, resultOf } from './admin-servers.ts';
import { CallScope } from './call-scope.ts';

/** The answer from one address. Both `status` and `error` are null while the answer is outstanding. */
export interface Reply extends DialledReplica {
  status: NodeStatus | null;
  error: KontikiError | null;
}

export type Answered = Reply & { readonly status: NodeStatus };

/** One round of asking a group's members for their status, including the members that the answers reveal. */
export class Survey {
  readonly #servers: AdminServers;
  readonly #group: GroupId;
  readonly #replies = new Map<string, Reply>();
  readonly #scope: CallScope;
  #onReply = (): void => {};

  constructor(servers: AdminServers, group: GroupId) {
    this.#servers = servers;
    this.#group = group;
    this.#scope = new CallScope(servers.settings.clock, { timeoutMs: 60_000 });
    this.#scope.liftTimeout();
  }

  /**
   * Resolves once every member has answered or failed, `isEnough` returns true, or `scope` ends.
   *
   * @param patienceMs - How long to wait for the others after the first member has answered or refused.
   */
  async run(
    seeds: readonly DialledReplica[],
    scope: CallScope,
    isEnough: () => boolean = () => false,
    patienceMs: number | null = null,
  ): Promise<void> {
    const finish = (): void => this.#scope.end(scope.failure ?? undefined);
    const ended = new Promise<void>((resolve) => this.#scope.onEnd(resolve));
    const stopWatching = scope.onEnd(finish);
    this.#onReply = () => {
      if (this.#outstanding.length === 0 || isEnough()) finish();
      else if (
        patienceMs !== null &&
        this.replies.some(({ status, error }) => status !== null || error instanceof AdminRefused)
      )
        this.#scope.sleep(patienceMs).then(finish);
    };
    if (scope.failure !== null) finish();
    for (const seed of seeds) this.#ask(seed);
    await ended;
    stopWatching();
  }

  get replies(): Reply[] {
    return [...this.#replies.values()];
  }

  /** The cluster that most of the answers belong to. Of equally large ones, one that has a leader wins. */
  get clusterId(): ClusterId | null {
    const weights = new Map<ClusterId, number>();
    for (const { status } of this.answersOf(undefined)) {
      const { clusterId, leader } = status;
      if (clusterId !== null) weights.set(clusterId, (weights.get(clusterId) ?? 0) + (leader ? 1001 : 1000));
    }
    return [...weights].sort((a, b) => b[1] - a[1])[0]?.[0] ?? null;
  }

  /** One answer for each member of a cluster, or of any cluster. The most recent view of the group comes first. */
  answersOf(clusterId: ClusterId | null | undefined): Answered[] {
    const byId = new Map<NodeId, Answered>();
    for (const reply of this.#replies.values()) {
      const { status } = reply;
      if (status === null || byId.has(status.id)) continue;
      if (clusterId === undefined || status.clusterId === clusterId)
        byId.set(status.id, { ...reply, id: status.id, status });
    }
    return [...byId.values()].sort((a, b) => compareViews(b.status, a.status));
  }

  /** Describes the members that did not answer. */
  get problems(): string[] {
    const answered = new Set(this.answersOf(undefined).map(({ id }) => id));
    return this.replies
      .filter(({ id, status }) => status === null && !answered.has(id))
      .map(
        ({ id, address, error }) =>
          `${id || 'the member'} at ${address}: ${error?.message ?? 'no answer yet'}`,
      );
  }

  /** The refusal that explains why no member has answered, or null if a later survey may succeed. */
  get refusal(): AdminRefused | null {
    const { replies } = this;
    if (replies.some(({ status }) => status !== null)) return null;
    const refusals = replies.flatMap(({ error }) => (isLastingRefusal(error) ? [error] : []));
    // A host that lacks the group says nothing about the hosts that are down or starting.
    const decisive =
      refusals.find(({ reason }) => reason !== 'unknown-group') ??
      (refusals.length === replies.length ? refusals[0] : undefined);
    return decisive === undefined
      ? null
      : new AdminRefused(this.problems.join('; '), { reason: decisive.reason });
  }

  get #outstanding(): Reply[] {
    const answered = new Set(this.replies.map(({ status }) => status?.id));
    return this.replies.filter(
      ({ id, status, error }) => status === null && error === null && !answered.has(id),
    );
  }

  async #statusOf(member: DialledReplica, isRetry = false): Promise<NodeStatus> {
    const exchange = this.#servers.start(member, { operation: 'status', group: this.#group }, this.#scope);
    try {
      return await resultOf<NodeStatus>(exchange.read());
    } catch (error) {
      // A connection from an earlier call may be stale although the member is up.
      if (isRetry || !exchange.isSent || !isUnreachable(error)) throw error;
      return this.#statusOf(member, true);
    }
  }

  #ask({ id, address }: DialledReplica): void {
    const reply: Reply = { id, address, status: null, error: null };
    if (this.#replies.has(keyOf(reply)) || this.#scope.failure !== null) return;
    this.#replies.set(keyOf(reply), reply);
    this.#statusOf({ id, address })
      .then((status) => {
        if (this.#scope.failure !== null) return;
        const listed = members(status.configuration);
        reply.status = status;
        const answered = new Set(this.replies.map((one) => one.status?.id));
        for (const member of listed) if (!answered.has(member.id)) this.#ask(member);
      })
      .catch((error: KontikiError) => {
        if (this.#scope.failure === null) reply.error = error;
      })
      .then(() => this.#onReply());
  }
}

/** Orders two replicas' views: one that knows a leader is more recent, then the higher term, then the longer log. */
function compareViews(a: NodeStatus, b: NodeStatus): number {
  return (
    Number(a.leader !== null) - Number(b.leader !== null) ||
    a.term - b.term ||
    Number(a.role === 'leader') - Number(b.role === 'leader') ||
    a.lastIndex - b.lastIndex
  );
}
