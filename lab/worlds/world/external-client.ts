import { type ClientOptions, connect } from '../../../src/client/index.ts';
import {
  type ClientRequest,
  decodeClientRequest,
} from '../../../src/common/client-protocol/client-request.ts';
import type { NodeId } from '../../../src/raft/identity.ts';
import type { ClientWelcome, Dial } from '../../../src/transport/client-channel.ts';
import { idsUpTo } from '../../model/scenario/checks/membership-checks.ts';
import type { ClusterSpec, Scenario } from '../../model/scenario/scenario.ts';
import type { ExternalClient } from '../workload/external-clients.ts';
import type { KvResult } from '../workload/history.ts';
import type { KvCommand, KvQuery } from '../workload/kv.ts';

export type ExternalClientOptions = ClientOptions<KvCommand, KvResult, KvQuery, KvResult>;

/**
 * Creates a production client (`kontiki/client`) that initially knows only the members that bootstrap the
 * cluster.
 */
export function externalClient(
  { cluster, workload }: Scenario,
  addressOf: (member: NodeId) => string,
  platform: ExternalClientOptions['platform'],
  { knowsIds = true, ...overrides }: Partial<ExternalClientOptions> & { readonly knowsIds?: boolean } = {},
): ExternalClient {
  let recipient: NodeId | undefined;
  const dial =
    platform?.dial &&
    reportingCalls(platform.dial, (id) => {
      recipient = id;
    });
  const client = connect<KvCommand, KvResult, KvQuery, KvResult>({
    members: idsUpTo(cluster.replicas).map((id) =>
      knowsIds ? { id, address: addressOf(id) } : addressOf(id),
    ),
    ...clientLimits(cluster),
    readConsistency: workload.reads,
    platform: { ...platform, dial },
    ...overrides,
  });
  const takeRecipient = (): NodeId | undefined => {
    const taken = recipient;
    recipient = undefined;
    return taken;
  };
  return Object.assign(client, { takeRecipient });
}

const CALL_KINDS: readonly ClientRequest['kind'][] = ['open-session', 'command', 'read', 'short-read'];

/** Wraps `dial`, so that `onCall` gets the id of the replica to which each attempt of a call is sent. */
function reportingCalls(dial: Dial, onCall: (replica: NodeId) => void): Dial {
  return (to, hello, owner) => {
    // A client that knows only an address learns the id in the handshake.
    let { id } = to;
    const opened = (welcome: ClientWelcome): void => {
      id = welcome.id;
      owner.opened(welcome);
    };
    const channel = dial(to, hello, { ...owner, opened });
    const send = channel.send.bind(channel);
    channel.send = (message) => {
      if (CALL_KINDS.includes(decodeClientRequest(message).request.kind)) onCall(id);
      send(message);
    };
    return channel;
  };
}

/** Converts a scenario's cluster settings to the limits and timeouts of a client. */
export function clientLimits({ options }: ClusterSpec): Partial<ExternalClientOptions> {
  return { ...options?.client, reconnect: options?.reconnect };
}
