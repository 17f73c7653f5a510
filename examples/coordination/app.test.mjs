import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { RaftNode } from 'kontiki';
import { connect } from 'kontiki/client';
import { Coordinator, coordination } from 'kontiki/coordination';
import { memoryStorage } from 'kontiki/storage';
import { memoryNetwork } from 'kontiki/transport';
import { startApp } from './app.mjs';

// Runs three instances in this process, with the network and the storage in memory.
test('all instances follow the configuration, and the job moves on', { timeout: 120_000 }, async (t) => {
  const network = memoryNetwork();
  const members = ['n1', 'n2', 'n3'].map((id) => ({ id, address: id }));
  const open = ({ id }) => {
    const options = {
      id,
      bootstrap: { members },
      storage: memoryStorage(),
      transport: network.transport(id),
    };
    return RaftNode.open({ ...options, ...coordination(), serveClients: true });
  };
  const nodes = await Promise.all(members.map(open));
  const apps = new Map(nodes.map((node) => [node.id, startApp(node, { log: () => {}, intervalMs: 50 })]));
  // The test uses a client, which repeats its calls if the leader changes.
  const client = connect({ members, requestTimeoutMs: 60_000, platform: { dial: network.dial } });
  const { kv } = new Coordinator(client);
  t.after(async () => {
    await client.close();
    await Promise.all([...apps.values()].map((app) => app.stop()));
    await Promise.all(nodes.map((node) => node.close()));
  });
  const until = async (isTrue) => {
    while (!(await isTrue())) await sleep(20, undefined, { signal: t.signal });
  };
  const report = async () => (await kv.get('report'))?.value;

  await kv.put('config/greeting', 'Ahoy');
  await until(() => [...apps.values()].every(({ config }) => config?.greeting === 'Ahoy'));
  await until(async () => (await report())?.greeting === 'Ahoy');

  const { by: stopped } = await report();
  await apps.get(stopped).stop();
  await kv.delete('config/greeting');
  await until(async () => (await report()).greeting === 'Hello');

  const { value, version } = await kv.get('report');
  assert.notEqual(value.by, stopped);
  // `version` counts the writes. Two instances that ran the job at once would have written the same run number.
  assert.equal(value.run, version);
});
