import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { formatPage } from '../report/page/page.ts';
import type { RunRecording } from '../report/page/run-recording.ts';
import { longestOutage } from '../workload/availability.ts';
import { latenciesOf } from '../workload/latencies.ts';
import type { RunResult } from '../world/results/run-result.ts';
import { reproduction } from './failure.ts';
import type { ScriptRun } from './script-run.ts';

/** Writes the lab's HTML report for a run that has ended. */
export function writePage(path: string, run: ScriptRun, recording: RunRecording): void {
  recording.showCalls(run.calls);
  const result = resultOf(run, recording);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, formatPage([result], { result, recording }));
}

function resultOf(
  { seed, cluster, faults, failure, withoutEffect }: ScriptRun,
  { operations }: RunRecording,
): RunResult {
  const { simulation, nowMs, world } = cluster;
  const count = (kind: string): number =>
    operations.filter(({ outcome }) => (outcome?.kind ?? 'unknown') === kind).length;
  // The assertions of a test runner color their messages.
  const message = failure && stripVTControlCharacters(failure.message);
  return {
    scenario: 'simulate',
    file: '',
    seed,
    again: reproduction(seed),
    verdict: message === null ? 'passed' : 'violated',
    digest: simulation.digest(),
    events: simulation.events,
    virtualMs: nowMs,
    wallMs: 0,
    injections: faults,
    leaders: world.leaderships,
    operations: {
      attempted: operations.length,
      acknowledged: count('ok'),
      failed: count('failed'),
      unknown: count('unknown'),
    },
    latencies: latenciesOf(operations),
    longestUnavailableMs: longestOutage(operations, nowMs)?.durationMs ?? 0,
    checkers: [],
    violation: message === null ? null : { checker: 'script', message, atMs: nowMs },
    shown: null,
    notes: withoutEffect,
    trace: [],
  };
}
