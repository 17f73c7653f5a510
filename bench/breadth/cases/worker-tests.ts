// A user's test of a queue and its workers, in a process of its own.
import { fileURLToPath } from 'node:url';
import { PROCESS } from '../interfaces.ts';
import { type Case, compareSlow } from '../measure.ts';
import { execute } from '../programs.ts';
import type { WorkerTest } from '../worker-test-process.ts';

const PROGRAM = fileURLToPath(new URL('../worker-test-process.js', import.meta.url));

const TESTS: readonly WorkerTest[] = [
  { kind: 'underFaults', runs: 1 },
  { kind: 'underFaults', runs: 3 },
  { kind: 'simulate', runs: 1 },
  { kind: 'simulate', runs: 3 },
];

const OPERATIONS: Readonly<Record<WorkerTest['kind'], string>> = {
  underFaults: '`underFaults` of a queue',
  simulate: '`simulate` with three workers',
};

export async function* timeCase(): Case {
  for (const test of TESTS)
    yield* compareSlow(
      { operation: OPERATIONS[test.kind], via: PROCESS, input: `\`runs: ${test.runs}\``, baseline: null },
      { run: () => execute(process.execPath, PROGRAM, JSON.stringify(test)) },
      null,
    );
}
