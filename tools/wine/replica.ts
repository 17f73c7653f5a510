/** One process of the platform check's cluster: a replicated counter on disk and TCP, driven by its parent. */

import { RaftNode, snapshotPolicy } from '../../src/index.ts';
import { fileStorage } from '../../src/storage/index.ts';
import { tcpTransport } from '../../src/transport/index.ts';

export interface ReplicaSettings {
  readonly id: string;
  readonly directory: string;
  readonly members: readonly { readonly id: string; readonly address: string }[];
}

export type ReplicaRequest = 'leader' | 'increment' | 'read' | 'close';
export type ReplicaReply = { readonly value: unknown } | { readonly error: string };

const { id, directory, members }: ReplicaSettings = JSON.parse(process.argv[2] ?? '');
const state = { count: 0, isRestored: false };
const opening = RaftNode.open({
  id,
  bootstrap: { members },
  storage: fileStorage({ directory, segmentBytes: 1024 }),
  transport: tcpTransport({ listen: members.find((member) => member.id === id)?.address ?? '' }),
  snapshots: snapshotPolicy({ entries: 20, keepEntries: 5 }),
  // Wine is slow, and this check is not about timing.
  raft: { electionTimeoutMinMs: 3_000, electionTimeoutMaxMs: 6_000 },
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
// The first request reports the error.
opening.catch(() => {});

async function answer(request: ReplicaRequest): Promise<unknown> {
  const node = await opening;
  const options = { timeoutMs: 60_000 };
  if (request === 'leader') return (await node.waitForLeader(options)).id;
  if (request === 'increment') return node.propose(1, options);
  if (request === 'read') return node.read(undefined, options);
  return node.close();
}

process.on('disconnect', () => process.exit());
process.on('message', (request: ReplicaRequest) => {
  answer(request).then(
    (value) => process.send?.({ value }),
    (error: unknown) => process.send?.({ error: String(error) }),
  );
});
