// Keys and locks, beside etcd.
import { RaftNode } from 'kontiki';
import { CoordinationMachine, Coordinator } from 'kontiki/coordination';
import { type Etcd, startEtcd } from '../baselines.ts';
import { eachInterface, type Feature, loneNode } from '../interfaces.ts';
import { amount, type Case, compare, type Work } from '../measure.ts';
import { range } from '../orders.ts';

const KEYS = 10_000;
/** etcd allows 128 operations in a transaction. */
const BATCH = 100;
const VALUE = 'v'.repeat(100);

type Keys = Pick<Coordinator, 'kv' | 'locks'>;

interface Operation {
  readonly operation: string;
  readonly sizes: readonly number[];
  readonly unit: string;
  own(keys: Keys, size: number): Work;
  peer(etcd: Etcd, size: number): Work;
}

const COORDINATION: Feature<Keys> = {
  options: {},
  ofService: (service) => service,
  async openNode() {
    const node = await RaftNode.open({ ...loneNode(), stateMachine: new CoordinationMachine() });
    await node.waitForLeader();
    const coordinator = new Coordinator(node);
    return { api: coordinator, close: () => coordinator.close().then(() => node.close()) };
  },
};

const keyOf = (number: number): string => `user/${String(number).padStart(4, '0')}`;
/** Returns the prefix of the first `count` keys, for a power of ten. */
const prefixOf = (count: number): string => keyOf(0).slice(0, -Math.log10(count));
const put = ({ kv }: Keys, numbers: number[]): Promise<unknown> =>
  Promise.all(numbers.map((number) => kv.put(keyOf(number), VALUE)));
const putInEtcd = (etcd: Etcd, numbers: number[]): Promise<unknown> =>
  etcd.call(0, 'kv/txn', {
    success: numbers.map((number) => ({ requestPut: { key: btoa(keyOf(number)), value: btoa(VALUE) } })),
  });

const OPERATIONS: readonly Operation[] = [
  {
    operation: 'Put keys',
    sizes: [1, BATCH],
    unit: 'at a time',
    own: (keys, size) => ({ run: () => put(keys, range(size)) }),
    peer: (etcd, size) => ({ run: () => putInEtcd(etcd, range(size)) }),
  },
  {
    operation: 'List keys',
    sizes: [100, KEYS],
    unit: 'keys',
    own: ({ kv }, size) => ({ run: () => kv.list({ prefix: prefixOf(size) }) }),
    peer: (etcd, size) => ({
      run: () =>
        etcd.call(0, 'kv/range', { key: btoa(prefixOf(size)), range_end: btoa(`${prefixOf(size)}~`) }),
    }),
  },
  {
    operation: 'Take and release locks',
    sizes: [1, 100],
    unit: 'at a time',
    own: ({ locks }, size) => ({
      run: () => Promise.all(range(size).map((at) => locks.request(`lock${at}`, () => {}))),
    }),
    peer(etcd, size) {
      let lease: unknown;
      const lockOnce = async (at: number): Promise<unknown> => {
        const { key } = await etcd.call(0, 'lock/lock', { name: btoa(`lock${at}`), lease });
        return etcd.call(0, 'lock/unlock', { key });
      };
      return {
        async prepare() {
          lease = (await etcd.call(0, 'lease/grant', { TTL: 600 })).ID;
        },
        run: () => Promise.all(range(size).map(lockOnce)),
      };
    },
  },
];

export async function* timeCase(): Case {
  const batches = range(KEYS / BATCH).map((at) => range(BATCH, at * BATCH));
  const etcd = await startEtcd(1);
  if (etcd !== null) for (const batch of batches) await putInEtcd(etcd, batch);
  for await (const { via, api: keys } of eachInterface(COORDINATION)) {
    for (const batch of batches) await put(keys, batch);
    for (const { operation, sizes, unit, own, peer } of OPERATIONS)
      for (const size of sizes)
        yield* compare(
          { operation, via, input: amount(size, unit), baseline: 'etcd' },
          own(keys, size),
          etcd && peer(etcd, size),
        );
  }
}
