import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'moved-member-never-corrected',
  description: 'A member says where it moved to, and its leader goes on looking at the old place.',
  source: 'found by review of Kontiki',
  file: 'src/raft/membership/newcomers.js',
  edits: [
    {
      find: '        moveMember(context, from, request.address);\n',
      plant: '        ;\n',
    },
  ],
};
