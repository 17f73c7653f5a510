import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { beforeAll, expect, it } from 'vitest';
import { EXPANSION_MAX } from '../../../src/common/codec/decoded-size.ts';
import { extreme, ordinary } from './shapes.mjs';

/** The error of a measurement of 12 MiB. */
const NOISE = 0.02;
let sizes: Record<string, { encoded: number; estimate: number; real: number }>;

beforeAll(async () => {
  const program = fileURLToPath(new URL('measure-shapes.mjs', import.meta.url));
  sizes = JSON.parse((await promisify(execFile)(process.execPath, ['--expose-gc', program])).stdout);
}, 300_000);

it.each(Object.keys(ordinary))('the estimate for %s is within a quarter above the real heap', (name) => {
  const { estimate, real } = sizes[name];
  expect(estimate / real).toBeGreaterThan(1 - NOISE);
  expect(estimate / real).toBeLessThan(1.25);
});

it.each(Object.keys(extreme))('neither the estimate nor EXPANSION_MAX is too low for %s', (name) => {
  const { encoded, estimate, real } = sizes[name];
  expect(estimate / real).toBeGreaterThan(1 - NOISE);
  expect(estimate / real).toBeLessThan(4);
  expect(real / encoded).toBeLessThan(EXPANSION_MAX);
});
