import { expect, it } from 'vitest';
import { withCluster } from '../cluster.ts';
import { shop } from './shop.ts';

const definition = shop();

it("a timer's entry counts in the commit latency, like that of a command", () =>
  withCluster(definition, async (cluster) => {
    const samples = () => cluster.leader.metrics().raft_commit_latency_seconds.count;
    await definition.bind(cluster.leader).later(['bump', '', 100]);
    const before = samples();
    await cluster.sleep(1000);
    expect(samples()).toBe(before + 1);
  }));
