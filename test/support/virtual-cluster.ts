import { SimulatedClock } from '../../lab/world/simulated/engine/clock.ts';
import { SimulatedProcess } from '../../lab/world/simulated/engine/process.ts';
import { Simulation } from '../../lab/world/simulated/engine/simulation.ts';
import { RaftNode } from '../../src/index.ts';
import type { Clock } from '../../src/platform/clock.ts';
import type { Random } from '../../src/platform/random.ts';
import type { Message } from '../../src/raft/message.ts';
import { memoryStorage } from '../../src/storage/index.ts';
import type { Dial } from '../../src/transport/client-channel.ts';
import { type MemoryNetwork, memoryNetwork, type Transport } from '../../src/transport/index.ts';
import { type Node, type Options, Total } from '../node/nodes.ts';

/** How a message is delivered: the number of copies that arrive (0 drops it), or a promise that delays it. */
type Fate = number | Promise<void>;

/**
 * A cluster of real replicas that run in virtual time, on a network where a test can drop, duplicate and
 * delay messages. The entire test must run inside `play`.
 */
export class VirtualCluster {
  /** Decides how each message is delivered. Returning undefined delivers it normally. */
  fate: (message: Message) => Fate | undefined = () => undefined;
  readonly sent: Message[] = [];
  readonly nodes: Node[] = [];
  readonly #simulation = new Simulation({ seed: 1 });
  readonly #clock: Clock;
  readonly #network: MemoryNetwork;

  constructor() {
    const clock = new SimulatedClock({ simulation: this.#simulation, name: 'everywhere' });
    this.#clock = clock.forProcess(new SimulatedProcess(this.#simulation, 'all'));
    this.#network = memoryNetwork({ clock: this.#clock, latencyMs: 1 });
  }

  /** Bootstraps a cluster, and resolves with the leader and the followers once all replicas are ready. */
  async bootstrap(
    ids: readonly string[],
    options: Partial<Options> | ((id: string) => Partial<Options>) = {},
  ): Promise<{ leader: Node; followers: readonly Node[] }> {
    const members = ids.map((id) => ({ id, address: id }));
    const of = typeof options === 'function' ? options : () => options;
    for (const id of ids) this.nodes.push(await this.open(id, { bootstrap: { members }, ...of(id) }));
    await this.until(() => this.nodes.every((node) => node.status().notReady === null));
    return { leader: this.leader, followers: this.nodes.filter((node) => node !== this.leader) };
  }

  async close(): Promise<void> {
    await Promise.all(this.nodes.splice(0).map((node) => node.close()));
  }

  /** The `platform` option for a client of this cluster. */
  get clientPlatform(): { readonly clock: Clock; readonly random: Random; readonly dial: Dial } {
    return {
      clock: this.#clock,
      random: this.#simulation.random.stream('clients'),
      dial: this.#network.dial,
    };
  }

  /** The leader with the highest term. */
  get leader(): Node {
    const leaders = this.nodes.filter((node) => node.status().role === 'leader');
    const [latest] = leaders.sort((a, b) => b.status().term - a.status().term);
    if (latest === undefined) throw new Error('there is no leader');
    return latest;
  }

  /** Partitions the given nodes from the rest, in both directions, until the returned function is called. */
  partition(some: readonly Node[]): () => void {
    const links = this.nodes
      .filter((node) => !some.includes(node))
      .flatMap(({ id: b }) =>
        some.flatMap(({ id: a }) => [
          { from: a, to: b },
          { from: b, to: a },
        ]),
      );
    for (const link of links) this.#network.cut(link);
    return () => {
      for (const link of links) this.#network.heal(link);
    };
  }

  async until(condition: () => boolean): Promise<void> {
    for (let waitedMs = 0; !condition(); waitedMs += 5) {
      if (waitedMs > 60_000) throw new Error('the condition was not met within a minute of virtual time');
      await this.#simulation.sleep(5_000);
    }
  }

  /** Returns the messages of this kind that have been sent so far. */
  ofKind<Kind extends Message['kind']>(kind: Kind): Extract<Message, { readonly kind: Kind }>[] {
    return this.sent.filter((message) => message.kind === kind) as never;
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

  /** Opens a replica on this network. The caller must add it to `nodes`, or close it. */
  async open(id: string, options: Partial<Options>): Promise<Node> {
    return RaftNode.open<number, number, string, number>({
      id,
      storage: memoryStorage(),
      transport: this.#interceptedTransport(id),
      stateMachine: new Total(),
      platform: { clock: this.#clock, random: this.#simulation.random.stream(id) },
      ...options,
    });
  }

  #interceptedTransport(id: string): Transport {
    const transport = this.#network.transport(id);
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
