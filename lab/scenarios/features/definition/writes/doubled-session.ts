import type { CallTarget } from '../../../../../src/definition/caller/call-target.ts';
import type { KvNode } from '../../../../worlds/world/simulated/checked-group.ts';
import type { SimulatedRandom } from '../../../../worlds/world/simulated/engine/random.ts';

/**
 * Opens a session, and returns a target that sends each command twice in it. The duplicate then reaches the leader before the
 * first attempt is applied, so only the draft can recognize it. The caller gets the outcome of either attempt.
 */
export async function doubledSession(
  node: KvNode,
  random: SimulatedRandom,
  timeoutMs: number,
): Promise<CallTarget> {
  const session = await node.session({ timeoutMs, forward: true });
  const target = node as unknown as CallTarget;
  return {
    read: (query, options) => target.read(query, options),
    subscribe: (stream, options) => target.subscribe(stream, options),
    async propose(command) {
      const sequence = session.lastSequence + 1;
      const first = session.propose(command as never, { timeoutMs, forward: true });
      // A command that is refused at once gets no sequence number.
      if (session.lastSequence !== sequence) return first;
      const second = node
        .session({ resume: session.token })
        .then((twin) => twin.retry(command as never, { sequence, timeoutMs, forward: true }));
      for (const attempt of await Promise.allSettled([first, second]))
        if (attempt.status === 'rejected' && Object(attempt.reason).reason === 'other-command')
          throw new Error('a session took a retry for another command');
      return random.chance(500) ? first : second;
    },
  };
}
