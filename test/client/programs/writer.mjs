// Runs a client process. Arguments: DIRECTORY MEMBERS WRITERS. It writes until it receives `stop`, then
// reports the results. On `gap`, it reports the longest time between two acknowledgements since the previous
// `gap`.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from 'kontiki/client';

const [directory, members, writers] = process.argv.slice(2);
const read = (name) => readFileSync(join(directory, 'certificates', name));
const client = connect({
  members: JSON.parse(members),
  tls: () => ({ key: read('client.key'), cert: read('client.pem'), ca: read('ca.pem') }),
});

const report = { acknowledged: {}, failures: [] };
let isStopped = false;
let lastAt = null;
let longestGapMs = 0;

async function write(writer) {
  for (let number = 1; !isStopped; number += 1) {
    try {
      await client.propose({ writer, number });
    } catch (error) {
      report.failures.push(`${writer} ${number}: ${error.message}`);
      return;
    }
    report.acknowledged[writer] = number;
    const now = performance.now();
    if (lastAt === null) process.send('writing');
    else longestGapMs = Math.max(longestGapMs, now - lastAt);
    lastAt = now;
    // Pause between writes, like an application that also does other work.
    await sleep(5);
  }
}

const writing = Array.from({ length: Number(writers) }, (_, writer) => write(`w${writer}`));
process.on('message', async (request) => {
  if (request === 'gap') {
    process.send(longestGapMs);
    longestGapMs = 0;
    return;
  }
  isStopped = true;
  await Promise.all(writing);
  process.send({ ...report, applied: await client.read() });
  await client.close();
  process.disconnect();
});
