import { encodeClientAnswer } from '../../common/client-protocol/client-answer.ts';
import { encodeNotice } from '../../common/client-protocol/notice.ts';
import type { ClusterId, MemberId } from '../../raft/identity.ts';
import { type Configuration, emptyConfiguration, members } from '../../raft/membership/configuration.ts';
import type { ConfigurationAt } from '../../raft/membership/state.ts';
import type { RaftState } from '../../raft/state.ts';
import type { ChannelOwner, ClientChannel } from '../../transport/client-channel.ts';
import { leaderOf } from '../base/leader.ts';
import { ServedClient } from './served-client.ts';
import type { ServingNode } from './serving-node.ts';

/**
 * Serves the `kontiki/client` connections of one node. Requests go through the node's own `propose`, `read`
 * and `session`. Each client is sent the leader and the member list when it connects, and whenever they
 * change.
 */
export class ClientService {
  readonly #node: ServingNode;
  #lastSent: TopologyKey | null = null;
  #isolation: string | null = null;
  #isStuck = false;
  #topology = encodeClientAnswer({
    kind: 'news',
    term: 0,
    leader: null,
    members: [],
    membersSince: 0,
    clusterId: null,
  });

  constructor(node: ServingNode) {
    this.#node = node;
    node.subscriptions.onStandstill = (isStuck) => this.#reportStandstill(isStuck);
  }

  accept(channel: ClientChannel): ChannelOwner {
    this.#node.channels.add(channel);
    // A client sends no request before the first topology update, so it has the notice by then.
    this.#sendNotice(channel);
    // An isolated replica sends no topology, because that would reset the client's backoff at every attempt.
    if (this.#isolation === null) channel.send(this.#topology);
    else channel.close(this.#isolation);
    return new ServedClient(this.#node, channel);
  }

  /**
   * Disconnects all clients, and turns new ones away until it is called with null. A client then
   * retries its calls on another replica.
   */
  refuseAll(why: string | null): void {
    this.#isolation = why;
    if (why !== null) for (const channel of [...this.#node.channels]) channel.close(why);
  }

  /**
   * Sends a topology update to all clients if the term, leader or configuration has changed. Called on every
   * node event.
   */
  updateTopology(state: RaftState | null): void {
    if (state === null || isUnchanged(this.#lastSent, state)) return;
    const { term } = state.hardState;
    const { index: membersSince, configuration } = latestConfiguration(state);
    this.#lastSent = { term, leader: state.leader, configuration, clusterId: state.clusterId };
    const listed = members(configuration).map(({ id, address }) => ({ id, address }));
    const topology = { term, leader: leaderOf(state), members: listed, membersSince };
    this.#topology = encodeClientAnswer({ kind: 'news', ...topology, clusterId: state.clusterId });
    for (const channel of this.#node.channels) channel.send(this.#topology);
  }

  /** A stuck replica keeps its clients' subscriptions and watches, because a client may have no other replica to move to. */
  #reportStandstill(isStuck: boolean): void {
    this.#isStuck = isStuck;
    for (const channel of this.#node.channels) this.#sendNotice(channel);
  }

  #sendNotice(channel: ClientChannel): void {
    const { longQueries, takesBarriers } = this.#node;
    channel.send(encodeNotice({ longQueries, takesBarriers, isStuck: this.#isStuck }));
  }
}

interface TopologyKey {
  readonly clusterId: ClusterId | null;
  readonly term: number;
  readonly leader: MemberId | null;
  readonly configuration: Configuration;
}

/**
 * Whether the term, leader and configuration are still those last sent to the clients. Comparing by object
 * identity is enough, because the Raft core replaces these objects and never mutates them.
 */
function isUnchanged(lastSent: TopologyKey | null, state: RaftState): boolean {
  return (
    lastSent !== null &&
    lastSent.clusterId === state.clusterId &&
    lastSent.term === state.hardState.term &&
    lastSent.leader === state.leader &&
    lastSent.configuration === latestConfiguration(state).configuration
  );
}

function latestConfiguration({ configurations }: RaftState): ConfigurationAt {
  return configurations.at(-1) ?? { index: 0, configuration: emptyConfiguration };
}
