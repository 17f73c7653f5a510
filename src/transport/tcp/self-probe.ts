import { sameMember } from '../../raft/identity.ts';
import { isLoopback, isWildcard, parseAddress } from '../address.ts';
import type { FoundBy, TransportIdentity } from '../contract.ts';
import type { TcpContext } from './context.ts';
import { TcpOutbound } from './outbound.ts';

/**
 * Checks whether an address leads to this endpoint, by dialling the address and comparing the identity in the
 * handshake response with the local one.
 */
export class TcpSelfProbe {
  readonly #context: TcpContext;
  readonly #probes = new Set<TcpOutbound>();

  constructor(context: TcpContext) {
    this.#context = context;
  }

  foundBy(text: string): Promise<FoundBy> {
    const address = parseAddress(text);
    // Dialling a wildcard address would reach this machine, but peers cannot use that address.
    if (typeof address === 'string' || isWildcard(address)) return Promise.resolve('nobody');
    const { identity } = this.#context;
    return new Promise((resolve) => {
      const probe = new TcpOutbound(
        this.#context,
        { receiver: identity.id, address, lane: 'data', sender: probeIdentity(identity.id) },
        {
          onReady: () => {
            const { answeredBy } = probe;
            const isSelf = answeredBy !== null && sameMember(answeredBy, identity);
            if (isSelf && answeredBy.boot === identity.boot)
              resolve(isLoopback(address) ? 'this-machine' : 'others');
            probe.close('self-probe finished');
          },
          onEnded: () => {
            this.#probes.delete(probe);
            resolve('nobody');
          },
        },
      );
      this.#probes.add(probe);
    });
  }

  close(): void {
    for (const probe of [...this.#probes]) probe.close('endpoint closed');
  }
}

/**
 * Returns a placeholder identity with which an endpoint can dial itself. It cannot use its real identity: an
 * endpoint refuses a handshake with its own identity, because that normally comes from a copy of its data
 * directory.
 */
const probeIdentity = (id: string): TransportIdentity => ({
  id,
  incarnation: '0000000000000000',
  boot: 1,
  clusterId: null,
});
