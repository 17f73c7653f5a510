// A child process that runs one replica for the `snapshot` benchmark. The parent controls it over IPC.
import { RaftNode, snapshotPolicy } from 'kontiki';
import { fileStorage } from 'kontiki/storage';
import { tcpTransport } from 'kontiki/transport';
import { nodeClock } from '../../src/platform/node-clock.ts';
import { GeneratedState } from '../support/generated-state.ts';
import { serveParent } from '../support/ipc.ts';

/** A request from the parent process. */
export type ParentRequest =
  | {
      readonly kind: 'open';
      readonly id: string;
      readonly address: string;
      readonly directory: string;
      readonly stateBytes: number;
      /** The member to join through, or null if this replica bootstraps the cluster alone. */
      readonly seed: { readonly id: string; readonly address: string } | null;
    }
  /** Takes a snapshot of the state. */
  | { readonly kind: 'snapshot' }
  /** Adds the replica `id` as a learner. */
  | { readonly kind: 'admit'; readonly id: string }
  /** Waits until the state has been restored from a snapshot. */
  | { readonly kind: 'restored' }
  | { readonly kind: 'memory' }
  | { readonly kind: 'close' };

/** A reply to the parent process. */
export type Reply =
  | { readonly kind: 'done'; readonly ms: number }
  | { readonly kind: 'memory'; readonly rssBytes: number; readonly peakRssBytes: number };

const WAIT_MS = 30 * 60_000;
const clock = nodeClock();
let node: RaftNode<null, null, null, number> | null = null;
let resolveRestored = (): void => {};
const restored = new Promise<void>((resolve) => {
  resolveRestored = resolve;
});

serveParent(handleRequest);

async function handleRequest(request: ParentRequest): Promise<Reply> {
  if (request.kind === 'memory') {
    const { maxRSS } = process.resourceUsage();
    return { kind: 'memory', rssBytes: process.memoryUsage.rss(), peakRssBytes: maxRSS * 1024 };
  }
  const startedAt = clock.now();
  await execute(request);
  return { kind: 'done', ms: clock.now() - startedAt };
}

async function execute(request: Exclude<ParentRequest, { kind: 'memory' }>): Promise<void> {
  if (request.kind === 'open') {
    node = await open(request);
    return;
  }
  if (node === null) throw new Error(`received a ${request.kind} request before open`);
  if (request.kind === 'snapshot') {
    if ((await node.snapshot()) === null) throw new Error('there was nothing to take a snapshot of');
  } else if (request.kind === 'admit') {
    await node.changeMembership({ add: [{ id: request.id, role: 'learner' }] }, { timeoutMs: WAIT_MS });
  } else if (request.kind === 'restored') {
    await restored;
  } else {
    await node.close();
  }
}

async function open(
  request: Extract<ParentRequest, { kind: 'open' }>,
): Promise<RaftNode<null, null, null, number>> {
  const { id, address, directory, seed } = request;
  const opened = await RaftNode.open<null, null, null, number>({
    id,
    storage: fileStorage({ directory }),
    transport: tcpTransport({ listen: address }),
    stateMachine: new GeneratedState(request.stateBytes, resolveRestored),
    // Take snapshots only on request. Keep no entries behind a snapshot, so that a joining replica needs the
    // snapshot.
    snapshots: snapshotPolicy({ entries: Number.MAX_SAFE_INTEGER, keepEntries: 0 }),
    ...(seed === null ? { bootstrap: { members: [{ id, address }] } } : { join: { seeds: [seed] } }),
  });
  if (seed === null) {
    await opened.waitForLeader({ timeoutMs: 30_000 });
    await opened.propose(null);
  }
  return opened;
}
