import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { defaultScenario } from '../../../lab/user-tests/under-faults/cluster/search-clusters.ts';
import { WitnessedCluster } from '../../../lab/user-tests/under-faults/cluster/witnessed-cluster.ts';
import { Subject } from '../../../lab/user-tests/under-faults/instance/subject.ts';

it('a cluster stops at a time that a rounding error has put just after a whole microsecond', async () => {
  const subject = new Subject({ stateMachine: () => ({ apply() {}, query() {} }), commands: fc.nat() });
  let slices = 0;
  const cluster = new WitnessedCluster(subject, {
    scenario: defaultScenario(1, 1),
    seed: 1,
    steps: [],
    observe() {},
    afterSlice: () => expect(++slices).toBeLessThan(10),
  });
  await cluster.runUntil(0.1 + 0.2, () => false);
  expect(cluster.nowMs).toBe(0.3);
});
