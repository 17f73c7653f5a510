import { type ClientOptions, connect } from '../../src/client/index.ts';
import type { NodeId } from '../../src/raft/identity.ts';
import { idsUpTo } from '../scenario/checks/membership-checks.ts';
import type { ClusterSpec, Scenario } from '../scenario/scenario.ts';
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
  return connect<KvCommand, KvResult, KvQuery, KvResult>({
    members: idsUpTo(cluster.replicas).map((id) =>
      knowsIds ? { id, address: addressOf(id) } : addressOf(id),
    ),
    ...clientLimits(cluster),
    readConsistency: workload.reads,
    platform,
    ...overrides,
  });
}

/** Converts a scenario's cluster settings to the limits and timeouts of a client. */
export function clientLimits({ options }: ClusterSpec): Partial<ExternalClientOptions> {
  return { ...options?.client, reconnect: options?.reconnect };
}
