// A child process that runs one replica for the `replication`, `reads`, `client` and `peers` benchmarks. The
// parent controls it over IPC.
import { RaftNode } from 'kontiki';
import { fileStorage } from 'kontiki/storage';
import { tcpTransport } from 'kontiki/transport';
import { answersParent } from './child.ts';
import { type LoadSettings, type Measured, measureLoad } from './load.ts';
import type { OpenAsk } from './open-ask.ts';

/** TLS credentials as PEM strings, so that they can be sent to another process. */
export interface Certificate {
  readonly key: string;
  readonly cert: string;
  readonly ca: string;
}

/** A request from the parent process. */
export type Ask =
  | (OpenAsk & {
      readonly backend: 'files' | 'level';
      /** The replica's TLS credentials. Without them it uses plain TCP. */
      readonly tls?: Certificate | undefined;
    })
  | ({ readonly kind: 'measure' } & LoadSettings)
  | { readonly kind: 'close' };

/** A reply to the parent process. */
export type Answer =
  | { readonly kind: 'role'; readonly leads: boolean }
  | Measured
  | { readonly kind: 'closed' };

let node: RaftNode<Uint8Array, number, null, number> | null = null;

answersParent(answer);

async function answer(ask: Ask): Promise<Answer> {
  if (ask.kind === 'open') {
    let applied = 0;
    const self = ask.members.find(({ id }) => id === ask.id);
    node = await RaftNode.open<Uint8Array, number, null, number>({
      id: ask.id,
      storage: fileStorage({ directory: ask.directory, backend: ask.backend }),
      transport: tcpTransport({
        listen: self?.address ?? '',
        ...(ask.tls === undefined ? {} : { tls: ask.tls }),
      }),
      serveClients: true,
      stateMachine: {
        apply: () => {
          applied += 1;
          return applied;
        },
        query: () => applied,
      },
      bootstrap: { members: ask.members },
      raft: { clockDriftMaxRatio: 0.1 },
    });
    const leader = await node.waitForLeader({ timeoutMs: 30_000 });
    return { kind: 'role', leads: leader.id === ask.id };
  }
  if (node === null) throw new Error(`received a ${ask.kind} request before open`);
  if (ask.kind === 'measure') return measureLoad(node, ask);
  await node.close();
  return { kind: 'closed' };
}
