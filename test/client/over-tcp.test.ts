import { expect, it } from 'vitest';
import { ServedCluster } from './served-cluster.ts';

const cluster = ServedCluster.perTest();

it('a client makes many concurrent proposals and reads over TCP', async () => {
  await cluster.openAlone('a');
  const client = cluster.connect();
  const results = await Promise.all(Array.from({ length: 300 }, () => client.propose(1)));
  expect(results).toEqual(Array.from({ length: 300 }, (_, i) => i + 1));
  expect(await Promise.all([client.read('total'), client.read('total')])).toEqual([300, 300]);
});

it('a node opened without serveClients refuses clients, and the error names the option', async () => {
  await cluster.openAlone('a', {}, { serveClients: false });
  await expect(cluster.connect().read('total')).rejects.toMatchObject({
    reason: 'not-served',
    message: expect.stringContaining('open its node with `serveClients: true`'),
  });
});
