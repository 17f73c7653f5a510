import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'backlog-that-only-grows',
  description: 'What reached the disk still counts as waiting for it, until nothing more is taken.',
  source: 'etcd raft e419ba5; hashicorp/raft 612',
  file: 'src/raft/log/log-changes.js',
  edits: [{ find: '        state.persistedBytes = write.issuedBytes;\n', plant: '' }],
};
