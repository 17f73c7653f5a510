// Measures the library's own overhead: three nodes on one thread, with no disk, no socket and a state machine that only counts.
import { decodeItems, encodeItems, RaftNode } from 'kontiki';
import { memoryStorage } from 'kontiki/storage';
import { memoryNetwork } from 'kontiki/transport';
import { runCallers, WARM_SECONDS } from './support/load.ts';
import { median } from './support/percentile.ts';
import { beginStep } from './support/progress.ts';
import { row } from './support/table.ts';

const CALLERS = [1, 256];
const TURN_SECONDS = 1;

/** The counter takes snapshots, because the log in memory would otherwise grow throughout the run. */
class Counter {
  #count = 0;

  apply(amount: number): number {
    this.#count += amount;
    return this.#count;
  }

  query(): number {
    return this.#count;
  }

  snapshot(): ReturnType<typeof encodeItems> {
    return encodeItems([this.#count]);
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    [this.#count = 0] = await decodeItems<number>(chunks);
  }
}

type CounterNode = RaftNode<number, number, void, number>;

/** Runs the `in-memory` benchmark. */
export async function benchInMemory(rounds: number, { short }: { readonly short?: boolean }): Promise<void> {
  console.log('\nWrites/s of three nodes on one thread, with their logs and their network in memory');
  await using stack = new AsyncDisposableStack();
  const leader = await openCluster(stack);
  beginStep('warming up');
  await measure(leader, short ? 1 : Math.floor(WARM_SECONDS / (CALLERS.length * TURN_SECONDS)));
  beginStep('measuring');
  const rates = await measure(leader, short ? 1 : rounds);
  row('callers', 'median', 'lowest', 'highest');
  for (const [callers, ofRounds] of rates) {
    const figures = [median(ofRounds), Math.min(...ofRounds), Math.max(...ofRounds)];
    row(`${callers}`, ...figures.map((rate) => Math.round(rate).toLocaleString('en')));
  }
}

/** Opens three nodes, and returns their leader. */
async function openCluster(stack: AsyncDisposableStack): Promise<CounterNode> {
  const network = memoryNetwork();
  const members = ['n0', 'n1', 'n2'].map((id) => ({ id, address: id }));
  const nodes: CounterNode[] = [];
  for (const { id, address } of members) {
    const node: CounterNode = await RaftNode.open({
      id,
      bootstrap: { members },
      storage: memoryStorage(),
      transport: network.transport(address),
      stateMachine: new Counter(),
    });
    nodes.push(stack.use(node));
  }
  const leader = await Promise.race(nodes.map((node) => node.waitForLeader()));
  return nodes.find(({ id }) => id === leader.id) as CounterNode;
}

/** Returns the writes/s of each round, by the number of callers. The loads take turns. */
async function measure(leader: CounterNode, rounds: number): Promise<Map<number, number[]>> {
  const rates = new Map<number, number[]>();
  for (let round = 0; round < rounds; round += 1)
    for (const callers of CALLERS) {
      const { latenciesMs, elapsedMs } = await runCallers(() => leader.propose(1), callers, TURN_SECONDS);
      rates.getOrInsert(callers, []).push((1000 * latenciesMs.length) / elapsedMs);
    }
  return rates;
}
