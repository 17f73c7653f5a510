import type { AddressInfo, Server, Socket } from 'node:net';
import { messageOf } from '../../platform/thrown-value.ts';
import { type Address, formatAddress, isLoopback } from '../address.ts';
import { TransportFailed } from '../errors.ts';
import type { TcpSettings } from '../tcp-settings.ts';

/**
 * Judges the address that the server has bound, because only that shows what a host name means. No connection is accepted before
 * the refusal, which follows in the same turn of the event loop.
 *
 * @throws TransportFailed
 */
export async function listen(server: Server, settings: TcpSettings): Promise<void> {
  await bindBothFamilies(server, settings);
  if (settings.tls !== null || settings.insecure) return;
  const { address: host, port } = server.address() as AddressInfo;
  if (isLoopback({ host, port })) return;
  server.close();
  throw new TransportFailed(
    `cannot listen on ${formatAddress(settings.listen)} without credentials, because every host that reaches the port could act as ` +
      'a member. Create a secret with `npx kontiki secret`, and give it to all members and clients, as the option `secret` of ' +
      '`tcpTransport` and `connect` or, in a service, as KONTIKI_SECRET. On a private network, `insecure: true` or KONTIKI_INSECURE=true allows this',
    { reason: 'wrong-options' },
  );
}

async function bindBothFamilies(server: Server, settings: TcpSettings): Promise<void> {
  // A socket on `::` accepts both families, except on OpenBSD. Only an attempt shows whether the kernel, a
  // sandbox and the other users of the port allow it.
  const triesBoth = settings.alsoIpv6 && process.platform !== 'openbsd';
  if (triesBoth && (await bind(server, { ...settings.listen, host: '::' })) === null) return;
  const error = await bind(server, settings.listen);
  if (error !== null) throw listenFailed(settings, error);
}

/**
 * Returns the address of an accepted connection. An IPv4 peer has the same one whether or not IPv6 is
 * accepted too.
 */
export function remoteAddressOf(socket: Socket, { alsoIpv6 }: TcpSettings): Address {
  const { remoteAddress: host = 'unknown', remotePort: port = 0 } = socket;
  return { host: alsoIpv6 ? host.replace(/^::ffff:(?=\d+\.)/, '') : host, port };
}

/** Resolves with the error, or with null once the server listens. */
function bind(server: Server, address: Address): Promise<NodeJS.ErrnoException | null> {
  return new Promise((resolve) => {
    server.once('error', resolve);
    server.listen({ ...address, exclusive: true }, () => {
      server.removeListener('error', resolve);
      resolve(null);
    });
  });
}

function listenFailed(settings: TcpSettings, cause: NodeJS.ErrnoException): TransportFailed {
  const { host, port } = settings.listen;
  const advice: Record<string, string> = {
    EADDRINUSE: `port ${port} is in use: stop the process that listens on it, or choose another port`,
    EADDRNOTAVAIL: `no network interface of this machine has the address ${host}: listen on one of its own, or on 0.0.0.0`,
    EACCES: `this process may not listen on port ${port}: choose one above 1023, or grant it the permission`,
    ENOTFOUND: `the host name ${host} does not resolve: check its spelling, or use an IP address`,
    EAI_AGAIN: `the host name ${host} cannot be resolved at the moment: check the name server, or use an IP address`,
  };
  const why = advice[cause.code ?? ''] ?? messageOf(cause);
  return new TransportFailed(`cannot listen on ${formatAddress(settings.listen)}: ${why}`, {
    reason: 'cannot-listen',
    cause,
  });
}
