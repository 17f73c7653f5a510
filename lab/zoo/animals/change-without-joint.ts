import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'change-without-joint',
  description: 'Several voters change in one step.',
  source: 'Ongaro, raft-dev 2015; dissertation 4.1, figure 4.2',
  file: 'src/raft/membership/membership-plan.js',
  edits: [
    {
      find: '        needsJoint: !sameMembers(configuration.voters, target.voters),',
      plant: '        needsJoint: false,',
    },
  ],
};
