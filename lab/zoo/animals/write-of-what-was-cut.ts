import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'write-of-what-was-cut',
  description: 'A write that ends late vouches for entries that were replaced since.',
  source: 'etcd, the ABA race of asynchronous writes; openraft 1960',
  file: 'src/raft/log/log-changes.js',
  edits: [
    {
      find: '    for (const write of state.writes)\n        if (write.endIndex > end)\n            write.endIndex = end;\n',
      plant: '',
    },
  ],
};
