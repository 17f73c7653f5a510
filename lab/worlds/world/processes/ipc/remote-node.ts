import type { ServingNode } from '../../client-target.ts';
import type { OperatedNode } from '../../machine.ts';
import type { ReplicaProcess } from '../replica-process.ts';
import type { CallHandlers } from './call-handlers.ts';
import type { CalledMethod } from './messages.ts';

/** The `RaftNode` methods that the test runner calls over IPC on a replica in another process. */
export type RemoteNode = ServingNode &
  Pick<OperatedNode, 'changeMembership' | 'transferLeadership'> & {
    callFeature(feature: string, argument: unknown): Promise<void>;
  };

/** Returns an IPC stub for the node in another process. */
export function remoteNode(process: ReplicaProcess): RemoteNode {
  const call = <Method extends CalledMethod>(method: Method, args: readonly unknown[]) =>
    process.call(method, args) as Promise<Awaited<ReturnType<CallHandlers[Method]>>>;
  return {
    propose: (...args) => call('propose', args),
    read: (...args) => call('read', args),
    session: async ({ resume, ...options }) => {
      const token = resume ?? (await call('openSession', [options]));
      return {
        token,
        propose: (...args) => call('proposeInSession', [token, ...args]),
        retry: (...args) => call('retryInSession', [token, ...args]),
      };
    },
    changeMembership: (...args) => call('changeMembership', args),
    callFeature: (...args) => call('callFeature', args),
    transferLeadership: (...args) => call('transferLeadership', args),
  };
}
