import { expect, it } from 'vitest';
import { encodeStatement } from '../../../src/sqlite/database/protocol/statements.ts';

it('a parameter that is named by a number takes little memory, whether an object or an array fills it', () => {
  const before = process.memoryUsage().heapUsed;
  const statements = Array.from({ length: 20_000 }, () =>
    [{ $1000: 1 }, [1]].map((args) => encodeStatement('SELECT $1000', args)),
  );
  // Each would take 12 kB with room for the lower keys.
  expect(process.memoryUsage().heapUsed - before).toBeLessThan(120e6);
  expect(statements[0]).toEqual(Array(2).fill(['SELECT $1000', { 1000: 1 }]));
});
