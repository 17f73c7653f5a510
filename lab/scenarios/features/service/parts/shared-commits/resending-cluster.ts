import type { ProposeOptions } from '../../../../../../src/common/requests/request.ts';
import type { RaftNode } from '../../../../../../src/node/raft-node.ts';
import type { ClientSession } from '../../../../../../src/node/sessions/client-session.ts';
import type { SqlCluster } from '../../../../../../src/sqlite/database/client/cluster-link.ts';
import type { SqlCommand } from '../../../../../../src/sqlite/database/protocol/protocol.ts';
import type { SimulatedRandom } from '../../../../../worlds/world/simulated/engine/random.ts';

type Session = ClientSession<SqlCommand, unknown>;

export interface ResendingCluster extends SqlCluster {
  /** Appends a command in a session that is gone, and resolves once it has been skipped. */
  proposeSkipped(command: SqlCommand, options?: ProposeOptions): Promise<unknown>;
}

/**
 * Returns a node whose sessions also append copies of the commands of the write lock, which every replica must skip. Faults
 * leave such copies too, but rarely between two commits. A copy follows its original as a retry, or precedes it in a
 * session that is gone.
 */
export function resendingCluster(
  node: RaftNode<SqlCommand, unknown, unknown, unknown>,
  random: SimulatedRandom,
): ResendingCluster {
  let gone: Session | undefined;
  const proposeSkipped: ResendingCluster['proposeSkipped'] = async (command, options) => {
    const skipped = gone?.propose(command, options).catch(() => {});
    gone?.giveUp(gone.lastSequence);
    return skipped;
  };
  return {
    proposeSkipped,
    propose: (command, options) => node.propose(command, options),
    read: (query, options) => node.read(query, options),
    async session(limits) {
      if (gone === undefined) {
        const closed = await node.session(limits);
        await closed.close(limits);
        gone = await node.session({ ...limits, resume: closed.token });
      }
      const session = await node.session(limits);
      const propose = session.propose.bind(session);
      session.propose = (command, options) => {
        const [kind] = command;
        if (kind === 'unlock' && random.chance(700)) void proposeSkipped(command, options);
        const result = propose(command, options);
        if (/^(lock|renew|unlock)$/.test(kind) && random.chance(150))
          session.retry(command, { ...options, sequence: session.lastSequence }).catch(() => {});
        return result;
      };
      return session;
    },
  };
}
