import type { RaftNode } from '../../../../../src/node/raft-node.ts';
import type { SessionToken } from '../../../../../src/node/sessions/session-token.ts';
import type { KvResult } from '../../../workload/history.ts';
import type { KvCommand, KvQuery } from '../../../workload/kv.ts';
import type { WriteOptions } from '../../../workload/kv-target.ts';
import type { ReplicaMessage, RunnerMessage } from './messages.ts';
import { serializeError } from './serialized-error.ts';

type Node = RaftNode<KvCommand, KvResult, KvQuery, KvResult>;

/** The services that a replica's program offers beside its node. */
interface Program {
  callFeature(node: Node, feature: string, argument: unknown): Promise<void>;
}

/**
 * The methods that the test runner can call on a replica's process over IPC. Arguments and results are plain
 * data.
 */
export const callHandlers = {
  propose: (node: Node, command: KvCommand, options: WriteOptions) => node.propose(command, options),
  read: (node: Node, query: KvQuery, options: Parameters<Node['read']>[1]) => node.read(query, options),
  openSession: async (node: Node, options: WriteOptions) => (await node.session(options)).token,
  proposeInSession: async (node: Node, resume: SessionToken, command: KvCommand, options: WriteOptions) =>
    (await node.session({ resume })).propose(command, options),
  retryInSession: async (node: Node, resume: SessionToken, command: KvCommand, options: WriteOptions) =>
    (await node.session({ resume })).retry(command, options),
  changeMembership: (node: Node, ...args: Parameters<Node['changeMembership']>) =>
    node.changeMembership(...args),
  transferLeadership: (node: Node, ...args: Parameters<Node['transferLeadership']>) =>
    node.transferLeadership(...args),
  callFeature(this: Program, node: Node, feature: string, argument: unknown) {
    return this.callFeature(node, feature, argument);
  },
};

export type CallHandlers = typeof callHandlers;

/**
 * Executes one IPC call from the test runner and builds the response. The response includes the replica's
 * status, so that the runner's cached status is as recent as the result.
 */
export async function handleCall(
  program: Program,
  node: Node,
  { id, method, args }: Extract<RunnerMessage, { kind: 'call' }>,
): Promise<ReplicaMessage> {
  const handler = callHandlers[method] as (node: Node, ...args: readonly unknown[]) => Promise<unknown>;
  const outcome = await handler.call(program, node, ...args).then(
    (result) => ({ result }),
    (error: unknown) => ({ error: serializeError(error) }),
  );
  return { kind: 'answer', id, outcome, status: node.status() };
}
