import { it } from 'vitest';
import { churn, expectFlat } from './churn.ts';

it('a host uses no more resources after 200 groups and their clients have come and gone than after 50', async () => {
  expectFlat(await churn(200));
});
