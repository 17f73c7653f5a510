import { fileURLToPath } from 'node:url';
import { defineConfig } from 'vitest/config';
import { engineFlags } from './lab/short-runs.ts';
import { builtModules } from './test/built-modules.ts';
import { ClosingLineReporter } from './test/closing-line-reporter.ts';

const at = (path: string): string => fileURLToPath(new URL(path, import.meta.url));

/** `npm run test:long`: thousands of crashed and damaged disks, and clusters in every kind of trouble. */
const long = [
  'test/examples/{kv,members,paused-leader,recovery}.e2e.test.ts',
  'test/lab/machines/private-state.test.ts',
  'test/lab/no-planted-bug.test.ts',
  'test/lab/certification/certified-storages.test.ts',
  'test/lab/faults/more-faults.test.ts',
  'test/lab/world/situations.test.ts',
  'test/lab/world/simulated/{run-scenario,judging}.test.ts',
  'test/lab/world/processes/cluster.test.ts',
  'test/node/storage/lost-storage.test.ts',
  'test/raft/random-cluster.test.ts',
  'test/raft/membership/random-membership.test.ts',
  'test/storage/disk/{recover-exhaustive,compaction-crash,damage,storm}.test.ts',
];
/** Also of `test:long`: bugs that are planted in the place of modules, so that each test loads all sources anew. */
const planted = ['test/lab/planted-bugs/**/*.test.ts'];
/** They measure the memory of their process. */
const alone = ['test/transport/hostile-frames.test.ts'];

/**
 * What hangs ends, and what a busy machine makes slow does not. Chance has more runs in `npm run campaign`; see test/runs.ts.
 */
const testTimeout = 180_000 * Number(process.env.KONTIKI_RUNS ?? 1);

export default defineConfig({
  plugins: [builtModules()],
  resolve: {
    alias: [
      { find: /^kontiki$/, replacement: at('./src/index.ts') },
      { find: /^kontiki\/(client|storage|transport)$/, replacement: at('./src/$1/index.ts') },
      { find: /^kontiki\/storage\/conformance$/, replacement: at('./src/storage/conformance.ts') },
      { find: /^kontiki\/(prom-client|opentelemetry)$/, replacement: at('./src/adapters/$1.ts') },
      { find: /^kontiki\/lab$/, replacement: at('./lab/index.ts') },
    ],
  },
  test: {
    reporters: ['default', new ClosingLineReporter()],
    // More than there are cores: many tests wait, for elections of real nodes and for disks.
    maxWorkers: 4,
    execArgv: [...engineFlags],
    projects: [
      {
        extends: true,
        test: {
          name: 'shared',
          include: ['test/**/*.test.ts'],
          exclude: [...long, ...planted, ...alone],
          // Loading the modules anew for each file takes longer than most files do.
          isolate: false,
          testTimeout,
          hookTimeout: testTimeout,
        },
      },
      {
        extends: true,
        test: { name: 'alone', include: alone, isolate: true, testTimeout, hookTimeout: testTimeout },
      },
      {
        extends: true,
        test: { name: 'long', include: long, isolate: false, testTimeout, hookTimeout: testTimeout },
      },
      {
        extends: true,
        test: { name: 'planted', include: planted, isolate: true, testTimeout, hookTimeout: testTimeout },
      },
    ],
  },
});
