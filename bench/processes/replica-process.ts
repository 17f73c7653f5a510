// A child process that runs one replica for the `replication`, `reads`, `client` and `peers` benchmarks. The
// parent controls it over IPC.
import { RaftNode } from 'kontiki';
import { fileStorage } from 'kontiki/storage';
import { tcpTransport } from 'kontiki/transport';
import { serveParent } from '../support/ipc.ts';
import { type Load, type Measured, measureLoad } from '../support/load.ts';
import type { OpenRequest } from './open-request.ts';

/** TLS credentials as PEM strings, so that they can be sent to another process. */
export interface Certificate {
  readonly key: string;
  readonly cert: string;
  readonly ca: string;
}

/** A request from the parent process. */
export type ParentRequest =
  | (OpenRequest & {
      readonly backend: 'files' | 'level';
      /** The replica's TLS credentials. Without them it uses plain TCP. */
      readonly tls?: Certificate | undefined;
      /** Whether to enable lease reads, which are off by default. */
      readonly hasLeases?: boolean;
    })
  | ({ readonly kind: 'measure' } & Load)
  | { readonly kind: 'close' };

/** A reply to the parent process. */
export type Reply =
  | { readonly kind: 'role'; readonly isLeader: boolean }
  | Measured
  | { readonly kind: 'closed' };

let node: RaftNode<Uint8Array, number, null, number> | null = null;

serveParent(handleRequest);

async function handleRequest(request: ParentRequest): Promise<Reply> {
  if (request.kind === 'open') {
    let applied = 0;
    const self = request.members.find(({ id }) => id === request.id);
    node = await RaftNode.open<Uint8Array, number, null, number>({
      id: request.id,
      storage: fileStorage({ directory: request.directory, backend: request.backend }),
      transport: tcpTransport({
        listen: self?.address ?? '',
        ...(request.tls === undefined ? {} : { tls: request.tls }),
      }),
      serveClients: true,
      stateMachine: {
        apply: () => {
          applied += 1;
          return applied;
        },
        query: () => applied,
      },
      bootstrap: { members: request.members },
      raft: request.hasLeases ? { clockDriftMaxRatio: 0.1 } : {},
    });
    const leader = await node.waitForLeader({ timeoutMs: 30_000 });
    return { kind: 'role', isLeader: leader.id === request.id };
  }
  if (node === null) throw new Error(`received a ${request.kind} request before open`);
  if (request.kind === 'measure') return measureLoad(node, request);
  await node.close();
  return { kind: 'closed' };
}
