// A child process that runs one replica for the `peers` benchmark. The parent controls it over IPC.
import { RaftNode } from 'kontiki';
import { fileStorage } from 'kontiki/storage';
import { tcpTransport } from 'kontiki/transport';
import { serveParent } from '../support/ipc.ts';
import { type Load, type Measured, measureLoad } from '../support/load.ts';
import type { OpenRequest } from './open-request.ts';

/** A request from the parent process. */
export type ParentRequest = OpenRequest | ({ readonly kind: 'measure' } & Load) | { readonly kind: 'close' };

/** A reply to the parent process. */
export type Reply =
  { readonly kind: 'role'; readonly isLeader: boolean } | Measured | { readonly kind: 'closed' };

let node: RaftNode<Uint8Array, number, null, number> | null = null;

serveParent(handleRequest);

async function handleRequest(request: ParentRequest): Promise<Reply> {
  if (request.kind === 'open') {
    let applied = 0;
    const self = request.members.find(({ id }) => id === request.id);
    node = await RaftNode.open<Uint8Array, number, null, number>({
      id: request.id,
      storage: fileStorage({ directory: request.directory }),
      transport: tcpTransport({ listen: self?.address ?? '' }),
      serveClients: true,
      stateMachine: {
        apply: () => {
          applied += 1;
          return applied;
        },
        query: () => applied,
      },
      bootstrap: { members: request.members },
    });
    const leader = await node.waitForLeader({ timeoutMs: 30_000 });
    return { kind: 'role', isLeader: leader.id === request.id };
  }
  if (node === null) throw new Error(`received a ${request.kind} request before open`);
  if (request.kind === 'measure') return measureLoad(node, request);
  await node.close();
  return { kind: 'closed' };
}
