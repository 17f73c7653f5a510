import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'lost-window-stays-full',
  description: 'What was lost on its way is never sent again, and holds back all that follows.',
  source: 'etcd 14633',
  file: 'src/raft/replication/heartbeats.js',
  edits: [
    {
      find: 'progress.inDoubt = progress.inflight.some((sent) => sent.round < round && sent.lastIndex > verifiedIndex);',
      plant: '',
    },
  ],
};
