import { expect, it } from 'vitest';
import { serviceMutants } from '../../lab/zoo/mutants/services/service.ts';
import { sqlDatabaseMutants } from '../../lab/zoo/mutants/services/sqlite.ts';
import { firstServiceViolation } from '../lab/zoo/service-search.ts';

const RUNS = Number(process.env.KONTIKI_SIMULATIONS ?? 100);
const FIRST_SEED = Number(process.env.KONTIKI_SEED ?? 1);

it(`${RUNS} service scenarios violate nothing`, async () => {
  expect(await firstServiceViolation(FIRST_SEED, RUNS)).toBeNull();
});

it.each([...serviceMutants, ...sqlDatabaseMutants])('service scenarios detect $name', async ({ name }) => {
  const violation = await firstServiceViolation(1, 100, name);
  console.log(`${name}: ${violation?.slice(0, 200)}`);
  expect(violation).not.toBeNull();
});
