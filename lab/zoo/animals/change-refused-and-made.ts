import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'change-refused-and-made',
  description: 'A change of the membership is refused, and made nevertheless.',
  source: 'found by review of Kontiki',
  file: 'src/node/requests/membership-requests.js',
  edits: [
    {
      find: '            pending?.succeed(configuration);\n',
      plant: "            pending?.fail(new MembershipRefused('retired', 'never comes back'));\n",
    },
  ],
};
