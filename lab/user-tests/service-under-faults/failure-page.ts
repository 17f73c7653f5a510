import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ServiceGroup } from '../../../src/service/options.ts';
import type { RecordedRun } from '../../reports/report/page/page.ts';
import { RunRecording } from '../../reports/report/page/run-recording.ts';
import { operationOf } from '../../worlds/world/results/shown-call.ts';
import { type Call, describeCall, groupOf } from '../programs/calls.ts';
import { renderCalls } from '../programs/explanation/calls-table.ts';
import { eventsOf, headlineOf, injectionsOf, lineAt } from '../programs/explanation/describe-failure.ts';
import type { Observer, RunContext } from '../programs/run-context.ts';
import { asRecordedRun, reportFailure } from '../search/failure-page.ts';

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
    recording.operations = run.calls.map((call, id) =>
      operationOf(call, id, run.callerIds.indexOf(call.instance)),
    );
    recording.describeOperation = ({ id }) => describeCall(run.calls[id] as Call);
    recording.application = { markup: () => renderCalls(run), group: this.#group };
    const message = run.failure && headlineOf(run.failure);
    return asRecordedRun(
      {
        test: 'serviceUnderFaults',
        seed: run.plan.seed,
        simulation: run.simulation,
        failure: message === null ? null : { checker: 'application', message },
        injections: injectionsOf(run),
        leaders: recording
          .lanesUntil(run.nowMs)
          .flatMap(({ replica, roles }) =>
            roles
              .filter(({ role }) => role === 'leader')
              .map(({ fromMs, term }) => ({ atMs: fromMs, replica, term })),
          ),
        trace: (message === null ? [] : eventsOf(run))
          .slice(-TRACE_LINES)
          .map(({ atMs, text }) => lineAt(atMs, text())),
      },
      recording,
    );
  }

  /** Writes the file, and returns a line about it. */
  report(run: RunContext, seed: number, replay: string | null, file: string | undefined): string {
    const { result, recording } = this.recorded(run);
    const option = replay === null ? `seed: ${seed}` : `replay: '${replay}'`;
    return reportFailure(() => file ?? join(mkdtempSync(join(tmpdir(), 'kontiki-report-')), 'failure.html'), {
      result: { ...result, seed, again: `serviceUnderFaults({ ...options, ${option} })` },
      recording,
    });
  }
}
