import { expect, it } from 'vitest';
import { memoryStorage } from '../../../src/storage/index.ts';
import { type Node, SimulatedHosts } from '../../support/simulated-hosts.ts';

const IDS = ['n1', 'n2', 'n3'];
/** One call in every group takes a host longer than the shortest election timeout. */
const [GROUPS, COST_MS] = [30, 20];

/** Opens groups on three hosts. Each of their commands and queries blocks its host for `COST_MS`. */
async function busyHosts() {
  const world = new SimulatedHosts();
  const members = IDS.map((id) => ({ id, address: id }));
  const openGroups = async (id: string): Promise<Node[]> => {
    const machine = world.machine(id);
    const host = await machine.open({ storage: memoryStorage() });
    let total = 0;
    const work = (): number => {
      machine.block(COST_MS);
      return ++total;
    };
    const options = () => ({ stateMachine: { apply: work, query: work }, bootstrap: { members } });
    return Promise.all(Array.from({ length: GROUPS }, (_, at) => host.open(`g${at}`, options())));
  };
  const nodes = (await world.settle(Promise.all(IDS.map(openGroups)))).flat();
  await world.settle(Promise.all(nodes.map((node) => node.ready())));
  const leaders = (among = nodes) => among.filter((node) => node.status().role === 'leader');
  const changes: string[] = [];
  for (const node of nodes) node.on('role-changed', ({ reason }) => changes.push(`${node.group}: ${reason}`));
  return { world, nodes, leaders, changes };
}

const patiently = { timeoutMs: 60_000 };

async function repeat(times: number, call: () => Promise<unknown>): Promise<void> {
  for (let count = 0; count < times; count += 1) await call();
}

it.each([
  ['commands', 0],
  ['commands that wake quiescent groups', 3000],
])('the leaders stay while %s keep their hosts busy', async (_, idleMs) => {
  const { world, leaders, changes } = await busyHosts();
  await world.advance(idleMs);
  const began = world.nowMs;
  await world.settle(Promise.all(leaders().map((node) => repeat(3, () => node.propose(1, patiently)))));
  expect(world.nowMs - began).toBeGreaterThan(2 * GROUPS * COST_MS);
  expect(changes).toEqual([]);
});

it('the leaders stay while queries keep their hosts busy', async () => {
  const { world, nodes, changes } = await busyHosts();
  await world.settle(Promise.all(nodes.map((node) => repeat(3, () => node.read('total', patiently)))));
  expect(changes).toEqual([]);
});

it('busy hosts replace the leaders of a host that has failed, and those step down', async () => {
  const { world, nodes, leaders } = await busyHosts();
  const [failed] = leaders();
  const survivors = nodes.filter(({ id }) => id !== failed.id);
  const local = { ...patiently, consistency: 'local' } as const;
  let isLoaded = true;
  const load = survivors.map(async (node) => {
    while (isLoaded) await node.read('total', local);
  });
  await world.advance(1000);
  const resume = world.machine(failed.id).pause();
  await world.advance(3000);
  expect(leaders(survivors)).toHaveLength(GROUPS);
  resume();
  await world.advance(500);
  expect(leaders()).toHaveLength(GROUPS);
  isLoaded = false;
  await world.settle(Promise.all(load));
});
