import { expect, it } from 'vitest';
import { serviceMutants } from '../../lab/zoo/mutants/services/service.ts';
import { sqlDatabaseMutants } from '../../lab/zoo/mutants/services/sqlite.ts';
import { firstServiceViolation } from '../lab/zoo/service-search.ts';
import { SEED } from '../seed.mjs';

const RUNS = Number(process.env.KONTIKI_SIMULATIONS ?? 100);
/** The seeds that have passed without a mutant. A simulation is deterministic, so none of them needs a second run. */
const passedSeeds = new Set<number>();

it(`${RUNS} service scenarios violate nothing`, async () => {
  expect(await firstServiceViolation(SEED, RUNS)).toBeNull();
  for (let run = 0; run < RUNS; run += 1) passedSeeds.add(SEED + run);
});

/** Maps the names of mutants to the setting that exposes them. Scenarios without that setting are skipped to save time. */
const NEEDS: [mutant: RegExp, scenario: RegExp][] = [
  [/^renamed-/, /renamed:/],
  [/^doubtful-/, /doubtful:/],
  [/migration/, /deploy:/],
  [/^wiped-/, /old-volume:/],
  [/^deleted-directory/, /delete-directory:|source: memory/],
  [/last-copy/, /source: memory/],
  [/^(backup|restore)-/, /restore:/],
  [/^service-stays/, /probes:/],
  [/needs-the-sql-leader/, /from: leader of sql/],
  [/isolate/, /isolate:/],
  [/^memory-guard/, /heap:/],
  [/fills-every-disk|full-member/, /disks:/],
  [/^sql-(wal-takes|idle-wal|rebuild|spare|quota)/, /upkeep:/],
  [/skips-its-sync/, /power: true/],
  [/caller-left|^hung-writer/, /rate-recovers:/],
  [/^(shared-commit|direct-step)/, /shared-commits:/],
];

it.each([...serviceMutants, ...sqlDatabaseMutants])('service scenarios detect $name', async ({ name }) => {
  const needed = NEEDS.find(([mutant]) => mutant.test(name))?.[1];
  // Some settings appear in only one of 50 scenarios, so a search that skips the others gets more seeds.
  const seeds = needed === undefined ? RUNS : 5 * RUNS;
  const violation = await firstServiceViolation(1, seeds, name, (_, text) => needed?.test(text) ?? true);
  console.log(`${name}: ${violation?.slice(0, 200)}`);
  expect(violation).not.toBeNull();
  // The violation shows the mutant only if its seed passes without the mutant.
  const seed = Number(/^seed (\d+):/.exec(violation)[1]);
  if (!passedSeeds.has(seed)) expect(await firstServiceViolation(seed, 1)).toBeNull();
  passedSeeds.add(seed);
});
