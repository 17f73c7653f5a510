import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach } from 'vitest';
import type { KvCluster } from './kv-cluster.ts';

/**
 * Returns a function that starts one cluster per test. After each test, the cluster is stopped and its
 * directory is removed. If the test failed, the cluster's output is printed.
 */
export function clusterPerTest(): (start: (directory: string) => Promise<KvCluster>) => Promise<KvCluster> {
  let cluster: KvCluster | null = null;
  let directory: string | null = null;

  afterEach(async (context) => {
    await cluster?.stop();
    if (context.task.result?.state === 'fail') console.error(cluster?.output.join(''));
    if (directory !== null) await rm(directory, { recursive: true, force: true });
    cluster = null;
    directory = null;
  });

  return async (start) => {
    directory = await mkdtemp(join(tmpdir(), 'kontiki-kv-'));
    cluster = await start(directory);
    return cluster;
  };
}
