import { serviceUnderFaults } from 'kontiki/lab';
import { expect, it } from 'vitest';
import { faultsOf } from '../../../lab/user-tests/search/vocabulary.ts';
import { applications, type Example } from './applications.ts';

// test/campaigns/service-applications.campaign.ts uses more seeds, and also runs the corrected forms.
it.each(Object.entries<Example>(applications))('the bug is found when %s', async (_name, example) => {
  const error = await serviceUnderFaults({ ...example(false), seed: 1, runs: 20, html: false }).catch(
    (thrown) => thrown,
  );
  expect(error.message).toMatch(/^(The check failed|The application threw) at applications.ts/);
  expect(error.faults.length).toBeLessThanOrEqual(2);
  expect(error.replay).not.toBeNull();
});

// The job does not call `fetch`, so it cannot get a status, and it has no timeout.
it.each(faultsOf('instance').filter((kind) => kind !== 'error-response' && kind !== 'hung-request'))(
  'a correct daily job passes under the fault %s',
  async (kind) => {
    const options = applications['a daily job is not idempotent'](true);
    const { faults } = await serviceUnderFaults({
      ...options,
      seed: 1,
      runs: 2,
      durationMs: 2000,
      faults: [kind],
    });
    expect(faults).toBeGreaterThan(0);
  },
);
