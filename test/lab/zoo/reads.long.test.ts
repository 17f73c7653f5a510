import { expect, it } from 'vitest';
import * as lab from '../../../lab/index.ts';
import { readRequestMutants } from '../../../lab/kontiki-tests/zoo/mutants/consensus/read-requests.ts';
import { explore } from '../explore/run-explore.ts';
import { firstViolation } from './first-violation.ts';
import { mutatedBuild } from './mutated-build.ts';

const ofAnotherTerm = 'request-of-another-term';

it.each(readRequestMutants.filter(({ name }) => name !== ofAnotherTerm))(
  'random runs of bare cores detect $name',
  async ({ name }) => {
    const { out } = await explore(['--random', '--runs', '200', '--mutant', name]);
    expect(out).toMatch(/violates read-(confirmed|index)/);
  },
);

it(`requests that arrive after their leader was elected again detect ${ofAnotherTerm}`, async () => {
  const scenario = `
duration: 4s
workload: {clients: 12, operations-per-second: 200, mix: {read: 1, write: 0, cas: 0}, reads-at: each}
timeline:
  - {at: 500ms, transfer-leadership: n1}
  - {at: 1s, for: 50ms, network: {on: all, latency: 2s}}
  - {at: 1500ms, transfer-leadership: n2}
  - {at: 2s, transfer-leadership: n1}`;
  const run = await firstViolation(await mutatedBuild(ofAnotherTerm), scenario, 3);
  expect(run?.violation?.checker).toBe('read-confirmed');
  expect(await firstViolation(lab, scenario, 3)).toBeNull();
});
