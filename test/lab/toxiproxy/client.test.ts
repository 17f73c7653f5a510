import { Toxiproxy as Client } from 'toxiproxy-node-client';
import { expect, it } from 'vitest';
import { echo, startToxiproxy, TestClient, upstream } from './fixtures.ts';

it('the toxiproxy-node-client package can manage proxies and injected faults (toxics) through the API', async () => {
  const { toxiproxy } = await startToxiproxy();
  const { address } = await upstream(echo);
  const client = new Client(toxiproxy.url);
  expect(await client.getVersion()).toContain('2.13.0');
  const proxy = await client.createProxy({ name: 'echo', listen: '127.0.0.1:0', upstream: address });
  const tcpClient = new TestClient(proxy.listen);
  await tcpClient.exchange('a');
  const toxic = await proxy.addToxic({
    name: 'slow',
    type: 'latency',
    stream: 'upstream',
    toxicity: 1,
    attributes: { latency: 50, jitter: 0 },
  });
  const sentAt = await tcpClient.exchange('b');
  expect((tcpClient.chunks[1]?.atMs ?? 0) - sentAt).toBeGreaterThanOrEqual(49);
  const { name, type, stream } = toxic;
  await toxic.update({ name, type, stream, attributes: { latency: 1, jitter: 0 }, toxicity: 1 });
  expect(Object.keys(await client.getAll())).toEqual(['echo']);
  await toxic.remove();
  await proxy.update({ enabled: false, listen: proxy.listen, upstream: address });
  expect((await tcpClient.ended).how).toBe('end');
  await client.reset();
  expect((await client.get('echo')).enabled).toBe(true);
  await expect(
    client.createProxy({ name: 'echo', listen: '127.0.0.1:0', upstream: address }),
  ).rejects.toThrow(/409/);
  await (await client.get('echo')).remove();
  expect(await client.getAll()).toEqual({});
});
