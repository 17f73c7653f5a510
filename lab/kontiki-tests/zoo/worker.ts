import { tuneV8ForShortRuns } from '../../support/short-runs.ts';
import { runMutant } from './mutant-run.ts';

// The child process that `npm run zoo` starts inside a mutated copy of the build. It takes a
// `MutantRunRequest` as a JSON argument, and writes the `Detection` to stdout as JSON.
tuneV8ForShortRuns();
const detection = await runMutant(JSON.parse(process.argv[2] ?? '{}'), () => performance.now());
process.stdout.write(JSON.stringify(detection));
