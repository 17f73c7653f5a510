import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'nobody-campaigns',
  description: 'Whoever has had a leader waits for it as good as for ever.',
  source: 'paper 5.2',
  file: 'src/raft/election/election-timer.js',
  edits: [
    {
      find: 'state.timers.election = state.now + waitMs + currentHeadStartMs(state);',
      plant:
        'state.timers.election = state.now + waitMs + currentHeadStartMs(state) + (state.leader === null ? 0 : 60_000);',
    },
  ],
};
