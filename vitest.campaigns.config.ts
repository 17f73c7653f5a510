import { defineConfig } from 'vitest/config';
import base from './vitest.config.ts';

/** The configuration for `npm run campaign`, which runs long tests on real directories. */
export default defineConfig({
  resolve: base.resolve ?? {},
  test: {
    include: ['test/campaigns/**/*.campaign.ts'],
    setupFiles: base.test?.setupFiles ?? [],
    server: base.test?.server ?? {},
    // Run one file at a time. In parallel, the tests would slow down each other's disk writes and elections.
    fileParallelism: false,
    testTimeout: 3_600_000,
    hookTimeout: 60_000,
  },
});
