import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { BootstrapMember, RaftHost } from 'kontiki';
import type { Admin, Client, TlsOptions } from 'kontiki/client';
import type { TransportEvent } from 'kontiki/transport';
import { onTestFinished } from 'vitest';
import { connectSqlite } from '../../../bench/support/sqlite-driver.ts';
import { freePorts } from '../../../lab/worlds/world/processes/free-ports.ts';
import { temporaryFolder } from '../../support/folders.ts';
import type { Library } from '../libraries.ts';
import { fixtures } from '../recordings.ts';
import { type Node, type Outcomes, observed, type WorkloadName, workloads } from '../workloads.ts';

export interface Shape {
  /** Each group runs the workload of its name. With one group the servers are single nodes, and otherwise hosts. */
  readonly groups: readonly WorkloadName[];
  readonly tls: boolean;
}

interface Server {
  readonly host: RaftHost | null;
  readonly nodes: Map<WorkloadName, Node>;
}

/** Three servers on directories and sockets, which run the workloads with either build. */
export class WorkloadCluster {
  readonly ids = ['n1', 'n2', 'n3'];
  /** Refused frames and connections, replicas that stopped by themselves, and stored states that were discarded. */
  readonly problems: string[] = [];
  /** What each replica applied between one start and its stop. */
  readonly applied: { readonly group: WorkloadName; readonly by: string; readonly outcomes: Outcomes }[] = [];
  readonly folder: string;
  readonly #shape: Shape;
  readonly #members: readonly BootstrapMember[];
  readonly #servers = new Map<string, Server>();
  readonly #clients: { close(): Promise<void> }[] = [];

  static async create(shape: Shape): Promise<WorkloadCluster> {
    const cluster = new WorkloadCluster(shape, temporaryFolder(), await freePorts(3));
    onTestFinished(async () => {
      await Promise.all(cluster.#clients.map((client) => client.close()));
      await Promise.all(cluster.ids.map((id) => cluster.stop(id)));
    });
    return cluster;
  }

  private constructor(shape: Shape, folder: string, ports: readonly number[]) {
    this.#shape = shape;
    this.folder = folder;
    this.#members = this.ids.map((id, at) => ({ id, address: `127.0.0.1:${ports[at]}` }));
  }

  /** @param versionMax - The highest version of the SQLite schema that the server supports. */
  async start(id: string, kontiki: Library, versionMax: number): Promise<void> {
    const listen = this.#members.find((member) => member.id === id)?.address ?? '';
    const tls = this.#tls(id);
    const place = {
      id,
      storage: kontiki.fileStorage({ directory: join(this.folder, id, 'raft') }),
      transport: kontiki.tcpTransport({
        listen,
        reconnect: { toMs: 100 },
        tls: tls && { ...tls, isAdmin: () => true },
      }),
      serveAdmin: this.#shape.tls || { insecure: true },
    };
    const host = this.#shape.groups.length > 1 ? await kontiki.RaftHost.open(place) : null;
    const nodes = new Map<WorkloadName, Node>();
    this.#servers.set(id, { host, nodes });
    const by = `${id} (${kontiki.name})`;
    const report = (problem: string): void => void this.problems.push(`${by}: ${problem}`);
    const watch = (event: TransportEvent): void => {
      if (event.kind === 'bad-frame') report(event.reason);
      // A client may arrive before its group is open.
      if (event.kind === 'refused' && event.reason !== 'not-served') report(event.message);
    };
    host?.on('transport', watch);
    const open = async (group: WorkloadName): Promise<void> => {
      const directory = join(this.folder, id, group);
      const machine = workloads[group].stateMachine(kontiki, {
        directory,
        connect: connectSqlite,
        versionMax,
      });
      const outcomes: Outcomes = {};
      this.applied.push({ group, by, outcomes });
      const options = {
        stateMachine: observed(kontiki, machine, outcomes),
        bootstrap: { members: this.#members },
        snapshots: kontiki.snapshotPolicy({ keepEntries: 2 }),
        serveClients: true,
        raft: { electionTimeoutMinMs: 600, electionTimeoutMaxMs: 900, heartbeatIntervalMs: 50 },
      };
      const node = await (host?.open(group, options) ??
        kontiki.RaftNode.open({ ...place, ...options, group }));
      node.on('transport', watch);
      node.on('stopped', ({ error }) => void (error && report(error.message)));
      node.on('state-rebuilt', ({ why }) => report(why));
      nodes.set(group, node);
    };
    await Promise.all(this.#shape.groups.map(open));
  }

  async stop(id: string): Promise<void> {
    const server = this.#servers.get(id);
    this.#servers.delete(id);
    await (server?.host ?? server?.nodes.values().next().value)?.close();
  }

  node(id: string, group: WorkloadName): Node {
    const node = this.#servers.get(id)?.nodes.get(group);
    if (node === undefined) throw new Error(`${group} is not open on ${id}`);
    return node;
  }

  connect(kontiki: Library, group: WorkloadName): Client<unknown, unknown, unknown, unknown> {
    return this.#closedLater(kontiki.connect(this.#connection(group)));
  }

  connectAdmin(kontiki: Library, group: WorkloadName): Admin {
    return this.#closedLater(kontiki.connectAdmin(this.#connection(group)));
  }

  #connection(group: WorkloadName) {
    const tls = this.#tls('client');
    return { members: this.#members, group, reconnect: { toMs: 100 }, requestTimeoutMs: 30_000, tls };
  }

  #closedLater<Closable extends { close(): Promise<void> }>(client: Closable): Closable {
    this.#clients.push(client);
    return client;
  }

  #tls(name: string): TlsOptions | undefined {
    if (!this.#shape.tls) return undefined;
    const read = (file: string): Buffer => readFileSync(join(fixtures, 'tls', file));
    return { ca: read('ca.pem'), cert: read(`${name}.pem`), key: read(`${name}.key`) };
  }
}
