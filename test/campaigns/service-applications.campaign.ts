import { serviceUnderFaults } from 'kontiki/lab';
import { describe, expect, it } from 'vitest';
import { applications, type Example } from '../lab/service-under-faults/applications.ts';
import { SEED } from '../seed.mjs';

const RUNS = Number(process.env.KONTIKI_SIMULATIONS ?? 200);

describe.each(Object.entries<Example>(applications))('%s', (_name, example) => {
  it.each([SEED, SEED + 1, SEED + 2])('seed %i finds the bug with at most two faults', async (seed) => {
    const error = await serviceUnderFaults({ ...example(false), seed, runs: 30, html: false }).catch(
      (thrown) => thrown,
    );
    expect(error.message).toMatch(/^(The check failed|The application threw) at applications.ts/);
    expect(error.faults.length).toBeLessThanOrEqual(2);
  });

  it('the corrected form passes a full round', async () => {
    expect((await serviceUnderFaults({ ...example(true), seed: SEED })).warnings).toBeUndefined();
  });

  it(`the corrected form passes ${RUNS} runs of combined faults`, async () => {
    const { warnings = [] } = await serviceUnderFaults({ ...example(true), seed: SEED, runs: RUNS });
    // Such runs need not cover a full round.
    expect(warnings.filter((warning) => !warning.endsWith('leave out `runs`'))).toEqual([]);
  });
});
