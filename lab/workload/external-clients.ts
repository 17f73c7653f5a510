import { dialTiming } from '../../src/client/options.ts';
import type { NodeId } from '../../src/raft/identity.ts';
import type { WorkloadSpec } from '../scenario/scenario.ts';
import type { KvResult } from './history.ts';
import type { KvCommand, KvQuery } from './kv.ts';

/**
 * A client that is not a cluster member and does its own routing. Like `kontiki/client`, it retries until it
 * gets a response or times out.
 */
export interface ExternalClient {
  propose(command: KvCommand, options: { readonly timeoutMs: number }): Promise<KvResult>;
  read(query: KvQuery, options: { readonly timeoutMs: number }): Promise<KvResult>;
  close(): Promise<void>;
}

/**
 * How long an external client takes to notice that a machine has lost power, which closes no connections: up
 * to one interval until the first keep-alive probe, then three unanswered probes.
 */
export const noticesWithinMs: number = 4 * dialTiming.keepAliveMs;

/**
 * Whether the client with this number is an external client. One-shot clients, which are numbered after the
 * regular ones, never are.
 */
export function isExternal(client: number, { clients, outside = 'none' }: WorkloadSpec): boolean {
  return client < clients && (outside === 'all' || (outside === 'half' && client % 2 === 0));
}

export function hasExternalClients({ outside = 'none' }: WorkloadSpec): boolean {
  return outside !== 'none';
}

/**
 * Returns the machine whose network links an external client shares, so that partitions separate clients too.
 */
export function machineOfClient(client: number, machines: readonly NodeId[]): NodeId {
  const machine = machines[client % machines.length];
  if (machine === undefined) throw new Error('there are no machines');
  return machine;
}

/**
 * Returns the machine whose links each client shares, if all clients are external. Returns an empty array if
 * some clients can reach every machine directly.
 */
export function machinesOfClients(workload: WorkloadSpec, machines: readonly NodeId[]): NodeId[] {
  const clients = Array.from({ length: workload.clients }, (_, client) => client);
  const areExternal = clients.every((client) => isExternal(client, workload));
  return areExternal ? clients.map((client) => machineOfClient(client, machines)) : [];
}
