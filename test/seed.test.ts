import { fc, simulate, underFaults } from 'kontiki/lab';
import { expect, it, onTestFinished, vi } from 'vitest';
import { defaultSeed } from '../lab/support/default-seed.ts';

// This file does not import seed.mjs, because the configuration of vitest must load it.
const seed = Number(process.env.KONTIKI_SEED || 1);
const stateMachine = () => ({ apply: () => null, query: () => null });

it('fast-check, underFaults and simulate use the seed of the run', async () => {
  expect(await fc.sample(fc.nat())).toEqual(await fc.sample(fc.nat(), { seed }));
  expect(await underFaults({ stateMachine, commands: fc.nat(), runs: 0 })).toMatchObject({
    seed,
  });
  const script = async (cluster) => void (await cluster.client().propose(1));
  expect(await simulate({ stateMachine, runs: 1 }, script)).toMatchObject({ seed });
});

it("a user's tests get a new seed each time", () => {
  vi.stubEnv('KONTIKI_LAB_SEED', undefined);
  fc.resetConfigureGlobal();
  onTestFinished(() => {
    vi.unstubAllEnvs();
    fc.configureGlobal({ seed });
  });
  expect(new Set([defaultSeed(), defaultSeed(), defaultSeed()]).size).toBeGreaterThan(1);
});

it("fast-check's global seed applies unless the options have a seed", async () => {
  onTestFinished(() => fc.configureGlobal({ seed }));
  const options = { stateMachine, commands: fc.nat(), runs: 0 };
  fc.configureGlobal({ seed: 42 });
  expect(await underFaults(options)).toMatchObject({ seed: 42 });
  expect(await underFaults({ ...options, seed: 7 })).toMatchObject({ seed: 7 });
  fc.configureGlobal({ seed: -5 });
  expect(defaultSeed()).toBe(2 ** 31 - 5);
});
