import { type Client, type ClientOptions, connect } from '../../src/client/index.ts';
import type { Dial } from '../../src/transport/client-channel.ts';
import type { VirtualCluster } from '../support/virtual-cluster.ts';

type Options = Partial<ClientOptions<number, number, string, number>>;

/** A client of a `VirtualCluster`, whose connections a test can cut and redirect. */
export class VirtualClient {
  readonly client: Client<number, number, string, number>;
  /** Returns the address that a connection to this member really reaches. */
  route: (id: string) => string = (id) => id;
  /** While true, no message from a replica reaches the client. */
  losesAnswers = false;
  dials = 0;
  readonly #channels = new Map<ReturnType<Dial>, string>();

  constructor(cluster: VirtualCluster, ids: readonly string[], options: Options = {}) {
    const platform = cluster.clientPlatform;
    const dialNetwork = options.platform?.dial ?? platform.dial;
    const dial: Dial = ({ id }, hello, owner) => {
      this.dials += 1;
      const receive = (message: Uint8Array): void => {
        if (!this.losesAnswers) owner.receive(message);
      };
      const channel = dialNetwork({ id, address: this.route(id) }, hello, { ...owner, receive });
      this.#channels.set(channel, id);
      return channel;
    };
    const members = ids.map((id) => ({ id, address: id }));
    this.client = connect({ members, ...options, platform: { ...platform, dial } });
  }

  /** Lets the client reach only these members, and closes its connections to the others. */
  reachOnly(ids: readonly string[]): void {
    this.route = (id) => (ids.includes(id) ? id : 'nowhere');
    for (const [channel, id] of [...this.#channels]) if (!ids.includes(id)) channel.close('cut');
  }
}
