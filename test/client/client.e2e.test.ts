import { it } from 'vitest';
import { expectExactlyOnce, ProcessCluster } from './process-cluster.ts';

// The steady-client test of `npm run campaign` covers the full sequence, and also checks the longest gap
// between writes.
it('a client process keeps writing while the leader is killed and restarts at a new address with a new certificate', async () => {
  const cluster = await ProcessCluster.start(4);
  try {
    const leader = await cluster.leader();
    await cluster.stop(leader, 'SIGKILL');
    cluster.renewCertificates();
    await cluster.move(leader);
    await cluster.open(leader);
    expectExactlyOnce(await cluster.outcome());
  } finally {
    await cluster.close();
  }
});
