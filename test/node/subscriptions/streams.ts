import {
  hooks,
  type StateMachine,
  type StateMachineHooks,
  type Subscription,
  type TimedMeta,
} from '../../../src/index.ts';
import { VirtualCluster } from '../../support/virtual-cluster.ts';
import type { Node, Options } from '../nodes.ts';

export interface Numbered {
  readonly value: number;
  readonly padding?: Uint8Array;
}

/** Emits each command on the stream `numbers`, with the keys `k<last digit>` and `last/<last digit>`. */
export class Emitter implements StateMachine<number, number, string, number> {
  readonly [hooks]: StateMachineHooks;
  readonly #padding: Uint8Array;

  constructor(historyEvents = 10_000, paddingBytes = 0) {
    this[hooks] = { events: { numbers: { historyEvents } } };
    this.#padding = Buffer.alloc(paddingBytes);
  }

  apply(value: number, meta: TimedMeta): number {
    const keys = [`k${value % 10}`, `last/${value % 10}`];
    return meta.emit('numbers', { value, padding: this.#padding }, { keys });
  }

  query(): number {
    return 0;
  }

  *snapshot(): Iterable<Uint8Array> {
    yield Uint8Array.of(0);
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    for await (const _chunk of chunks);
  }
}

/** Consumes a subscription in the background. */
export class Reader {
  readonly values: number[] = [];
  error: unknown = null;
  isDone = false;

  constructor(subscription: Subscription<Numbered>) {
    this.#consume(subscription)
      .catch((error: unknown) => {
        this.error = error;
      })
      .finally(() => {
        this.isDone = true;
      });
  }

  async #consume(subscription: Subscription<Numbered>): Promise<void> {
    for await (const { event } of subscription) this.values.push(event.value);
  }
}

/** Returns the integers from `first` to `last`, inclusive. */
export const numbers = (first: number, last: number): number[] =>
  Array.from({ length: last - first + 1 }, (_, at) => first + at);

export const proposeAll = (target: Pick<Node, 'propose'>, values: readonly number[]): Promise<number[]> =>
  Promise.all(values.map((value) => target.propose(value)));

export interface Streams {
  readonly cluster: VirtualCluster;
  readonly leader: Node;
  readonly follower: Node;
  sleep(ms: number): Promise<void>;
}

/** Runs a script on three replicas in virtual time. */
export async function withStreams(
  options: () => Partial<Options>,
  script: (streams: Streams) => Promise<void>,
): Promise<void> {
  await VirtualCluster.play(async (cluster) => {
    const { leader, followers } = await cluster.bootstrap(['a', 'b', 'c'], () => ({
      serveClients: true,
      stateMachine: new Emitter(),
      ...options(),
    }));
    await script({ cluster, leader, follower: followers[0], sleep: (ms) => cluster.sleep(ms) });
    await cluster.close();
  });
}
