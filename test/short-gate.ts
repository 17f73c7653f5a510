/**
 * How the paths begin of the slow tests that `.ci/run` runs, except for `restAlone` in vitest.config.ts. The others run in
 * `.ci/run full` or `npm run test:fuzzer`.
 */
export const shortGate: readonly string[] = [
  'test/raft/',
  'test/raft-api/',
  'test/storage/',
  'test/node/',
  'test/transport/',
  'test/promises/',
  'test/callers/',
  // Users load the packed bundle, whereas most tests load the separate modules.
  'test/package/first-use.long.test.ts',
  // These test definitions. Those that keep a core busy for minutes would starve the others, so they wait for the full gate.
  'test/definition/writes/',
  'test/definition/queues/',
  'test/definition/memory/flat-heap.long.test.ts',
  'test/definition/memory/groups.long.test.ts',
  'test/examples/hotel.long.test.ts',
  // These show the guarantees on lost writes, stale reads and locks (docs/reference/guarantees.md).
  'test/examples/kv.e2e.long.test.ts',
  'test/examples/paused-leader.e2e.long.test.ts',
  'test/coordination/locks.long.test.ts',
  'test/service/backup/restore.long.test.ts',
  'test/service/archive/',
  'test/service/sql-reads.long.test.ts',
  // These take only seconds, but would take `npm test` past its four minutes.
  'test/cli/operate/past/undo.long.test.ts',
  'test/cli/operate/rows/importing.long.test.ts',
  'test/service/certificate-files.long.test.ts',
  'test/service/own-secret.long.test.ts',
  'test/sqlite/database/transactions/batched-steps.long.test.ts',
];
