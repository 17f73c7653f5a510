// A child process that runs one replica for the `growth` benchmark. The parent controls it over IPC.
import { RaftNode } from 'kontiki';
import { fileStorage } from 'kontiki/storage';
import { tcpTransport } from 'kontiki/transport';
import { serveParent } from '../support/ipc.ts';
import { type LoadSettings, type Measured, measureLoad } from '../support/load.ts';
import type { OpenRequest } from './open-request.ts';

/** A request from the parent process. */
export type ParentRequest =
  | OpenRequest
  | ({ readonly kind: 'measure' } & LoadSettings)
  | { readonly kind: 'status' }
  | { readonly kind: 'close' };

/** A reply to the parent process. */
export type Reply = Measured | Status | { readonly kind: 'closed' };

export interface Status {
  readonly kind: 'status';
  readonly isLeader: boolean;
  readonly term: number;
  readonly appliedIndex: number;
  /** The CPU time used since the process started. */
  readonly cpuMs: number;
  readonly peakBytes: number;
}

let node: RaftNode<Uint8Array, number, null, number> | null = null;

serveParent(handleRequest);

async function handleRequest(request: ParentRequest): Promise<Reply> {
  if (request.kind === 'open') {
    const self = request.members.find(({ id }) => id === request.id);
    node = await RaftNode.open<Uint8Array, number, null, number>({
      id: request.id,
      storage: fileStorage({ directory: request.directory }),
      transport: tcpTransport({ listen: self?.address ?? '' }),
      stateMachine: { apply: (_, { index }) => index, query: () => 0 },
      // Take no snapshots, so that a lagging follower catches up from log entries.
      snapshots: { due: () => false },
      bootstrap: { members: request.members },
      // Use long timeouts, because many processes share few CPUs.
      raft: { electionTimeoutMinMs: 5_000, electionTimeoutMaxMs: 6_000 },
    });
    await node.waitForLeader({ timeoutMs: 60_000 });
    return status(node);
  }
  if (node === null) throw new Error(`received a ${request.kind} request before open`);
  if (request.kind === 'measure') return measureLoad(node, request);
  if (request.kind === 'status') return status(node);
  await node.close();
  return { kind: 'closed' };
}

function status(replica: RaftNode<Uint8Array, number, null, number>): Status {
  const { role, term, appliedIndex } = replica.status();
  const { user, system } = process.cpuUsage();
  return {
    kind: 'status',
    isLeader: role === 'leader',
    term,
    appliedIndex,
    cpuMs: (user + system) / 1000,
    peakBytes: process.resourceUsage().maxRSS * 1024,
  };
}
