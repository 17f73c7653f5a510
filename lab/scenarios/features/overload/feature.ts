import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import { firstGroup } from '../../../worlds/world/simulated/program.ts';
import type { ScenarioDocument, Settings } from '../../generators/document.ts';
import { pick } from '../../generators/families.ts';
import type { Feature } from '../contract.ts';
import { RateRecovers } from './rate-recovers.ts';

/** `expect.rate-recovers` for the calls of `workload.overload`. A service has a load of its own, in `service/parts/load.ts`. */
export const overloadFeature: Feature = {
  name: 'overload',
  findConflicts: ({ expect, written: { workload } }) =>
    expect?.rateRecovers && (workload.overload ?? Object(workload.service).load) === undefined
      ? [
          {
            path: ['expect', 'rate-recovers'],
            expected: 'this only with `workload.overload` or `workload.service.load`',
          },
        ]
      : [],
  generateLast: (random, document) =>
    random.chance(10) ? { ...generateOverload(random), name: document.name } : document,
  isUsed: ({ workload }) => 'overload' in workload,
  excludes: 'all',
  focusPerMille: 15,
  situations: {
    'lab/scenarios/features/overload/rate-recovers.js': {
      'calls fail during a fault, and the rate is judged afterwards': [
        'const after = this.#after;',
        'this.hasExamined && this.#arrivals().some((one) => !one.hasSucceeded)',
      ],
    },
  },
  notOnProcesses: ({ expect }) => ({
    '`expect.rate-recovers`: it is not checked': expect.rateRecovers === true,
  }),
  simulate({ scenario, cluster, faultTimes }) {
    if (!scenario.expect.rateRecovers || scenario.workload.service?.load !== undefined) return undefined;
    return {
      drive(group) {
        if (group.name !== firstGroup) return undefined;
        let originMs = 0;
        const checker = new RateRecovers(faultTimes, scenario.workload.timeoutMs, () =>
          group.clients.overloadOperations.map(({ calledAtMs, outcome }) => ({
            atMs: calledAtMs - originMs,
            hasSucceeded: outcome?.kind === 'ok',
          })),
        );
        const start = (): void => {
          originMs = group.clock.now() - cluster.nowMs;
        };
        return { checkers: [checker], start };
      },
    };
  },
};

/** The calls keep the state machine busy for up to half of the time, and one fault lets them pile up. */
function generateOverload(random: SimulatedRandom): ScenarioDocument {
  const on = pick(random, ['leader', 'leader', 'all', 'one follower']);
  const fault = pick<Settings>(random, [
    { 'state-machine': { on, hang: true } },
    { 'state-machine': { on, latency: '100ms' } },
    { disk: { on, hang: true } },
    { pause: on },
    { partition: 'leader' },
  ]);
  return {
    name: 'overload',
    cluster: { replicas: 3, 'apply-latency': pick(random, ['1ms..5ms', '5ms..20ms']) },
    network: {},
    disk: {},
    workload: {
      clients: 1,
      'operations-per-second': 2,
      keys: 100,
      timeout: '1500ms',
      ...(random.chance(500) && { 'writes-at': 'each' }),
      overload: { at: '0s', for: '9s', 'operations-per-second': 40 },
    },
    duration: 9,
    timeline: [{ at: 1000, for: random.integer(1500, 3500), fault }],
    expect: { 'rate-recovers': true },
  };
}
