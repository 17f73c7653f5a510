import { connect, type Server, type ServerOpts, type Socket, type TcpNetConnectOpts } from 'node:net';
import { TLSSocket } from 'node:tls';
import { labHooks } from '../../platform/lab-hooks.ts';
import { nodeResolver, type Resolver } from '../../platform/system/node-resolver.ts';
import type { NodeId } from '../../raft/identity.ts';
import type { Address } from '../address.ts';
import type { TlsLinks } from './tls/tls.ts';
import type { LoadedTls } from './tls/tls-options.ts';

/** The functions of `node:net` that create sockets. The simulator replaces them, and users cannot. */
export interface Net {
  readonly resolver?: Resolver | undefined;
  connect(options: TcpNetConnectOpts): Socket;
  createServer(options: ServerOpts, onConnection: (socket: Socket) => void): Server;
}

export interface OpeningSocket {
  readonly socket: Socket;
  /** Completes the reason for which the socket closed, if it never connected and DNS may be the cause. */
  explain(reason: string): string;
}

/**
 * Opens a connection to the replica `id`. Every outbound connection is opened here, so that all of them share
 * their DNS lookups.
 *
 * @param onConnected - Called once the socket is connected and, with TLS, the peer is verified.
 * @param credentials - The TLS options to use, if the caller has already read them from `tls`.
 */
export function openSocket(
  address: Address,
  id: NodeId,
  { tls, net }: { readonly tls: TlsLinks | null; readonly net?: Net },
  onConnected: () => void,
  credentials?: LoadedTls,
): OpeningSocket {
  const { lookup, problem, release } = (net?.resolver ?? nodeResolver).resolution();
  const target = { ...(labHooks()?.route(address) ?? address), lookup };
  const socket =
    tls?.dial(target, id, credentials) ??
    (net?.connect ?? connect)({ ...target, noDelay: true, keepAlive: true });
  let isConnected = false;
  socket.once('close', release).once(socket instanceof TLSSocket ? 'secureConnect' : 'connect', () => {
    isConnected = true;
    onConnected();
  });
  return {
    socket,
    explain: (reason) => (isConnected || problem() === null ? reason : `${reason}: ${problem()}`),
  };
}
