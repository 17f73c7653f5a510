import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { WEIGHT_PER_BYTE_MAX } from '../../../src/common/codec/weight.ts';

const [SEED, DRAWN_SHAPES] = [1, 60];

it('no decoder or copy takes more memory than the weight of its value', { timeout: 600_000 }, async () => {
  const program = fileURLToPath(new URL('measure-shapes.mjs', import.meta.url));
  const { stdout } = await promisify(execFile)(
    process.execPath,
    ['--expose-gc', program, SEED, DRAWN_SHAPES].map(String),
  );
  const sizes = JSON.parse(stdout);
  expect(sizes.length).toBeGreaterThan(DRAWN_SHAPES);
  expect(sizes.filter(({ weight, real }) => Math.max(...Object.values<number>(real)) > weight)).toEqual([]);
  expect(sizes.filter(({ weight, encoded }) => weight > WEIGHT_PER_BYTE_MAX * encoded)).toEqual([]);
  // A measurement that saw nothing would pass the checks above.
  expect(sizes.filter(({ weight, real }) => real.decoded > weight / 20).length).toBeGreaterThan(
    0.9 * sizes.length,
  );
});
