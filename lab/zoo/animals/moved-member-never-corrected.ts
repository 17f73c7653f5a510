import type { Mutant } from '../animal.ts';

export const mutant: Mutant = {
  name: 'moved-member-never-corrected',
  story: 'A member says where it moved to, and its leader goes on looking at the old place.',
  source: 'found by review of Kontiki',
  file: 'src/raft/membership/newcomers.js',
  edits: [
    {
      find: '        moveMember(context, from, request.address);\n',
      plant: '        ;\n',
    },
  ],
};
