import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { BootstrapMember, RaftHost, RaftNode } from 'kontiki';
import type { Client, TlsOptions } from 'kontiki/client';
import type { TransportEvent } from 'kontiki/transport';
import { onTestFinished } from 'vitest';
import { freePorts } from '../../lab/world/processes/free-ports.ts';
import { eventually } from '../node/nodes.ts';
import { temporaryFolder } from './check-directories.ts';
import type { Library } from './libraries.ts';
import { Bank, type Transfer } from './programs/0.1.0-2/bank.ts';

export type Node = RaftNode<Transfer, number, string, number>;
export type BankClient = Client<Transfer, number, string, number>;

export interface Shape {
  /** With `default` alone the servers are single nodes, and otherwise hosts. */
  readonly groups: readonly string[];
  readonly tls: boolean;
}

interface Server {
  readonly host: RaftHost | null;
  readonly nodes: Map<string, Node>;
}

/** Three servers on directories and sockets. Each runs the version with which it was last started. */
export class MixedCluster {
  readonly ids = ['n1', 'n2', 'n3'];
  /** Frames and connections that a server refused, and replicas that stopped by themselves. */
  readonly problems: string[] = [];
  readonly #shape: Shape;
  readonly #folder: string;
  readonly #members: readonly BootstrapMember[];
  readonly #servers = new Map<string, Server>();
  readonly #clients: BankClient[] = [];

  static async create(shape: Shape): Promise<MixedCluster> {
    const cluster = new MixedCluster(shape, await temporaryFolder(), await freePorts(3));
    onTestFinished(async () => {
      await Promise.all(cluster.#clients.map((client) => client.close()));
      await Promise.all(cluster.ids.map((id) => cluster.stop(id)));
    });
    return cluster;
  }

  private constructor(shape: Shape, folder: string, ports: readonly number[]) {
    this.#shape = shape;
    this.#folder = folder;
    this.#members = this.ids.map((id, at) => ({ id, address: `127.0.0.1:${ports[at]}` }));
  }

  async start(id: string, kontiki: Library): Promise<void> {
    const listen = this.#members.find((member) => member.id === id)?.address ?? '';
    const place = {
      id,
      storage: kontiki.fileStorage({ directory: join(this.#folder, id) }),
      transport: kontiki.tcpTransport({ listen, reconnect: { toMs: 100 }, tls: this.#tls(id) }),
    };
    const host = this.#shape.groups.length > 1 ? await kontiki.RaftHost.open(place) : null;
    const nodes = new Map<string, Node>();
    this.#servers.set(id, { host, nodes });
    const report = (problem: string): void => void this.problems.push(`${id} (${kontiki.name}): ${problem}`);
    const watch = (event: TransportEvent): void => {
      if (event.kind === 'bad-frame') report(event.reason);
      if (event.kind !== 'refused') return;
      // A client may reach a host before its group is open.
      const isEarly = host !== null && event.reason === 'not-served';
      // A current client offers its newest protocol version first, which 0.1.0-2 refuses.
      if (!isEarly && !/client speaks version/.test(event.message)) report(event.message);
    };
    host?.on('transport', watch);
    for (const group of this.#shape.groups) {
      const options = {
        stateMachine: new Bank(kontiki.CommandRefused),
        bootstrap: { members: this.#members },
        snapshots: kontiki.snapshotPolicy({ entries: 50, keepEntries: 2 }),
        serveClients: true,
        forwardProposals: true,
        raft: {
          electionTimeoutMinMs: 600,
          electionTimeoutMaxMs: 900,
          heartbeatIntervalMs: 50,
          clockDriftMaxRatio: 0.1,
        },
      };
      const node = await (host?.open(group, options) ?? kontiki.RaftNode.open({ ...place, ...options }));
      node.on('transport', watch);
      node.on('stopped', ({ error }) => void (error && report(error.message)));
      nodes.set(group, node);
    }
  }

  async stop(id: string): Promise<void> {
    const server = this.#servers.get(id);
    this.#servers.delete(id);
    await (server?.host ?? server?.nodes.get('default'))?.close();
  }

  connect(kontiki: Library, group: string): BankClient {
    const client: BankClient = kontiki.connect({
      members: this.#members,
      group,
      reconnect: { toMs: 100 },
      requestTimeoutMs: 30_000,
      tls: this.#tls('client'),
    });
    this.#clients.push(client);
    return client;
  }

  node(id: string, group: string): Node {
    const node = this.#servers.get(id)?.nodes.get(group);
    if (node === undefined) throw new Error(`${group} is not open on ${id}`);
    return node;
  }

  leader(group: string): Promise<Node> {
    const replicas = () => [...this.#servers.keys()].map((id) => this.node(id, group));
    return eventually(() => replicas().find((node) => node.status().role === 'leader'));
  }

  /** Makes `id` the leader of every group. */
  async lead(id: string): Promise<void> {
    const transfer = async (group: string): Promise<void> => {
      await this.node(id, group).read('ada');
      const leader = await this.leader(group);
      if (leader.id !== id) await leader.transferLeadership(id);
    };
    await Promise.all(this.#shape.groups.map(transfer));
  }

  #tls(name: string): TlsOptions | undefined {
    if (!this.#shape.tls) return undefined;
    const read = (file: string): Buffer => readFileSync(join(import.meta.dirname, '../fixtures/tls', file));
    return { ca: read('ca.pem'), cert: read(`${name}.pem`), key: read(`${name}.key`) };
  }
}
