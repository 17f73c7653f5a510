/** The parts of the explorer that run Raft cores. `npm run explore` can also load them from a mutated build. */

export { RandomRun } from './random/random-run.ts';
export { shrink } from './random/shrink.ts';
export { Search } from './search.ts';
export { replay } from './trace.ts';
