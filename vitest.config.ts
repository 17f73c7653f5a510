import { fileURLToPath } from 'node:url';
import { defineConfig } from 'vitest/config';
import { engineFlags } from './lab/support/short-runs.ts';
import { builtModules } from './test/built-modules.ts';
import { ClosingLineReporter } from './test/closing-line-reporter.ts';
import { startingWith } from './test/sequencer.ts';
import { shortGate } from './test/short-gate.ts';

const at = (path: string): string => fileURLToPath(new URL(path, import.meta.url));

/**
 * The slow tests of `npm run test:long`: thousands of crashed and damaged disks, and clusters under every
 * kind of fault.
 */
const long = ['test/**/*.long.test.ts'];
const longCore = shortGate.map((path) => (path.endsWith('/') ? `${path}**/*.long.test.ts` : path));
/** Slow tests in which no call on real processes may time out. They run after the others, on an idle machine. */
const longAlone = ['test/promises/upgrade/processes.long.test.ts'];
/** These are of the same kind, but only the full gate has time for them. */
const restAlone = [
  'test/definition/queues/ordered-processes.long.test.ts',
  'test/promises/upgrade/queues.long.test.ts',
  'test/promises/upgrade/secret.long.test.ts',
];
/** These slow tests of the lab stay in the full gate. They plant bugs in users' code, or certify the storages. */
const labInGate = ['typical-bugs', 'deep-bugs', 'applications', 'certified-storages'];
/** The tests of `npm run test:fuzzer`: fuzzing campaigns, mutants, and the other slow tests of the lab and its commands. */
const fuzzer = [
  `test/lab/**/!(${labInGate.join('|')}).long.test.ts`,
  'test/cli/lab/**/*.long.test.ts',
  'test/examples/ci.long.test.ts',
];
/** Tests that measure the memory of their process, and so must not share it with other tests. */
const alone = ['test/transport/hostile-frames.test.ts'];
/** Short files that take long. Without timings of an earlier run, vitest would start them last, and end with idle workers. */
const first = ['test/storage/conformance.long.test.ts', 'test/client/client.e2e.test.ts'];

/**
 * The timeout is long enough that only a hung test reaches it, even on a busy machine. It scales with
 * `KONTIKI_RUNS`, because randomized tests use more seeds in `npm run campaign` (see test/runs.ts).
 */
const testTimeout = 180_000 * Number(process.env.KONTIKI_RUNS ?? 1);

export default defineConfig({
  plugins: [builtModules()],
  resolve: {
    alias: [
      { find: /^kontiki$/, replacement: at('./src/index.ts') },
      {
        find: /^kontiki\/(browser|client|coordination|level|service|transport|web)$/,
        replacement: at('./src/$1/index.ts'),
      },
      { find: /^kontiki\/storage\/conformance$/, replacement: at('./src/storage/conformance.ts') },
      { find: /^kontiki\/(prom-client|opentelemetry)$/, replacement: at('./src/adapters/$1.ts') },
      { find: /^kontiki\/sqlite$/, replacement: at('./src/sqlite/index.ts') },
      { find: /^kontiki\/(raft|storage)$/, replacement: at('./src/$1-api/index.ts') },
      { find: /^kontiki\/lab$/, replacement: at('./lab/index.ts') },
      { find: /^kontiki\/toxiproxy$/, replacement: at('./lab/worlds/toxiproxy/index.ts') },
    ],
  },
  test: {
    reporters: ['default', new ClosingLineReporter()],
    setupFiles: ['test/seed.mjs'],
    // Use more workers than cores, because many tests spend their time waiting for real elections and disks.
    maxWorkers: 4,
    sequence: { sequencer: startingWith(first) },
    // A use of a deprecated API fails the run. Many tests give `underFaults` little work on purpose.
    execArgv: [...engineFlags, '--throw-deprecation', '--disable-warning=KONTIKI_TESTED_LITTLE'],
    // Node loads the mutated copies of the build directly. Transforming each copy would take much longer.
    server: { deps: { external: [/\/\.kontiki\/mutant-/] } },
    // `npm run coverage` runs the tests on the sources, because vitest does not measure the external build.
    coverage: {
      include: ['src/**/*.ts'],
      reporter: ['text-summary', 'html', 'lcovonly'],
      reportOnFailure: true,
    },
    projects: [
      {
        extends: true,
        test: {
          name: 'shared',
          include: ['test/**/*.test.ts'],
          exclude: [...long, ...alone],
          // Share modules between test files, because reloading them takes longer than running most files.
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
        test: {
          name: 'long-core',
          include: longCore,
          exclude: [...longAlone, ...restAlone],
          isolate: false,
          testTimeout,
          hookTimeout: testTimeout,
        },
      },
      ...Object.entries({ 'long-alone': longAlone, 'rest-alone': restAlone }).map(([name, include]) => ({
        extends: true as const,
        test: { name, include, sequence: { groupOrder: 1 }, testTimeout, hookTimeout: testTimeout },
      })),
      {
        extends: true,
        test: {
          name: 'long-rest',
          include: long,
          exclude: [...longCore, ...fuzzer],
          isolate: false,
          testTimeout,
          hookTimeout: testTimeout,
        },
      },
      {
        extends: true,
        // Node never unloads a mutated build, so a worker that ran many files would run out of memory.
        test: { name: 'fuzzer', include: fuzzer, isolate: true, testTimeout, hookTimeout: testTimeout },
      },
    ],
  },
});
