import type { Peer, Transport } from '../../../../../src/transport/contract.ts';
import type { Routes } from '../ipc/messages.ts';

/**
 * Makes a replica's transport dial its peers through the fault-injecting proxies instead of at their
 * configured addresses. An address that has no proxy is reported to the test runner and not dialled: replicas
 * try every address they know, and a direct connection would bypass an injected partition.
 */
export class Routing {
  #routes: Routes;
  readonly #noRoute: (address: string) => void;
  #reapply: () => void = () => {};

  constructor(routes: Routes, noRoute: (address: string) => void) {
    this.#routes = routes;
    this.#noRoute = noRoute;
  }

  change(routes: Routes): void {
    this.#routes = routes;
    this.#reapply();
  }

  /** Patches the transport so that it reaches its peers through the proxies, and returns it. */
  wrap(transport: Transport): Transport {
    const setPeers = transport.setPeers.bind(transport);
    const foundBy = transport.foundBy?.bind(transport);
    let peers: readonly Peer[] = [];
    const route = (address: string): string[] => {
      if (address === transport.address) return [address];
      const proxy = this.#routes[address];
      if (proxy === undefined) this.#noRoute(address);
      return proxy === undefined ? [] : [proxy];
    };
    const set = (): void =>
      setPeers(
        peers.flatMap((peer) => {
          const [address, ...otherAddresses] = [peer.address, ...(peer.otherAddresses ?? [])].flatMap(route);
          return address === undefined ? [] : { ...peer, address, otherAddresses };
        }),
      );
    this.#reapply = set;
    return Object.assign(transport, {
      setPeers: (newPeers: readonly Peer[]) => {
        peers = newPeers;
        set();
      },
      ...(foundBy === undefined
        ? {}
        : {
            foundBy: async (address: string) => {
              const [proxy] = route(address);
              return proxy === undefined ? 'nobody' : foundBy(proxy);
            },
          }),
    });
  }
}
