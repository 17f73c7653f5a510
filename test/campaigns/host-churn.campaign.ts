import { it } from 'vitest';
import { churn, expectFlat } from '../host/load/churn.ts';

const CYCLES = Number(process.env.KONTIKI_CYCLES ?? 10_000);

it(`a host uses no more resources after ${CYCLES} groups and their clients have come and gone`, async () => {
  const samples = await churn(CYCLES);
  console.table(samples);
  expectFlat(samples);
});
