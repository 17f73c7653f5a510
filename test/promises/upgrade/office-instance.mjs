// A member of either build, or a worker. A worker sends itself the signal that it is told to, in the middle of its next task.
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { machine } from './office.mjs';

process.on('disconnect', () => process.exit());
const { start } = await import(pathToFileURL(`${process.env.UPGRADE_BUILD}/dist/src/service/index.js`));
const options = JSON.parse(process.argv[2]);
const cluster = await start({ ...options, module: join(import.meta.dirname, 'office.mjs') });
let fault = null;
process.on('message', async (order) => {
  if (order !== 'stop') fault = order;
  else await cluster.close().then(() => process.disconnect());
});
process.send('ready');

async function send(task) {
  if (fault !== null) process.kill(process.pid, fault);
  fault = null;
  await sleep(20, undefined, { signal: task.signal });
  await machine.bind(task).finish();
}

if (options.role === 'client')
  await machine.bind(cluster.machine()).mail.work(send, { concurrency: 16, ttlMs: 3000 });
