// A child process that runs one replica for the `growth` benchmark. The parent controls it over IPC.
import { RaftNode } from 'kontiki';
import { fileStorage } from 'kontiki/storage';
import { tcpTransport } from 'kontiki/transport';
import { answersParent } from './child.ts';
import { type LoadSettings, type Measured, measureLoad } from './load.ts';
import type { OpenAsk } from './open-ask.ts';

/** A request from the parent process. */
export type Ask =
  | OpenAsk
  | ({ readonly kind: 'measure' } & LoadSettings)
  | { readonly kind: 'status' }
  | { readonly kind: 'close' };

/** A reply to the parent process. */
export type Answer = Measured | Status | { readonly kind: 'closed' };

export interface Status {
  readonly kind: 'status';
  readonly leads: boolean;
  readonly term: number;
  readonly appliedIndex: number;
  /** The CPU time used since the process started. */
  readonly processorMs: number;
  readonly peakBytes: number;
}

let node: RaftNode<Uint8Array, number, null, number> | null = null;

answersParent(answer);

async function answer(ask: Ask): Promise<Answer> {
  if (ask.kind === 'open') {
    const self = ask.members.find(({ id }) => id === ask.id);
    node = await RaftNode.open<Uint8Array, number, null, number>({
      id: ask.id,
      storage: fileStorage({ directory: ask.directory }),
      transport: tcpTransport({ listen: self?.address ?? '' }),
      stateMachine: { apply: (_, { index }) => index, query: () => 0 },
      // Take no snapshots, so that a lagging follower catches up from log entries.
      snapshots: { due: () => false },
      bootstrap: { members: ask.members },
      // Use long timeouts, because many processes share few CPUs.
      raft: { electionTimeoutMinMs: 5_000, electionTimeoutMaxMs: 6_000 },
    });
    await node.waitForLeader({ timeoutMs: 60_000 });
    return status(node);
  }
  if (node === null) throw new Error(`received a ${ask.kind} request before open`);
  if (ask.kind === 'measure') return measureLoad(node, ask);
  if (ask.kind === 'status') return status(node);
  await node.close();
  return { kind: 'closed' };
}

function status(replica: RaftNode<Uint8Array, number, null, number>): Status {
  const { role, term, appliedIndex } = replica.status();
  const { user, system } = process.cpuUsage();
  return {
    kind: 'status',
    leads: role === 'leader',
    term,
    appliedIndex,
    processorMs: (user + system) / 1000,
    peakBytes: process.resourceUsage().maxRSS * 1024,
  };
}
