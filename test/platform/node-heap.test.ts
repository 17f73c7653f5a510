import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { totalmem } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { temporaryFolder } from '../support/folders.ts';

const HEAP = new URL('../../dist/src/platform/system/node-heap.js', import.meta.url);
const OPTION = 'max-old-space-size-percentage';
const memory = Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY);
const percentOf = (mib) => ((100 * (mib + 0.5) * 2 ** 20) / memory).toFixed(6);
const config = (mib) => ({ nodeOptions: { [OPTION]: percentOf(mib) } });
const major = Number.parseInt(process.versions.node, 10);

function limitMiB(text, flags, before = '') {
  const cwd = temporaryFolder();
  writeFileSync(join(cwd, 'node.config.json'), text);
  const program = `${before}; console.log(require(${JSON.stringify(fileURLToPath(HEAP))}).nodeHeap.limit() / 2 ** 20)`;
  const options = { cwd, env: { ...process.env, PWD: cwd, NODE_OPTIONS: '' } };
  return Number(execFileSync(process.execPath, [...flags, '--eval', program], options));
}

describe("the heap's limit follows a percentage in the configuration file of Node.js", () => {
  const text = JSON.stringify(config(120));
  const versions = [major - 2, major].map((nodeVersion, at) => ({
    nodeVersion,
    config: config(240 - 120 * at),
  }));

  it.each([
    ['that is named', text, '--config-file=node.config.json'],
    ['that has the default name', text, '--experimental-default-config-file'],
    ['that has a byte order mark', `\uFEFF${text}`, '--experimental-config-file=node.config.json'],
    ['that has a section for each version', JSON.stringify({ configs: versions }), '--config-file'],
  ])('%s', (_what, content, flag) => {
    expect(limitMiB(content, [flag])).toBe(120);
  });

  it('after the program has changed its folder', () => {
    expect(limitMiB(text, ['--config-file'], "process.chdir('..')")).toBe(120);
  });

  it('unless the command line overrides it', () => {
    expect(limitMiB(text, ['--config-file', `--${OPTION}=${percentOf(200)}`])).toBe(200);
  });
});
