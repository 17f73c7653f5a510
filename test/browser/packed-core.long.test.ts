import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'rolldown';
import { expect } from 'vitest';
import { blocksOf } from '../support/doc-programs.ts';
import { temporaryFolder } from '../support/folders.ts';
import { packedPackage } from '../support/packed-package.ts';
import { itInBrowser } from './browser.ts';

const root = join(import.meta.dirname, '../..');

itInBrowser("the guide's three cores commit, from the packed package", async (open) => {
  const folder = packedPackage(temporaryFolder(), ['dist/bundle']);
  const [program] = blocksOf(readFileSync(join(root, 'docs/guide/raft-core.md'), 'utf8'));
  const input = join(folder, 'main.js');
  writeFileSync(
    input,
    `console.log = (text) => document.querySelector('output').append(text);\n${program?.code}`,
  );
  // Without tree shaking, every module that the entry point imports must work in the browser.
  const { output } = await build({ input, cwd: folder, platform: 'browser', treeshake: false, write: false });
  expect(output[0].imports).toEqual([]);
  writeFileSync(
    join(folder, 'index.html'),
    `<!doctype html><output></output><script type="module">${output[0].code}</script>`,
  );
  const page = await open(join(folder, 'index.html'));
  expect(await page.textContent('output')).toBe('a applied 42, b applied 42, c applied 42');
});
