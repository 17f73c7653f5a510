// One instance hands out ticket numbers from a variable of another module, which a restart resets.
import { setTimeout as sleep } from 'node:timers/promises';
import { nextNumber } from './counter.mjs';

export async function app(cluster, { world, outside, signal }, next = nextNumber) {
  while (cluster.id === 'n1' && !signal.aborted) {
    await sleep(1000);
    const number = await next();
    await outside('print', () => world.push(number));
  }
}
