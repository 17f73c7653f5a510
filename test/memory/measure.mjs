// Measures what a few lasting values cost among many short-lived ones, and what they cost alone. It prints a line of JSON for
// each case. Usage: node --expose-gc --no-opt --no-flush-bytecode measure.mjs DIST CASE...
import { setTimeout as sleep } from 'node:timers/promises';
import { getHeapSpaceStatistics } from 'node:v8';
import { casesOf } from './cases.mjs';

const ROUNDS = 400;
const [dist, ...names] = process.argv.slice(2);
const cases = await casesOf(dist);

async function usedBytes() {
  // With any argument, even `undefined`, `gc` collects only the young generation.
  for (const _ of [1, 2, 3]) await sleep(10).then(() => gc());
  const spaces = getHeapSpaceStatistics().filter(({ space_name }) => !/code|trusted/.test(space_name));
  return spaces.reduce((sum, space) => sum + space.space_used_size, process.memoryUsage().arrayBuffers);
}

/** Plays each round with or without its lasting value and its short-lived ones, and returns the memory that is left. */
async function footprint(open, rounds) {
  const { round, settle, close } = await open();
  // The first rounds displace what the previous run has left in caches.
  for (const one of rounds.slice(-3)) await round(one);
  const before = await usedBytes();
  for (const one of rounds) await round(one);
  await settle?.();
  const bytes = (await usedBytes()) - before;
  await close?.();
  return bytes;
}

for (const name of names.length > 0 ? names : Object.keys(cases)) {
  const open = cases[name];
  const rounds = (isLasting, shortCount) =>
    Array.from({ length: ROUNDS }, (_, at) => ({
      lasting: isLasting ? [textOf('lasting', at)] : [],
      short: () =>
        Array.from({ length: shortCount }, (_, one) => textOf('short', one).padEnd(200, `${at % 10}`)),
    }));
  const [among, alone, without] = [rounds(true, 24), rounds(true, 0), rounds(false, 24)];
  // The last rounds are the same in each run, so that all caches end alike. The first run only warms up.
  const [tail, sizes] = [without.slice(0, 20), []];
  for (const run of [among, without, [...alone, ...without], among])
    sizes.push(await footprint(open, [...run, ...tail]));
  const [aloneBytes, amongBytes] = sizes.slice(2).map((size) => Math.round((size - sizes[1]) / ROUNDS));
  console.log(JSON.stringify({ name, aloneBytes, amongBytes }));
}
process.exit();

function textOf(kind, at) {
  return Buffer.from(`${kind}/${at}/`.padEnd(40, '-')).toString();
}
