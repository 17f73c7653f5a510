import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'term-and-vote-in-two-writes',
  description: 'The term becomes durable first, and the vote in it afterwards.',
  source: 'hashicorp/raft, persistVote',
  instrument: 'certify',
  file: 'src/storage/disk/metadata/hard-state-file.js',
  edits: [
    {
      find: '    write(group, hardState) {',
      plant:
        '    async write(group, hardState) {\n        if (hardState.votedFor !== null)\n            await this.write(group, { ...hardState, votedFor: null });',
    },
  ],
};
