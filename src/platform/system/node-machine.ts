import { BlockList, isIP } from 'node:net';
import { hostname, networkInterfaces } from 'node:os';
import { isMainThread } from 'node:worker_threads';

export const isWorkerThread: boolean = !isMainThread;

/** Whether `host` is an IP address that no network interface of this machine has. False for a host name. */
export function isRemoteIp(host: string): boolean {
  if (isIP(host) === 0) return false;
  // A `BlockList` matches an address in all of its notations.
  const local = new BlockList();
  try {
    for (const { address } of Object.values(networkInterfaces()).flatMap((list) => list ?? [])) {
      local.addAddress(address, familyOf(address));
    }
  } catch {
    // Some sandboxes do not allow listing the interfaces.
    return false;
  }
  return !local.check(host, familyOf(host));
}

const familyOf = (ip: string): 'ipv4' | 'ipv6' => (isIP(ip) === 6 ? 'ipv6' : 'ipv4');

/** Returns the host name and the process id, as in `web-1:4711`. */
export const processName = (): string => `${hostname().slice(0, 64)}:${process.pid}`;
