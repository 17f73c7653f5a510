import { z } from 'zod';
import { idsUpTo } from '../../../model/scenario/checks/membership-checks.ts';
import type { MemberSpec } from '../../../model/scenario/feature-specs.ts';
import { durationRange, integer, section } from '../../../model/scenario/settings.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { ScenarioDocument, Settings } from '../../generators/document.ts';
import { pick } from '../../generators/families.ts';
import type { Feature } from '../contract.ts';

const UNEQUAL_PER_MILLE = 250;

const member = section({
  'apply-latency': durationRange()
    .optional()
    .describe("Replaces `cluster.apply-latency`. In a service, it also slows the member's SQL writer."),
  priority: integer(0, 100).optional().describe('Replaces the option `raft.electionPriority`.'),
}).transform(({ 'apply-latency': applyLatency, priority }): MemberSpec => ({ applyLatency, priority }));

const members = z
  .array(member, { error: 'a list of members, such as [{priority: 0}, {apply-latency: 5ms}]' })
  .optional()
  .describe('The settings in which n1, n2 and so on differ from the other members. Only in the simulator.');

/** `cluster.members`. The machines and the service read it through `specOfMember`. */
export const membersFeature: Feature = {
  name: 'members',
  settings: { cluster: { members } },
  findConflicts: ({ written: { cluster }, replicas, spares }) =>
    replicas !== null && spares !== null && Object(cluster.members).length > replicas + spares
      ? [{ path: ['cluster', 'members'], expected: 'no more members than there are replicas and spares' }]
      : [],
  generateLast: withUnequalMembers,
  situations: {
    'src/raft/election/fitter-successor.js': {
      'a leader hands over to a fitter member': 'increaseBackoff(state);',
    },
  },
  notOnProcesses: ({ cluster }) => ({
    '`cluster.members`: all members are alike': cluster.members !== undefined,
  }),
};

/** Even the slowest of these members sustains the workload's rate. */
function withUnequalMembers(random: SimulatedRandom, document: ScenarioDocument): ScenarioDocument {
  const { cluster, workload, expect } = document;
  const hasFixedRate = 'overload' in workload || 'rate-recovers' in expect;
  if (cluster.replicas < 2 || 'members' in cluster || !random.chance(UNEQUAL_PER_MILLE)) return document;
  const [hasSpeeds, hasPriorities] = pick(random, [
    [!hasFixedRate, hasFixedRate],
    [false, true],
    [!hasFixedRate, true],
  ]);
  const drawn = idsUpTo(cluster.replicas).map(
    (): Settings => ({
      ...(hasSpeeds && { 'apply-latency': pick(random, ['0ms', '0ms', '0ms..2ms', '2ms..10ms']) }),
      ...(hasPriorities && { priority: pick(random, [0, 50, 100, 100]) }),
    }),
  );
  return { ...document, cluster: { ...cluster, members: drawn } };
}
