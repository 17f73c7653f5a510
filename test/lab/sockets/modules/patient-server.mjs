// Its top level awaits a timer, the disk and another worker.
import { appendFile, readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';

await sleep(2000);
await appendFile('/simulated-disk/starts', 'x');
const starts = await readFile('/simulated-disk/starts', 'utf8');
if (starts.length === 3) throw new RangeError('started too often');
const greeting = await (await fetch('http://w1.test')).text();
createServer((_request, response) => response.end(`${greeting} ${starts}`)).listen(80);
