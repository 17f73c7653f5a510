import { spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { blocksOf, copiedBy, isScript } from './doc-programs.ts';
import { temporaryFolder } from './folders.ts';

const root = fileURLToPath(new URL('../..', import.meta.url));

/** Returns the README and the pages of the guide in a checkout. */
export const guidePages = (from: string): string[] => [
  'README.md',
  ...readdirSync(join(from, 'docs/guide')).map((file) => `docs/guide/${file}`),
];

/** Returns the compiler's errors in these files, which import the built package. */
export function typeErrors(files: Record<string, string>, options: object = {}): string {
  const cwd = temporaryFolder(join(root, 'dist'));
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(cwd, name)), { recursive: true });
    writeFileSync(join(cwd, name), text);
  }
  const compilerOptions = {
    strict: true,
    checkJs: true,
    noEmit: true,
    allowImportingTsExtensions: true,
    skipLibCheck: true,
    module: 'nodenext',
    lib: ['esnext'],
    types: ['node'],
    ...options,
  };
  writeFileSync(join(cwd, 'tsconfig.json'), JSON.stringify({ compilerOptions }));
  const { stdout, stderr } = spawnSync(process.execPath, [join(root, 'node_modules/typescript/bin/tsc')], {
    cwd,
  });
  return `${stdout}${stderr}`;
}

/** Returns the scripts of a page as files, in which each line has the number that it has in the page. */
export function scriptsOf(page: string, from = root): [string, string][] {
  return blocksOf(readFileSync(join(from, page), 'utf8'))
    .flatMap((block) => (block.code.includes('examples/guide/') ? copiedBy(block, from) : block))
    .filter(isScript)
    .map(({ name, line, language, code }) => [
      `${page}/${name ?? `line-${line}.${language === 'ts' ? 'mts' : 'mjs'}`}`,
      '\n'.repeat(line) + code,
    ]);
}

/**
 * Compiles the programs of the README and the guide in a checkout with the types of this build. They are JavaScript, so their
 * own parameters and caught errors have no annotations.
 */
export function typeErrorsOfGuide(from = root): string {
  const files = {
    ...Object.fromEntries(guidePages(from).flatMap((page) => scriptsOf(page, from))),
    // One page copies a transport from the examples, and only a campaign installs the frameworks.
    'others.d.ts':
      "declare module '*/one-file-storage.mjs'; declare module '*/websocket-transport.mjs'; declare module '$app/*'; declare module 'next/*'; declare module 'react'; declare const location: { reload(): void }; declare namespace JSX { interface IntrinsicAttributes { key?: unknown } }",
  };
  return typeErrors(files, { noImplicitAny: false, useUnknownInCatchVariables: false, jsx: 'preserve' });
}
