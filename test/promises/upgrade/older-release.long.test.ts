import { expect, it } from 'vitest';
import { PREVIOUS_RELEASE } from '../../../src/platform/release.ts';
import { type ReleaseName, releaseNames } from '../../../tools/releases.ts';
import { current, loadRelease } from '../libraries.ts';
import { WorkloadCluster } from './workload-cluster.ts';

const older = releaseNames.at(-2) as ReleaseName;

it.for([
  ['nodes', ['coordination']],
  ['hosts', ['coordination', 'level']],
] as const)(
  'one of three %s skips a release, and refuses the others until they are upgraded too',
  async ([, groups], context) => {
    const release = await loadRelease(older, context);
    const cluster = await WorkloadCluster.create({ groups, tls: false });
    await Promise.all(cluster.ids.map((id) => cluster.start(id, release, 1)));
    await Promise.all(groups.map((group) => cluster.node('n1', group).ready()));
    await cluster.stop('n1');
    await cluster.start('n1', current, 1);
    const refusal = new RegExp(`n[23] runs Kontiki ${older}.* to ${PREVIOUS_RELEASE} first`);
    for (const group of groups)
      await expect
        .poll(() => cluster.node('n1', group).status().notReady, { timeout: 30_000 })
        .toMatch(refusal);
    for (const id of ['n2', 'n3']) {
      await cluster.stop(id);
      await cluster.start(id, current, 1);
    }
    await Promise.all(groups.map((group) => cluster.node('n1', group).ready()));
    expect(cluster.problems).toEqual([]);
  },
);
