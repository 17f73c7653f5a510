import type { RecordedRun } from '../../../../lab/reports/report/page/page.ts';
import { RunRecording } from '../../../../lab/reports/report/page/run-recording.ts';
import { parseScenario } from '../../../../lab/scenarios/parser/parse.ts';
import { runScenario } from '../../../../lab/scenarios/runner/run-scenario.ts';

/** Runs a scenario, and records it for the HTML report. */
export async function recordedRun(text: string, seed = 1): Promise<RecordedRun> {
  const recording = new RunRecording();
  const result = await runScenario(parseScenario({ file: 'crash.yaml', text }), {
    seed,
    observe: (observation) => recording.observe(observation),
    onOperations: (operations) => {
      recording.operations = operations;
    },
  });
  return { result, recording };
}
