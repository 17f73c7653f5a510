import { isIP } from 'node:net';
import { isRemoteIp } from '../../platform/system/node-machine.ts';
import { type Address, isLoopback, isWildcard, parseAddress } from '../address.ts';

/**
 * Returns why no TCP connection can reach a replica at `text`, or null if one might.
 *
 * @param from - The address of a peer that has to connect. A wildcard such as `0.0.0.0` leads to the machine
 *   that dials it, so it works only if that peer runs on this machine.
 */
export function tcpAddressMistake(text: string, from?: string): string | null {
  const address = parseAddress(text);
  if (typeof address === 'string') return address;
  if (address.port === 0) return `${JSON.stringify(text)} has port 0, to which no peer can connect`;
  if (from === undefined || !isWildcard(address)) return null;
  const peer = parseAddress(from);
  if (typeof peer === 'string' || !isOnAnotherMachine(peer, address.port)) return null;
  return `${JSON.stringify(text)} is a wildcard, which would lead the peer at ${from} to its own machine; use a host name or IP address`;
}

/**
 * Whether `peer` is known to run on another machine than the replica that listens on `port`. A host name or a
 * wildcard could stand for this machine, but not with the port that this replica occupies.
 */
function isOnAnotherMachine(peer: Address, port: number): boolean {
  if (isLoopback(peer)) return false;
  return isWildcard(peer) || isIP(peer.host) === 0 ? peer.port === port : isRemoteIp(peer.host);
}
