import { SimulatedClock } from '../../lab/worlds/world/simulated/engine/clock.ts';
import { SimulatedProcess } from '../../lab/worlds/world/simulated/engine/process.ts';
import { Simulation } from '../../lab/worlds/world/simulated/engine/simulation.ts';
import { RaftNode } from '../../src/index.ts';
import type { Message } from '../../src/raft/message.ts';
import { memoryStorage, type Storage } from '../../src/storage/index.ts';
import { memoryNetwork, type Transport } from '../../src/transport/index.ts';
import { type Node, type Options, Total } from '../node/nodes.ts';
import { Cluster, cutLinks, type Link } from './cluster.ts';
import { sleepOn } from './waiting.ts';

/** How a message is delivered: the number of copies that arrive (0 drops it), or a promise that delays it. */
type Fate = number | Promise<void>;
type Summing = Options['stateMachine'];

/**
 * A cluster in memory, on a network where a test can drop, duplicate and delay messages. The entire test must
 * run inside `play`. The default state machine is `Total`.
 */
export class VirtualCluster<Machine extends Summing = Summing> extends Cluster<
  number,
  number,
  string,
  number,
  Machine
> {
  /** Decides how each message is delivered. Returning undefined delivers it normally. */
  fate: (message: Message) => Fate | undefined = () => undefined;
  readonly sent: Message[] = [];
  /** The storage with which each replica started last. Delete one to wipe it. */
  readonly storages = new Map<string, Storage>();
  readonly #simulation = new Simulation({ seed: 1 });
  readonly clock = new SimulatedClock({ simulation: this.#simulation, name: 'everywhere' }).forProcess(
    new SimulatedProcess(this.#simulation, 'all'),
  );
  readonly network = memoryNetwork({ clock: this.clock, latencyMs: 1 });

  constructor(create: (id: string) => Machine = () => new Total() as never) {
    super(create);
  }

  /** Runs the script on a new cluster that has no replicas yet. */
  static play(script: (cluster: VirtualCluster) => Promise<void>): Promise<void> {
    const cluster = new VirtualCluster();
    return cluster.play(() => script(cluster));
  }

  async play(script: () => Promise<void>): Promise<void> {
    let ended = false;
    const outcome = script().finally(() => {
      ended = true;
    });
    outcome.catch(() => {});
    await this.#simulation.run({ when: () => ended });
    await outcome;
  }

  /** Bootstraps a new cluster, and resolves with the leader and the followers once all replicas are ready. */
  async bootstrap(
    ids: readonly string[],
    options: Partial<Options> | ((id: string) => Partial<Options>) = {},
  ): Promise<Pick<this, 'leader' | 'followers'>> {
    this.ids = ids;
    this.storages.clear();
    const { leader, followers } = await this.startAll(
      typeof options === 'function' ? options : () => options,
    );
    return { leader, followers };
  }

  /** Opens a replica on this network, by default with an empty storage. It is not one of `nodes`. */
  async open(id: string, options: Partial<Options>): Promise<Node> {
    return RaftNode.open<number, number, string, number>({
      id,
      storage: memoryStorage(),
      transport: this.#interceptedTransport(id),
      stateMachine: new Total(),
      platform: { clock: this.clock, random: this.#simulation.random.stream(id) },
      ...options,
    });
  }

  async stop(id: string): Promise<void> {
    const node = this.node(id);
    this.remove(node);
    await node?.close();
  }

  async close(): Promise<void> {
    await Promise.all(this.nodes.splice(0).map((node) => node.close()));
  }

  /** The `platform` option for a client of this cluster. */
  get clientPlatform() {
    return { clock: this.clock, random: this.#simulation.random.stream('clients'), dial: this.network.dial };
  }

  async until(condition: () => boolean): Promise<void> {
    for (let waitedMs = 0; !condition(); waitedMs += 5) {
      if (waitedMs > 60_000) throw new Error('the condition was not met within a minute of virtual time');
      await this.#simulation.sleep(5_000);
    }
  }

  sleep(ms: number): Promise<void> {
    return sleepOn(this.clock, ms);
  }

  /** Waits until there is a leader, and every running replica is ready and has applied the whole log. */
  settle(): Promise<void> {
    return this.until(() => {
      const all = this.nodes.map((node) => node.status());
      const last = Math.max(...all.map(({ lastIndex }) => lastIndex));
      const isCaughtUp = all.every(
        ({ notReady, appliedIndex }) => notReady === null && appliedIndex === last,
      );
      return isCaughtUp && all.some(({ role }) => role === 'leader');
    });
  }

  /** Returns the messages of this kind that have been sent so far. */
  ofKind<Kind extends Message['kind']>(kind: Kind): Extract<Message, { readonly kind: Kind }>[] {
    return this.sent.filter((message) => message.kind === kind) as never;
  }

  protected reopen(id: string, options: Partial<Options>): Promise<Node> {
    const storage = options.storage ?? this.storages.get(id) ?? memoryStorage();
    this.storages.set(id, storage);
    return this.open(id, { ...options, storage });
  }

  protected end(node: Node): Promise<void> {
    return node.close();
  }

  protected cut(links: Link[]): () => void {
    return cutLinks(this.network, links);
  }

  #interceptedTransport(id: string): Transport {
    const transport = this.network.transport(id);
    const send = transport.send.bind(transport);
    transport.send = (envelope) => {
      this.sent.push(envelope.message);
      const fate = this.fate(envelope.message) ?? 1;
      if (typeof fate === 'number') for (let copy = 0; copy < fate; copy += 1) send(envelope);
      else fate.then(() => send(envelope));
    };
    return transport;
  }
}
