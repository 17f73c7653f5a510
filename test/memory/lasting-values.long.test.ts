import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { casesOf } from './cases.mjs';

const [dist, program] = ['../../dist', 'measure.mjs'].map((path) =>
  fileURLToPath(new URL(path, import.meta.url)),
);
/** The error of a measurement. A value that keeps its neighbours alive costs at least 4,000 bytes more. */
const NOISE_BYTES = 1000;

it.each(Object.keys(await casesOf(dist)))(
  'a lasting value among short-lived ones costs at most twice what it costs alone: %s',
  async (name) => {
    const flags = ['--expose-gc', '--no-opt', '--no-flush-bytecode'];
    const { stdout } = await promisify(execFile)(process.execPath, [...flags, program, dist, name]);
    const { aloneBytes, amongBytes } = JSON.parse(stdout);
    expect(amongBytes).toBeLessThan(2 * Math.max(0, aloneBytes) + NOISE_BYTES);
  },
);
