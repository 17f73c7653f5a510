import type { MemberId } from '../../raft/identity.ts';
import { type Configuration, emptyConfiguration, members } from '../../raft/membership/configuration.ts';
import type { ConfigurationAt } from '../../raft/membership/state.ts';
import type { RaftState } from '../../raft/state.ts';
import type { ChannelOwner, ClientChannel } from '../../transport/client-channel.ts';
import { leaderOf } from '../observing/status.ts';
import { encodeClientAnswer } from './client-answer.ts';
import { ServedClient } from './served-client.ts';
import type { ServingNode } from './serving-node.ts';

/**
 * Serves the `kontiki/client` connections of one node. Requests go through the node's own `propose`, `read`
 * and `session`. Each client is sent the leader and the member list when it connects, and whenever they
 * change.
 */
export class ClientService {
  readonly #node: ServingNode;
  readonly #channels = new Set<ClientChannel>();
  readonly #load = { requestBytes: 0 };
  #seen: Seen | null = null;
  #news = encodeClientAnswer({ kind: 'news', term: 0, leader: null, members: [], membersSince: 0 });

  constructor(node: ServingNode) {
    this.#node = node;
  }

  accept(channel: ClientChannel): ChannelOwner {
    this.#channels.add(channel);
    channel.send(this.#news);
    return new ServedClient({
      node: this.#node,
      channel,
      load: this.#load,
      onClosed: () => this.#channels.delete(channel),
    });
  }

  /**
   * Sends a topology update to all clients if the term, leader or configuration has changed. Called on every
   * node event.
   */
  look(state: RaftState | null): void {
    if (state === null || isAsSeen(this.#seen, state)) return;
    const { term } = state.hardState;
    const { index: membersSince, configuration } = latestConfiguration(state);
    this.#seen = { term, leader: state.leader, configuration };
    const listed = members(configuration).map(({ id, address }) => ({ id, address }));
    const news = { term, leader: leaderOf(state), members: listed, membersSince };
    this.#news = encodeClientAnswer({ kind: 'news', ...news });
    for (const channel of this.#channels) channel.send(this.#news);
  }
}

interface Seen {
  readonly term: number;
  readonly leader: MemberId | null;
  readonly configuration: Configuration;
}

/**
 * Compares by object identity, which is enough because the core replaces these objects and never mutates
 * them.
 */
function isAsSeen(seen: Seen | null, state: RaftState): boolean {
  return (
    seen !== null &&
    seen.term === state.hardState.term &&
    seen.leader === state.leader &&
    seen.configuration === latestConfiguration(state).configuration
  );
}

function latestConfiguration({ configurations }: RaftState): ConfigurationAt {
  return configurations.at(-1) ?? { index: 0, configuration: emptyConfiguration };
}
