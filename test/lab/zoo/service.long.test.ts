import { expect, it } from 'vitest';
import { firstServiceViolation } from './service-search.ts';

// `npm run campaign sql` runs more scenarios, and all mutants.
it('generated service scenarios pass', async () => {
  expect(await firstServiceViolation(1, 3)).toBeNull();
});

it.each([
  ['migration-is-known-by-position', 'migrations-once'],
  ['sql-write-ignores-the-lock', 'sql-serializable'],
  ['service-leaves-its-host-open', 'service-recovers'],
])('generated service scenarios detect %s', async (mutant, checker) => {
  expect(await firstServiceViolation(1, 30, mutant)).toContain(checker);
});
