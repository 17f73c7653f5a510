import { type Admin, type AdminOptions, connectAdmin } from '../../src/client/index.ts';
import {
  type AdminAnswer,
  type AdminRequest,
  decodeAdminAnswer,
  decodeAdminRequest,
} from '../../src/common/admin/protocol.ts';
import type { AdminCallEvent } from '../../src/index.ts';
import type { Dial, DialledChannel } from '../../src/transport/client-channel.ts';
import type { Node, Options } from '../node/nodes.ts';
import { membersOf } from '../support/replicas.ts';
import { VirtualCluster } from '../support/virtual-cluster.ts';

export const INSECURE = { serveAdmin: { insecure: true } } as const;

/** A cluster in virtual time, with an admin client whose traffic a test can watch and cut. */
export class AdminWorld {
  readonly cluster = new VirtualCluster();
  readonly requests: (AdminRequest & { readonly to: string })[] = [];
  readonly answers: AdminAnswer[] = [];
  readonly audited: (AdminCallEvent & { readonly on: string })[] = [];
  /** Returns true to break the connection instead of delivering an answer to this operation. */
  breaksAt: (operation: string, answer: AdminAnswer) => boolean = () => false;
  readonly channels = new Set<DialledChannel>();
  readonly #admins: Admin[] = [];

  static play(script: (world: AdminWorld) => Promise<void>): Promise<void> {
    const world = new AdminWorld();
    return world.cluster.play(async () => {
      try {
        await script(world);
      } finally {
        for (const admin of world.#admins) await admin.close();
        await world.cluster.close();
      }
    });
  }

  async start(
    ids: readonly string[] = ['n1', 'n2', 'n3'],
    options: (id: string) => Partial<Options> = () => ({}),
  ): Promise<{ admin: Admin; leader: Node; followers: [Node, Node, ...Node[]] }> {
    const { leader, followers } = await this.cluster.bootstrap(ids, (id) => ({
      ...INSECURE,
      ...options(id),
    }));
    for (const node of this.cluster.nodes) this.#watch(node);
    return { admin: this.connect(ids), leader, followers };
  }

  /** Starts a server that asks to join. */
  async join(id: string): Promise<Node> {
    const seeds = membersOf(this.cluster.nodes.map((node) => node.id));
    const node = await this.cluster.open(id, { ...INSECURE, join: { seeds } });
    this.cluster.nodes.push(node);
    this.#watch(node);
    return node;
  }

  connect(ids: readonly string[], options: Partial<AdminOptions> = {}): Admin {
    const platform = { ...this.cluster.clientPlatform, dial: this.#dial };
    const admin = connectAdmin({ members: membersOf(ids), platform, ...options });
    this.#admins.push(admin);
    return admin;
  }

  /** Breaks the connection once, just before the result of this operation arrives. */
  loseResultOf(name: string, onLost: () => void = () => {}): void {
    this.breaksAt = (operation, { kind }) => {
      if (operation !== name || kind !== 'result') return false;
      this.breaksAt = () => false;
      onLost();
      return true;
    };
  }

  callsOf(operation: string): number {
    return this.requests.filter((request) => request.kind === 'call' && request.operation === operation)
      .length;
  }

  #watch(node: Node): void {
    node.on('admin-call', (event) => this.audited.push({ ...event, on: node.id }));
  }

  readonly #dial: Dial = (to, hello, owner) => {
    const operations = new Map<number, string>();
    const channel = this.cluster.clientPlatform.dial(to, hello, {
      ...owner,
      receive: (message) => {
        const answer = decodeAdminAnswer(message);
        this.answers.push(answer);
        if (this.breaksAt(operations.get(answer.id) ?? '', answer)) channel.close('the connection broke');
        else owner.receive(message);
      },
      closed: (reason) => {
        this.channels.delete(channel);
        owner.closed(reason);
      },
    });
    this.channels.add(channel);
    const send = (message: Uint8Array): void => {
      const request = decodeAdminRequest(message);
      this.requests.push({ ...request, to: to.id });
      if (request.kind === 'call') operations.set(request.id, request.operation);
      channel.send(message);
    };
    return { queuedBytes: 0, send, close: (reason) => channel.close(reason) };
  };
}

export const votersOf = ({ voters }: { readonly voters: readonly { readonly id: string }[] }): string[] =>
  voters.map(({ id }) => id).sort();
