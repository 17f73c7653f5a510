import type { DrawnRun } from '../../../lab/report/page.ts';
import { RunPicture } from '../../../lab/report/picture.ts';
import { parseScenario } from '../../../lab/scenario/parse.ts';
import { runScenario } from '../../../lab/world/simulated/run-scenario.ts';

/** Runs a scenario, and records it for the HTML report. */
export async function drawnRun(text: string, seed = 1): Promise<DrawnRun> {
  const picture = new RunPicture();
  const result = await runScenario(parseScenario({ file: 'crash.yaml', text }), {
    seed,
    observe: (observation) => picture.observe(observation),
    onOperations: (operations) => {
      picture.operations = operations;
    },
  });
  return { result, picture };
}
