import { readdirSync, readFileSync } from 'node:fs';
import { basename, join, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';
import { type Block, blocksOf, isProgram, isScript, isTest, runPrograms } from './support/doc-programs.ts';

const root = fileURLToPath(new URL('..', import.meta.url));
const pages = [
  'README.md',
  ...readdirSync(join(root, 'docs'), { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.md'))
    .map((file) => `docs/${file.replaceAll(sep, '/')}`),
].map((page) => ({ page, blocks: blocksOf(readFileSync(join(root, page), 'utf8')) }));

const isGuide = (page: string): boolean => /^(README|docs\/guide\/)/.test(page);

/** Returns the scripts that are neither programs nor files that a later script loads. */
function notRun(blocks: Block[]): Block[] {
  const scripts = blocks.filter(isScript);
  return scripts.filter((block, at) => {
    const reference = block.name === undefined ? null : `/${basename(block.name)}'`;
    const isLoaded = reference !== null && scripts.slice(at + 1).some(({ code }) => code.includes(reference));
    return !isProgram(block) && !isLoaded && !block.needsFramework;
  });
}

// readme.long.test.ts runs the README.
for (const { page, blocks } of pages.filter(({ page }) => page !== 'README.md')) {
  // Outside the guide, a page is run only if it shows the output of a program.
  if (!blocks.some((block) => isProgram(block) && (isGuide(page) || !isTest(block)))) continue;
  it(`the programs in ${page} do what they show`, () => runPrograms(page));
}

it('every script in the README and the guide is run', () => {
  const strict = pages.filter(({ page }) => isGuide(page));
  expect(strict.flatMap(({ page, blocks }) => notRun(blocks).map(({ line }) => `${page}:${line}`))).toEqual(
    [],
  );
});

it('a fragment, and a file that no script loads, count as not run', () => {
  const page = [
    'Save this as `used.mjs`:\n\n```js\nexport default 1;\n```',
    'Save this as `unused.mjs`:\n\n```js\nexport default 2;\n```',
    "```js\nimport one from './used.mjs';\nconsole.log(one); // 1\n```",
    '- A step:\n\n  ```ts\n  await node.close();\n  ```',
  ].join('\n\n');
  expect(notRun(blocksOf(page)).map(({ code }) => code.trim())).toEqual([
    'export default 2;',
    'await node.close();',
  ]);
});
