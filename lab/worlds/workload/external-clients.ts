import { dialTiming } from '../../../src/client/options.ts';
import type { RequestOptions } from '../../../src/common/requests/request.ts';
import type { NodeId } from '../../../src/raft/identity.ts';
import type { WorkloadSpec } from '../../model/scenario/scenario.ts';
import type { KvResult } from './history.ts';
import type { KvCommand, KvQuery } from './kv.ts';

/**
 * A client that is not a cluster member and does its own routing. Like `kontiki/client`, it retries until it
 * gets a response or times out.
 */
export interface ExternalClient {
  propose(command: KvCommand, options: RequestOptions): Promise<KvResult>;
  read(
    query: KvQuery,
    options: RequestOptions & { readonly consistency?: 'local' | undefined },
  ): Promise<KvResult>;
  waitForLeader(options: RequestOptions): Promise<{ readonly id: NodeId }>;
  close(): Promise<void>;
  /** Returns the replica that got the latest attempt of a call, if one was sent since this was last called. */
  takeRecipient?(): NodeId | undefined;
}

/**
 * How long an external client takes to notice that a replica's machine has lost power. A power loss closes no
 * connections, so the client waits up to one keep-alive interval for its first probe, and then for three
 * probes to go unanswered.
 */
export const noticesWithinMs: number = 4 * dialTiming.keepAliveMs;

/**
 * Whether the workload's client with this number is external, that is, connects over the network like
 * `kontiki/client` instead of calling a replica directly. Numbers beyond the workload's regular clients
 * belong to temporary single-operation clients, which are never external.
 */
export function isExternal(client: number, { clients, outside = 'none' }: WorkloadSpec): boolean {
  return client < clients && (outside === 'all' || (outside === 'half' && client % 2 === 0));
}

export function hasExternalClients({ outside = 'none' }: WorkloadSpec): boolean {
  return outside !== 'none';
}

/** Whether any client connects over the network: one of the key-value workload, or a coordination participant. */
export function usesClientProtocol(workload: WorkloadSpec): boolean {
  const { clients = 0, jobs = 0 } = workload.coordination ?? {};
  return hasExternalClients(workload) || clients + jobs > 0;
}

/**
 * Returns the machine on which an external client is placed in the network. The client uses that machine's
 * links, so a partition that cuts off the machine cuts off the client too.
 */
export function machineOfClient(client: number, machines: readonly NodeId[]): NodeId {
  const machine = machines[client % machines.length];
  if (machine === undefined)
    throw new Error('cannot place an external client in the network: there are no machines');
  return machine;
}

/**
 * Returns, for each client, the machine whose network links it uses, if all clients connect over the network.
 * Returns an empty array if some clients call replicas directly, because partitions do not affect those.
 */
export function machinesOfClients(workload: WorkloadSpec, machines: readonly NodeId[]): NodeId[] {
  const clients = Array.from({ length: workload.clients }, (_, client) => client);
  const areExternal = clients.every((client) => isExternal(client, workload));
  return areExternal ? clients.map((client) => machineOfClient(client, machines)) : [];
}
