import type { SimulatedRandom } from '../../lab/worlds/world/simulated/engine/random.ts';
import { linksBetween } from '../support/cluster.ts';
import { type Options, SimulatedHosts } from '../support/simulated-hosts.ts';
import { HostedGroups } from './hosted-groups.ts';

const raft: readonly Partial<Options>[] = [
  {},
  { raft: { clockDriftMaxRatio: 0.1 } },
  { raft: { heartbeatIntervalMs: 50, clockDriftMaxRatio: 0.1 } },
  { raft: { heartbeatIntervalMs: 300, electionTimeoutMinMs: 1500, electionTimeoutMaxMs: 3000 } },
  { raft: { preVote: false } },
];

/**
 * Injects one random fault.
 *
 * @returns A function that ends the fault.
 */
function injectFault(groups: HostedGroups, random: SimulatedRandom): () => void {
  const { world, ids } = groups;
  const id = ids[random.integer(0, ids.length)] ?? '';
  const other = ids[random.integer(0, ids.length)] ?? '';
  const group = [...groups.ledgers.keys()][random.integer(0, groups.ledgers.size)] ?? '';
  const machine = world.machine(id);
  const links = linksBetween([id], ids);
  switch (random.integer(0, 8)) {
    case 0:
      return groups.kill(id, { power: random.chance(500) });
    case 1:
      return machine.pause();
    case 2: {
      const [resume, wake] = [machine.pause(), machine.clock.suspend()];
      return () => {
        wake();
        resume();
      };
    }
    case 3:
      return world.network.cut(links);
    case 4:
      return world.network.cut([{ from: id, to: other }]);
    case 5:
      groups.close(id, group);
      return () => groups.open(id, group);
    case 6:
      return world.network.override(links, {
        lossPerMille: 300,
        duplicatePerMille: 300,
        latency: { fromUs: 200, toUs: 150_000 },
      });
    default:
      return machine.device.failNext('sync', 1);
  }
}

/**
 * Runs groups on several hosts under random faults and requests, then ends all faults and waits until every
 * group is healthy.
 */
export async function runWithRandomFaults(seed: number, steps: number): Promise<HostedGroups> {
  const world = new SimulatedHosts(seed);
  const random = world.simulation.random.stream('what happens');
  const ids = ['n1', 'n2', 'n3', 'n4', 'n5'].slice(0, random.chance(700) ? 3 : 5);
  const options = new Map(
    ['a', 'b', 'c']
      .slice(0, random.integer(1, 4))
      .map((group) => [group, raft[random.integer(0, raft.length)] ?? {}]),
  );
  const groups = new HostedGroups(world, ids, options);
  const areHealthy = (): boolean => [...options.keys()].every((group) => groups.isHealthy(group));
  await world.until(areHealthy);
  const pending = new Set<() => void>();
  for (let step = 0; step < steps; step += 1) {
    if (random.chance(600)) await world.advance(random.integer(0, 6000));
    if (random.chance(700) && pending.size < 2) pending.add(injectFault(groups, random));
    for (let requests = random.integer(0, 4); requests > 0; requests -= 1) {
      groups.sendRandomRequest(random);
      await world.advance(random.integer(0, 300));
    }
    if (random.chance(600)) await world.advance(random.integer(0, 4000));
    for (const end of pending) {
      if (random.chance(400)) continue;
      pending.delete(end);
      end();
    }
  }
  for (const end of pending) end();
  await world.until(areHealthy);
  return groups;
}
