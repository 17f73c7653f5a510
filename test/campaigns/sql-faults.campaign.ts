import { fork } from 'node:child_process';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { serviceMutants } from '../../lab/kontiki-tests/zoo/mutants/services/service.ts';
import { sqlDatabaseMutants } from '../../lab/kontiki-tests/zoo/mutants/services/sqlite.ts';
import { packageFolder } from '../../src/tooling/package.ts';
import { plantedFolder } from '../lab/zoo/mutated-build.ts';
import { SEED } from '../seed.mjs';

const RUNS = Number(process.env.KONTIKI_SIMULATIONS ?? 100);
/** The seeds that have passed without a mutant. A simulation is deterministic, so none of them needs a second run. */
const passedSeeds = new Set<number>();
const ownBuild = join(packageFolder, 'dist');

/**
 * Runs each search in a process of its own, because Node.js never unloads a module. A process that has imported dozens
 * of mutated builds spends most of its time collecting garbage.
 */
function firstViolation(build: string, from: number, count: number, needed?: RegExp): Promise<string | null> {
  const search = JSON.stringify({ build, from, count, needed: needed?.source });
  const child = fork(join(import.meta.dirname, 'sql-faults-search.mjs'), [search], { execArgv: [] });
  onTestFinished(() => void child.kill());
  return new Promise((resolve, reject) => {
    child.on('message', ({ violation }) => resolve(violation));
    child.on('error', reject);
    child.on('close', (code, signal) =>
      reject(new Error(`the search ended without a result (${signal ?? code})`)),
    );
  });
}

it(`${RUNS} service scenarios violate nothing`, async () => {
  expect(await firstViolation(ownBuild, SEED, RUNS)).toBeNull();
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
  [/^sqlite-versions/, /other-sqlite:/],
  [/^(shared-commit|direct-step)/, /shared-commits:/],
];

it.each([...serviceMutants, ...sqlDatabaseMutants])('service scenarios detect $name', async ({ name }) => {
  const needed = NEEDS.find(([mutant]) => mutant.test(name))?.[1];
  // Some settings appear in only one of 50 scenarios, so a search that skips the others gets more seeds.
  const seeds = needed === undefined ? RUNS : 5 * RUNS;
  const violation = await firstViolation(plantedFolder(name), 1, seeds, needed);
  console.log(`${name}: ${violation?.slice(0, 200)}`);
  expect(violation).not.toBeNull();
  // The violation shows the mutant only if its seed passes without the mutant.
  const seed = Number(/^seed (\d+):/.exec(violation)[1]);
  if (!passedSeeds.has(seed)) expect(await firstViolation(ownBuild, seed, 1)).toBeNull();
  passedSeeds.add(seed);
});
