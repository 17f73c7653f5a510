import type { Envelope } from '../../../src/raft/message.ts';
import type { RandomSource } from '../../../src/raft/options.ts';
import type { Cluster } from '../cluster.ts';
import { seeded } from '../seeded.ts';

/** The random choices that all randomized runs of a `Cluster` make. */
export abstract class RandomRun {
  abstract readonly cluster: Cluster;
  protected readonly random: RandomSource;
  readonly #messagesMax: number;

  /** The network drops its older half when it holds more than `messagesMax` messages. */
  constructor(seed: number, messagesMax: number) {
    this.random = seeded(seed);
    this.#messagesMax = messagesMax;
  }

  protected pick<Item>(items: readonly Item[]): Item {
    const item = items[this.random.integer(0, items.length)];
    if (item === undefined) throw new Error('cannot pick from an empty list');
    return item;
  }

  /** Chooses a kind of step, with a probability that is proportional to its weight. */
  protected choose<Kind extends string>(weights: Readonly<Record<Kind, number>>): Kind {
    const kinds = Object.keys(weights) as Kind[];
    const total = kinds.reduce((sum, kind) => sum + weights[kind], 0);
    let at = this.random.integer(0, total);
    for (const kind of kinds) {
      at -= weights[kind];
      if (at < 0) return kind;
    }
    throw new Error('no step has a weight');
  }

  /** Calls `act` with a random in-flight message, usually one of the three oldest. */
  protected withMessage(act: (envelope: Envelope) => unknown): void {
    const { network } = this.cluster;
    if (network.length === 0) return;
    const limit = this.random.integer(0, 4) === 0 ? network.length : Math.min(3, network.length);
    const envelope = network[this.random.integer(0, limit)];
    if (envelope !== undefined) act(envelope);
    if (network.length > this.#messagesMax) network.splice(0, this.#messagesMax / 2);
  }

  protected remove(envelope: Envelope): void {
    this.cluster.network.splice(this.cluster.network.indexOf(envelope), 1);
  }
}
