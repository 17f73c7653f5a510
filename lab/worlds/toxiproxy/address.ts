import dns from 'node:dns';
import { isIPv6, type Server } from 'node:net';

export interface Address {
  /** The host name or IP address. An empty string means all network interfaces. */
  readonly host: string;
  readonly port: number;
}

/**
 * Parses `host:port`, `:port` or `[::1]:port`.
 *
 * @throws Error with the same message as the real Toxiproxy.
 */
export function parseAddress(text: string): Address {
  const refuse = (reason: string): never => {
    throw new Error(`address ${text}: ${reason}`);
  };
  const colon = text.lastIndexOf(':');
  if (colon < 0 || text.endsWith(']')) refuse('missing port in address');
  const [host, port] = [text.slice(0, colon), text.slice(colon + 1)];
  const isBracketed = host.startsWith('[') && host.endsWith(']');
  if (host.includes(':') && !isBracketed) refuse('too many colons in address');
  if (!/^\d*$/.test(port) || Number(port) > 65_535) refuse('invalid port');
  return { host: isBracketed ? host.slice(1, -1) : host, port: Number(port) };
}

export function formatAddress({ host, port }: Address): string {
  return isIPv6(host) ? `[${host}]:${port}` : `${host}:${port}`;
}

/**
 * Resolves the host of an address to listen on. Like the real Toxiproxy, this prefers IPv4, whereas Node takes the
 * system's first address, which for `localhost` is `::1` on macOS and Windows.
 */
export function resolveListenAddress({ host, port }: Address): Promise<Address> {
  return new Promise((resolve, reject) => {
    if (host === '') resolve({ host, port });
    else {
      dns.lookup(host, { order: 'ipv4first' }, (error, address) =>
        error ? reject(error) : resolve({ host: address, port }),
      );
    }
  });
}

/** Returns the address that `server` is bound to. */
export function addressOf(server: Server): Address {
  const bound = server.address();
  if (bound === null || typeof bound === 'string') throw new Error('the server is not listening');
  return { host: bound.address, port: bound.port };
}

const REASONS: Readonly<Record<string, string>> = {
  EADDRINUSE: 'bind: address already in use',
  EACCES: 'bind: permission denied',
  EADDRNOTAVAIL: 'bind: cannot assign requested address',
};

/** Converts an error from `listen()` into one with the same message as the real Toxiproxy. */
export function listenFailure(address: Address, error: NodeJS.ErrnoException): Error {
  const reason = REASONS[error.code ?? ''];
  if (reason !== undefined) return new Error(`listen tcp ${formatAddress(address)}: ${reason}`);
  return new Error(
    error.code === 'ENOTFOUND'
      ? `listen tcp: lookup ${address.host}: no such host`
      : `listen tcp: ${error.message}`,
  );
}
