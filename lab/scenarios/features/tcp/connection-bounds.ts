import type { SocketOwner } from './socket.ts';
import type { ServingProcess, TcpNetwork } from './tcp-network.ts';

/**
 * Checks that the connections return to their bounds once the faults have healed and the clients have closed.
 * Returns a description of the first bound that is not reached, or null.
 *
 * @param runUntil - Runs the simulation until `when` returns true, or for `forMs` at most.
 */
export async function findExcessConnections(
  tcp: TcpNetwork,
  runUntil: (forMs: number, when: () => boolean) => Promise<void>,
): Promise<string | null> {
  const waitFor = async (whyNot: () => string | null): Promise<string | null> => {
    await runUntil(WITHIN_MS, () => {
      for (const { net } of tcp.servers) for (const socket of net.sockets) socket.expireKeepAlive();
      return whyNot() === null;
    });
    const why = whyNot();
    return why === null ? null : `${why}, ${WITHIN_MS} ms after the faults and the load ended`;
  };
  const backlog = await waitFor(() => first(tcp.servers, findBacklog));
  if (backlog !== null) return backlog;
  // A stalled client may keep a connection on which nothing waits for it.
  for (const { net, stalls } of tcp.clients) if (stalls) net.process.kill();
  return waitFor(
    () =>
      first(tcp.clients, ({ net }) =>
        net.sockets.size === 0 ? null : `${net.process.name} has closed, but still has a connection`,
      ) ??
      first(tcp.servers, findUsedSlots) ??
      first(tcp.servers, findExcessSockets),
  );
}

function findBacklog({ net }: ServingProcess): string | null {
  return first([...net.sockets], ({ writableLength, peer }) =>
    writableLength === 0 || peer.owner?.isReading !== false
      ? null
      : `${net.process.name} still holds ${writableLength} bytes for ${peer.owner.process.name}, which does not read`,
  );
}

function findUsedSlots({ net, transport }: ServingProcess): string | null {
  const { clients = 0, clientConnections = 0 } = transport.stats();
  return clients + clientConnections === 0
    ? null
    : `${net.process.name} counts ${clients} clients on ${clientConnections} connections, although all have closed`;
}

function findExcessSockets({ net }: ServingProcess): string | null {
  const accepted = new Map<SocketOwner, number>();
  for (const { peer, isAccepted } of net.sockets) {
    // A dial that nothing has answered ends with its timeout, and is repeated as long as the peer is listed.
    if (peer.owner === null) continue;
    const between = `${net.process.name} and ${peer.owner.process.name}`;
    if (isAccepted && !peer.owner.sockets.has(peer)) return `a connection between ${between} is half closed`;
    const count = (accepted.get(peer.owner) ?? 0) + Number(isAccepted);
    if (count > LANES) return `there are more than ${LANES} connections in one direction between ${between}`;
    accepted.set(peer.owner, count);
  }
  return null;
}

function first<T>(all: readonly T[], find: (one: T) => string | null): string | null {
  return all.map(find).find((found) => found !== null) ?? null;
}

/** A replica dials each peer once for data and once for urgent messages. */
const LANES = 2;
/** A replica disconnects a stalled client after 15 s. A clock that was set back can delay that. */
const WITHIN_MS = 60_000;
