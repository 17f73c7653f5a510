/** A network address, written as `host:port`. An IPv6 host is written in brackets: `[::1]:7001`. */
export interface Address {
  readonly host: string;
  /** 0 to 65535. When listening, 0 lets the operating system choose a port. */
  readonly port: number;
}

/** Parses `host:port`. Returns an error message if `text` is not a valid address. */
export function parseAddress(text: string): Address | string {
  const parts = /^(?:\[([^[\]]+)\]|([^:[\]\s]+)):([0-9]{1,5})$/.exec(text);
  const host = parts?.[1] ?? parts?.[2];
  const port = Number(parts?.[3]);
  if (host === undefined || port > 65535) {
    return `${JSON.stringify(text)} is not an address: expected host:port, such as "10.0.0.1:7001" or "[::1]:7001"`;
  }
  return { host, port };
}

/**
 * Whether the host is a wildcard such as `0.0.0.0`, which a server can listen on but peers cannot connect to.
 */
export function isWildcard({ host }: Address): boolean {
  return /^(0|0\.0\.0\.0|[0:]*:[0:]*|::ffff:(0\.0\.0\.0|0:0))$/i.test(host);
}

/** Whether the host is a loopback address, which always refers to the machine that uses it. */
export function isLoopback({ host }: Address): boolean {
  return /^(localhost|127\.[0-9.]+|[0:]*:0*1|::ffff:127\.[0-9.]+)$/i.test(host);
}

export function formatAddress(address: Address): string {
  return address.host.includes(':') ? `[${address.host}]:${address.port}` : `${address.host}:${address.port}`;
}
