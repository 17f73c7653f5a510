import crypto, { randomBytes, randomFillSync, randomInt, randomUUID } from 'node:crypto';
import { expect, it } from 'vitest';
import { simulate } from '../../../lab/index.ts';
import { counter } from './machines.ts';

const sources = {
  randomBytes: () => randomBytes(8),
  randomInt: () => randomInt(2 ** 40),
  randomUUID: () => randomUUID(),
  randomFillSync: () => randomFillSync(Buffer.alloc(8)),
  'the default import': () => crypto.randomBytes(8),
  getRandomValues: () => globalThis.crypto.getRandomValues(new Uint32Array(2)),
};

async function valuesOf(seed: number, draw: () => unknown): Promise<unknown[]> {
  const values: unknown[] = [];
  await simulate({ ...counter, seed }, async (cluster) => {
    values.push(draw());
    await cluster.sleep(5);
    values.push(draw());
  });
  return values;
}

it("a script's seed repeats the values of node:crypto, and another seed gives others", async () => {
  const drawAll = () => Object.fromEntries(Object.entries(sources).map(([name, draw]) => [name, draw()]));
  const [first, again, other] = [
    await valuesOf(1, drawAll),
    await valuesOf(1, drawAll),
    await valuesOf(2, drawAll),
  ];
  expect(again).toEqual(first);
  for (const name of Object.keys(sources)) {
    expect(first[1][name], name).not.toEqual(first[0][name]);
    expect(other[0][name], name).not.toEqual(first[0][name]);
  }
});

it('the clocks of `process` follow the simulation in a script', async () => {
  const inMs = () => [
    process.uptime() * 1e3,
    Number(process.hrtime.bigint()) / 1e6,
    process.hrtime()[1] / 1e6,
  ];
  expect(await valuesOf(1, () => inMs().map(Math.round))).toEqual([
    [0, 0, 0],
    [5, 5, 5],
  ]);
});

it('drawing from node:crypto does not change the values of Math.random', async () => {
  const mixed = () => randomBytes(8) && Math.random();
  expect(await valuesOf(1, mixed)).toEqual(await valuesOf(1, () => Math.random()));
});
