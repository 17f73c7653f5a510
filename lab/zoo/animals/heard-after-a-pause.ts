import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'heard-after-a-pause',
  description: 'Whoever stood still takes everybody for there, also the dead.',
  source: 'found by review of Kontiki',
  file: 'src/raft/replication/presence.js',
  edits: [
    {
      find: 'return contactAt !== null && state.now - contactAt < state.options.electionTimeoutMinMs;',
      plant: 'return true;',
    },
  ],
};
