import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { beforeAll, expect, it } from 'vitest';
import { REQUEST_SHARE } from '../../../src/common/memory-factors.ts';

const [SEED, DRAWN_SHAPES] = [1, 20];
let sizes: { shapes; results };

beforeAll(async () => {
  const program = fileURLToPath(new URL('measure-rows.mjs', import.meta.url));
  const parameters = ['--expose-gc', program, SEED, DRAWN_SHAPES].map(String);
  sizes = JSON.parse((await promisify(execFile)(process.execPath, parameters)).stdout);
  expect(sizes.shapes.length).toBeGreaterThan(DRAWN_SHAPES);
}, 600_000);

/** The share of the heap that a value really takes when its weight reaches the limit. */
const shareAtLimit = ({ real, weight }) => (REQUEST_SHARE * real) / weight;

it('no list, answer or SQL result is refused while it takes under a tenth of the heap', () => {
  const isEarly = (size) => shareAtLimit(size) < 0.1;
  expect(sizes.shapes.filter(({ list, answer }) => isEarly(list) || isEarly(answer))).toEqual([]);
  expect(sizes.results.filter(isEarly)).toEqual([]);
});

it('a list at the limit takes at most 44% of the heap with its copy, and an answer or SQL result a third', () => {
  const heavy = sizes.shapes.filter(
    ({ list, withCopy, answer }) =>
      shareAtLimit({ ...list, real: withCopy }) > 0.44 || shareAtLimit(answer) > 1 / 3,
  );
  expect(heavy).toEqual([]);
  expect(sizes.results.filter((size) => shareAtLimit(size) > 1 / 3)).toEqual([]);
});
