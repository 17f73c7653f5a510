import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import type { ServiceGroup } from '../../../src/service/options.ts';
import { formatPage, type RecordedRun } from '../../report/page/page.ts';
import { RunRecording } from '../../report/page/run-recording.ts';
import { longestOutage } from '../../workload/availability.ts';
import { latenciesOf } from '../../workload/latencies.ts';
import type { RunResult } from '../../world/results/run-result.ts';
import { operationOf } from '../../world/results/shown-call.ts';
import { type Call, describeCall, groupOf } from '../calls.ts';
import type { Observer, RunContext } from '../run-context.ts';
import { renderCalls } from './calls-table.ts';
import { eventsOf, headlineOf, lineAt } from './describe-failure.ts';

const TRACE_LINES = 1000;

/** The lab's HTML report for a run. It shows the calls, and then the replicas of the group that the application used most. */
export class FailurePage {
  readonly #recording = new RunRecording();
  readonly #group: ServiceGroup;

  constructor({ calls, plan }: RunContext) {
    const inCluster = calls.filter(({ destination }) => destination === undefined);
    const isMost = (group: ServiceGroup): boolean =>
      inCluster.filter((call) => groupOf(call) === group).length * 2 > inCluster.length;
    // The result of a scenario lists the leaders of the default group, and its faults aim at them.
    this.#group = (plan.scenario ? undefined : (['sql', 'machine'] as const).find(isMost)) ?? 'default';
  }

  /** Pass this to a repetition of the run. */
  readonly observe: Observer = (observation, group) => {
    if (group === null || group === this.#group) this.#recording.observe(observation);
  };

  recorded(run: RunContext): RecordedRun {
    const recording = this.#recording;
    recording.operations = run.calls.map((call, id) => operationOf(call, id, run.ids.indexOf(call.instance)));
    recording.describeOperation = ({ id }) => describeCall(run.calls[id] as Call);
    recording.application = { markup: () => renderCalls(run), group: this.#group };
    return { result: { ...this.#resultOf(run), seed: run.plan.seed }, recording };
  }

  /** Returns the path of the file. */
  write(run: RunContext, seed: number, replay: string | null, file: string | undefined): string {
    const { result: recorded, recording } = this.recorded(run);
    const option = replay === null ? `seed: ${seed}` : `replay: '${replay}'`;
    const result = { ...recorded, seed, again: `serviceUnderFaults({ ...options, ${option} })` };
    const path = resolve(file ?? join(mkdtempSync(join(tmpdir(), 'kontiki-report-')), 'failure.html'));
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, formatPage([result], { result, recording }));
    return path;
  }

  #resultOf(run: RunContext): Omit<RunResult, 'seed'> {
    const { nowMs, simulation } = run;
    const { operations } = this.#recording;
    const count = (kind: string): number =>
      operations.filter(({ outcome }) => (outcome?.kind ?? 'unknown') === kind).length;
    const message = run.failure && headlineOf(run.failure);
    return {
      scenario: 'serviceUnderFaults',
      file: '',
      verdict: message === null ? 'passed' : 'violated',
      digest: simulation.digest(),
      events: simulation.events,
      virtualMs: nowMs,
      wallMs: 0,
      injections: run.faults.map(({ atMs, healedAtMs, kind, sentence, instance }) => ({
        atMs,
        healedAtMs,
        what: `${kind}: ${sentence}`,
        on: [instance],
      })),
      leaders: this.#recording
        .lanesUntil(nowMs)
        .flatMap(({ replica, roles }) =>
          roles
            .filter(({ role }) => role === 'leader')
            .map(({ fromMs, term }) => ({ atMs: fromMs, replica, term })),
        ),
      operations: {
        attempted: operations.length,
        acknowledged: count('ok'),
        failed: count('failed'),
        unknown: count('unknown'),
      },
      latencies: latenciesOf(operations),
      longestUnavailableMs: longestOutage(operations, nowMs)?.durationMs ?? 0,
      checkers: [],
      violation: message === null ? null : { checker: 'application', message, atMs: nowMs },
      shown: null,
      trace: (message === null ? [] : eventsOf(run))
        .slice(-TRACE_LINES)
        .map(({ atMs, text }) => lineAt(atMs, text())),
    };
  }
}
