import { expect, it } from 'vitest';
import { current, type Library, loadPrevious } from '../libraries.ts';
import { deploy, lead, play } from './virtual-members.ts';

/** A sum whose engine multiplies each amount by its version. */
function sumOn({ hooks }: Library, version: number) {
  let total = 0;
  const apply = (amount: number) => {
    total += version * amount;
  };
  const own = { digest: () => String(total), environment: () => `engine ${version}` };
  return { create: () => ({ apply, query: () => total, [hooks]: own }) } as never;
}

it.for(['a', 'b'])(
  'a divergence by environment is found beside members of the previous release, while %s leads',
  async (leader, context) => {
    const release = await loadPrevious(context);
    await play([release, current], async (cluster) => {
      await deploy(cluster, 'a', current, sumOn(current, 1));
      await deploy(cluster, 'b', release, sumOn(release, 1));
      const other = await deploy(cluster, 'c', release, sumOn(release, 2));
      await lead(cluster, leader);
      await cluster.sleep(20_000);
      await cluster.leader.propose(1);
      await cluster.sleep(15_000);
      expect(other.status().consistency).toMatchObject({ verdict: 'diverged', isolated: true });
    });
  },
);
