import { OutcomeUnknown } from '../../../../src/common/errors.ts';
import type { CoordinationCluster } from '../../../../src/coordination/index.ts';
import type { Random } from '../../../../src/platform/random.ts';
import type { CoordinationSpec } from '../../../model/scenario/feature-specs.ts';
import type { PausableThread } from './pausable-thread.ts';

/** Makes some successful commands end with an unknown outcome, and lets other answers be overtaken by later ones and by events. */
export function makeAnswersUnreliable(
  cluster: CoordinationCluster,
  { unreliablePerMille = 0, ttlMs }: CoordinationSpec,
  thread: PausableThread,
  random: Random,
): void {
  if (unreliablePerMille === 0) return;
  const { propose, read } = cluster;
  const disturb = async <Answer>(answer: Answer, mayLose: boolean): Promise<Answer> => {
    if (random.integer(0, 1000) >= unreliablePerMille) return answer;
    await thread.sleep(random.integer(1, random.integer(0, 4) === 0 ? Math.ceil(1.5 * ttlMs) : 50));
    if (mayLose && random.integer(0, 2) === 0)
      throw new OutcomeUnknown('the answer was lost', { reason: 'timed-out' });
    return answer;
  };
  cluster.propose = (command, options) => propose(command, options).then((answer) => disturb(answer, true));
  cluster.read = (query, options) => read(query, options).then((answer) => disturb(answer, false));
}
