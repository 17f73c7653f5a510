import { expect, it } from 'vitest';
import { Simulation } from '../../lab/worlds/world/simulated/engine/simulation.ts';
import { snapshotPolicy } from '../../src/index.ts';
import { Emitter, type Numbered, withStreams } from '../node/subscriptions/streams.ts';
import { VirtualClient } from './virtual-client.ts';

const ids = ['a', 'b', 'c'];
const options = () => ({
  stateMachine: new Emitter(1000, 20_000),
  snapshots: snapshotPolicy({ keepEntries: 0 }),
});
const filters = [undefined, { from: 'k2', to: 'k5' }, { from: 'k' }, { from: 'last/9' }];
const digitsOf = ['0123456789', '234', '0123456789', '9'];

it.each([1, 2, 3, 4])('fast and slow readers see exactly the log through random faults (seed %d)', (seed) =>
  withStreams(options, async ({ cluster, sleep }) => {
    const random = new Simulation({ seed }).random.stream('faults');
    const pick = <Value>(values: readonly Value[]): Value =>
      values[random.integer(0, values.length)] as Value;
    const [writer, watcher] = [new VirtualClient(cluster, ids), new VirtualClient(cluster, ids)];
    const readers = [watcher.client, ...cluster.nodes].flatMap((source) =>
      filters.map((keys, filter) => {
        const subscription = source.subscribe<Numbered>('numbers', { after: 0, ...(keys && { keys }) });
        const reader = { digits: digitsOf[filter] ?? '', seen: [] as number[], subscription };
        const pauseMs = pick([0, 150]);
        const consume = async (): Promise<void> => {
          for await (const { event } of subscription) {
            reader.seen.push(event.value);
            if (pauseMs > 0) await sleep(pauseMs);
          }
        };
        return { ...reader, ended: consume() };
      }),
    );

    const proposals: Promise<readonly [sequence: number, value: number]>[] = [];
    let heal = (): void => {};
    for (let step = 0; step < 20; step += 1) {
      for (let left = random.integer(0, 12); left > 0; left -= 1) {
        const value = proposals.length;
        proposals.push(
          writer.client.propose(value, { timeoutMs: 60_000 }).then((sequence) => [sequence, value]),
        );
      }
      await sleep(pick([1, 3, 5]));
      pick([
        () => watcher.reachOnly([pick(ids)]),
        () => watcher.reachOnly(ids),
        () => void pick(cluster.nodes).snapshot(),
        () => {
          heal();
          heal = cluster.partition([pick(cluster.nodes)]);
        },
      ])();
      await sleep(pick([2, 50, 1000]));
    }
    heal();
    const log = (await Promise.all(proposals)).sort(([a], [b]) => a - b).map(([, value]) => value);
    const expected = readers.map(({ digits }) => log.filter((value) => digits.includes(String(value % 10))));
    await cluster.until(() => readers.every(({ seen }, at) => seen.length >= (expected[at]?.length ?? 0)));
    expect(readers.map(({ seen }) => seen)).toEqual(expected);
    for (const { subscription } of readers) subscription.close();
    await Promise.all(readers.map(({ ended }) => ended));
    await sleep(100);
    expect(cluster.nodes.map((node) => node.metrics().raft_subscriptions)).toEqual([0, 0, 0]);
    await Promise.all([writer.client.close(), watcher.client.close()]);
  }),
);
