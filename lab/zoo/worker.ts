import { tuneV8ForShortRuns } from '../short-runs.ts';
import { runMutant } from './mutant-run.ts';

/** A process of its own, in a copy with a planted bug: told by its argument, it answers on stdout. */
tuneV8ForShortRuns();
const answer = await runMutant(JSON.parse(process.argv[2] ?? '{}'), () => performance.now());
process.stdout.write(JSON.stringify(answer));
