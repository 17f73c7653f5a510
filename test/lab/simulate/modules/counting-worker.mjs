import { setTimeout as sleep } from 'node:timers/promises';

let rounds = 0;

export async function app(_cluster, { world }) {
  for (; ; await sleep(400)) world.rounds.push(++rounds);
}
