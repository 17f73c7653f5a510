// Runs three replicas and two workers in one process. Usage: node dist/examples/queue/main.js
import { setTimeout as sleep } from 'node:timers/promises';
import { RaftNode } from 'kontiki';
import { connect } from 'kontiki/client';
import { memoryStorage } from 'kontiki/storage';
import { memoryNetwork } from 'kontiki/transport';
import { JobQueue } from './job-queue.ts';
import type { Answer, Command, Job, Query, Result } from './protocol.ts';
import { type Handler, work } from './worker.ts';

const network = memoryNetwork();
const members = ['a', 'b', 'c'].map((id) => ({ id, address: id }));
const nodes = await Promise.all(
  members.map(({ id }) => {
    const options = {
      id,
      bootstrap: { members },
      storage: memoryStorage(),
      transport: network.transport(id),
    };
    return RaftNode.open({ ...options, stateMachine: new JobQueue(), serveClients: true });
  }),
);
const client = connect<Command, Result, Query, Answer>({ members, platform: { dial: network.dial } });

await client.propose({ type: 'configure', settings: { attemptsMax: 3, backoffMs: 100 } });
await client.propose({ type: 'add', payload: 'ada@example.org', key: 'welcome/ada' });
await client.propose({ type: 'add', payload: 'ada@example.org', key: 'welcome/ada' }); // A duplicate.
await client.propose({ type: 'add', payload: 'bob@example.org', delayMs: 200 });
await client.propose({ type: 'add', payload: 'nowhere' });

const sendMail: Handler = async ({ payload, attempt, signal }) => {
  await sleep(10, undefined, { signal });
  if (!payload.includes('@')) throw new Error('not an address');
  console.log(`sent to ${payload} in attempt ${attempt}`);
};
const stopping = new AbortController();
const workers = [1, 2].map(() => work(client, sendMail, { signal: stopping.signal }));

for (;;) {
  const { delayed, ready, claimed } = (await client.read({ type: 'counts' })) as Record<Job['state'], number>;
  if (delayed + ready + claimed === 0) break;
  await sleep(50);
}
for (const { payload, attempts, error } of (await client.read({ type: 'dead' })) as Job[])
  console.log(`gave up on ${payload} after ${attempts} attempts: ${error}`);

stopping.abort();
await Promise.all(workers);
await client.close();
await Promise.all(nodes.map((node) => node.close()));
