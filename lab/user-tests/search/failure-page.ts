import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { messageOf } from '../../../src/platform/thrown-value.ts';
import { formatPage, type RecordedRun } from '../../reports/report/page/page.ts';
import type { RunRecording } from '../../reports/report/page/run-recording.ts';
import { longestOutage } from '../../worlds/workload/availability.ts';
import { latenciesOf } from '../../worlds/workload/latencies.ts';
import type { RunResult } from '../../worlds/world/results/run-result.ts';
import type { Simulation } from '../../worlds/world/simulated/engine/simulation.ts';

interface TestedRun extends Pick<RunResult, 'seed' | 'injections' | 'leaders' | 'trace' | 'notes' | 'again'> {
  /** The name of the testing function. */
  readonly test: string;
  readonly simulation: Simulation;
  /** The part of the test that has failed, and its message. Null for a run that has passed. */
  readonly failure: { readonly checker: string; readonly message: string } | null;
}

/** Presents the run of a testing function as that of a scenario, which the lab's report can show. */
export function asRecordedRun(
  { test, simulation, failure, ...facts }: TestedRun,
  recording: RunRecording,
): RecordedRun {
  const { operations } = recording;
  const nowMs = simulation.nowUs / 1000;
  const count = (kind: string): number =>
    operations.filter(({ outcome }) => (outcome?.kind ?? 'unknown') === kind).length;
  const result: RunResult = {
    ...facts,
    scenario: test,
    file: '',
    verdict: failure === null ? 'passed' : 'violated',
    digest: simulation.digest(),
    events: simulation.events,
    virtualMs: nowMs,
    wallMs: 0,
    operations: {
      attempted: operations.length,
      acknowledged: count('ok'),
      failed: count('failed'),
      unknown: count('unknown'),
    },
    latencies: latenciesOf(operations),
    longestUnavailableMs: longestOutage(operations, nowMs)?.durationMs ?? 0,
    checkers: [],
    // The assertions of a test runner color their messages.
    violation: failure && { ...failure, message: stripVTControlCharacters(failure.message), atMs: nowMs },
    shown: null,
  };
  return { result, recording };
}

export function writePage(path: string, recorded: RecordedRun): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, formatPage([recorded.result], recorded));
}

/** Writes the report of a failure, and returns a line about it. A file that cannot be written must not hide the failure. */
export function reportFailure(pathOf: () => string, recorded: RecordedRun): string {
  try {
    const path = resolve(pathOf());
    writePage(path, recorded);
    return `Report: ${path}`;
  } catch (error) {
    return `The report could not be written: ${messageOf(error)}`;
  }
}
