import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'lease-without-an-end',
  description: 'A lease counts from the answer, not from the question.',
  source: 'etcd 6005; nebula 2723',
  file: 'src/raft/replication/heartbeats.js',
  edits: [
    {
      find: 'holdOffEnd(state, sentAt, message.promiseMs)',
      plant: 'holdOffEnd(state, state.now, message.promiseMs)',
    },
  ],
};
