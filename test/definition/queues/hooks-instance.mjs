// A member with a worker, as in an application's process. It appends the number of each task that it begins to a file.
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { start } from 'kontiki/service';
import { machine } from './hooks.mjs';

process.on('disconnect', () => process.exit());
const { begun, ...options } = JSON.parse(process.argv[2]);
const cluster = await start({ ...options, module: join(import.meta.dirname, 'hooks.mjs') });
const closing = new AbortController();
process.once('SIGTERM', () => closing.abort());
process.send('ready');

async function deliver({ payload, signal }) {
  appendFileSync(begun, `${payload}\n`);
  await sleep(payload % 211 === 0 ? 900 : 20, undefined, { signal });
}

await machine
  .bind(cluster.machine())
  .hooks.work(deliver, { concurrency: 24, ttlMs: 5000, signal: closing.signal });
await cluster.close();
process.disconnect();
