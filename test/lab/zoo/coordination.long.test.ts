import { expect, it } from 'vitest';
import { whileLeaderMutants } from '../../../lab/kontiki-tests/zoo/mutants/runtime/while-leader.ts';
import { coordinationMutants } from '../../../lab/kontiki-tests/zoo/mutants/services/coordination.ts';
import { coordinationCases } from './coordination-scenarios.ts';
import { firstViolation } from './first-violation.ts';
import { mutatedBuild } from './mutated-build.ts';

/** Planting a mutant takes about a second, so only the first of each checker runs unless all are asked for. */
const cases = coordinationCases.filter(
  ([, checker], at) =>
    process.env.KONTIKI_ALL_MUTANTS === '1' ||
    coordinationCases.findIndex((one) => one[1] === checker) === at,
);

it('every coordination mutant has a scenario', () => {
  expect(coordinationCases.map(([name]) => name).sort()).toEqual(
    [...coordinationMutants, ...whileLeaderMutants].map(({ name }) => name).sort(),
  );
});

it.each(cases)('the mutant %s is caught by %s', async (mutant, checker, text) => {
  const run = await firstViolation(await mutatedBuild(mutant), text, 12, checker);
  expect(run?.violation?.checker).toBe(checker);
});
