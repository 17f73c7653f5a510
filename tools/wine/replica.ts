/** One process of the platform check's cluster: a replicated counter on disk and TCP, driven by its parent. */

import { RaftNode, snapshotPolicy } from '../../src/index.ts';
import { fileStorage } from '../../src/storage/index.ts';
import { tcpTransport } from '../../src/transport/index.ts';
import { answerCalls, childSettings, RAFT } from './processes.ts';

const { id, directory, members } = childSettings();
const state = { count: 0, isRestored: false };
const opening = RaftNode.open({
  id,
  bootstrap: { members },
  storage: fileStorage({ directory, segmentBytes: 1024 }),
  transport: tcpTransport({ listen: members.find((member) => member.id === id)?.address ?? '' }),
  snapshots: snapshotPolicy({ entries: 20, keepEntries: 5 }),
  raft: RAFT,
  stateMachine: {
    apply: (amount: number) => (state.count += amount),
    query: () => ({ ...state }),
    snapshot: () => [Buffer.from(String(state.count))],
    async restore(chunks) {
      let text = '';
      for await (const chunk of chunks) text += Buffer.from(chunk).toString();
      Object.assign(state, { count: Number(text), isRestored: true });
    },
  },
});

const options = { timeoutMs: 60_000 };
const calls = opening.then((node) => ({
  leader: async () => (await node.waitForLeader(options)).id,
  increment: () => node.propose(1, options),
  read: () => node.read(undefined, options),
  close: () => node.close(),
}));
export type ReplicaCalls = Awaited<typeof calls>;
answerCalls(calls);
