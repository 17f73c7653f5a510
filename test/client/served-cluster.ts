import { type Client, type ClientOptions, connect } from 'kontiki/client';
import { afterEach } from 'vitest';
import { RaftNode } from '../../src/index.ts';
import { memoryStorage } from '../../src/storage/index.ts';
import { type TcpTransportOptions, tcpTransport } from '../../src/transport/index.ts';
import { type Node, type Options, Total } from '../node/nodes.ts';

/** Opens and closes nodes that serve clients over TCP, and their clients. */
export class ServedCluster {
  readonly members: { id: string; address: string }[] = [];
  readonly #closers: (() => Promise<void>)[] = [];

  /** Returns an instance that is closed after each test. */
  static perTest(): ServedCluster {
    const cluster = new ServedCluster();
    afterEach(() => cluster.close());
    return cluster;
  }

  /** Opens a single-node cluster. */
  async openAlone(
    id: string,
    links: Partial<TcpTransportOptions> = {},
    options: Partial<Options> = {},
  ): Promise<{ node: Node }> {
    const transport = tcpTransport({
      listen: '127.0.0.1:0',
      reconnect: { fromMs: 5, toMs: 20 },
      ...links,
    });
    const node = await RaftNode.open<number, number, string, number>({
      id,
      storage: memoryStorage(),
      transport,
      stateMachine: new Total(),
      bootstrap: { members: [{ id, address: '127.0.0.1:0' }] },
      serveClients: true,
      ...options,
    });
    this.#closers.push(() => node.close());
    this.members.push({ id, address: transport.address });
    return { node };
  }

  connect(
    options: Partial<ClientOptions<number, number, string, number>> = {},
  ): Client<number, number, string, number> {
    const client = connect<number, number, string, number>({ members: this.members, ...options });
    this.#closers.push(() => client.close());
    return client;
  }

  /** Closes everything in reverse order, so that clients close before their nodes. */
  async close(): Promise<void> {
    for (const close of this.#closers.splice(0).reverse()) await close();
    this.members.length = 0;
  }
}
