import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'previous-entry-not-compared',
  description: 'Entries are taken whatever stands before them.',
  source: 'WRaft 118; liferaft 1.4.0; paper 5.3',
  file: 'src/raft/replication/append-entries.js',
  edits: [
    {
      find: 'return prevLogIndex < log.floorIndex || termAt(log, prevLogIndex) === prevLogTerm;',
      plant: 'return prevLogIndex <= log.lastIndex;',
    },
  ],
};
