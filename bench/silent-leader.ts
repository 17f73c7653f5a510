// Measures how long a client's writes stop when the leader freezes, beside etcd with the same timeouts.
import { join } from 'node:path';
import { defaultRaftOptions } from '../src/raft/options.ts';
import { hasEtcd } from './etcd.ts';
import { type Cluster, etcdCluster, kontikiCluster, measureOutages } from './peers/outages.ts';
import { percentile } from './support/percentile.ts';
import { beginStep } from './support/progress.ts';
import { inScratchDirectory } from './support/scratch-directory.ts';
import { row } from './support/table.ts';

export async function benchSilentLeader(scratch: string, freezes: number): Promise<void> {
  console.log(`\nFrom SIGSTOP of the leader until a client's next write, over ${freezes} freezes`);
  if (process.platform === 'win32') {
    console.log('  Skipped: Windows has no SIGSTOP');
    return;
  }
  const measure = async (name: string, cluster: Cluster): Promise<void> => {
    beginStep(`freezing the leader of ${name}`);
    const times = Float64Array.from((await measureOutages(cluster, freezes, true)).failoversMs);
    row(name, ...[0, 0.5, 0.9, 1].map((fraction) => `${percentile(times, fraction).toFixed(0)} ms`));
  };
  await inScratchDirectory({ scratch, name: 'silent-leader', bytesFree: 1e9 }, async (directory) => {
    row('', 'shortest', 'median', 'p90', 'longest');
    await measure('Kontiki', await kontikiCluster(join(directory, 'kontiki')));
    const settings = { electionTimeoutMs: defaultRaftOptions.electionTimeoutMinMs };
    if (await hasEtcd()) await measure('etcd', await etcdCluster(join(directory, 'etcd'), settings));
  });
}
