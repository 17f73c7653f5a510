import { afterEach } from 'vitest';
import { temporaryFolder } from '../support/folders.ts';
import type { KvCluster } from './kv-cluster.ts';

/**
 * Returns a function that starts one cluster per test. After each test, the cluster is stopped and its
 * directory is removed. If the test failed, the cluster's output is printed.
 */
export function clusterPerTest(): (start: (directory: string) => Promise<KvCluster>) => Promise<KvCluster> {
  let cluster: KvCluster | null = null;

  afterEach(async (context) => {
    await cluster?.stop();
    if (context.task.result?.state === 'fail') console.error(cluster?.output.join(''));
    cluster = null;
  });

  return async (start) => {
    cluster = await start(temporaryFolder());
    return cluster;
  };
}
