import { spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';
import { blocksOf, copiedBy, isScript } from './support/doc-programs.ts';
import { temporaryFolder } from './support/folders.ts';

const root = fileURLToPath(new URL('..', import.meta.url));
const pages = ['README.md', ...readdirSync(join(root, 'docs/guide')).map((file) => `docs/guide/${file}`)];

/** Returns the compiler's errors in these files, which import the built package. */
function typeErrors(files: Record<string, string>, options: object = {}): string {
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
function scriptsOf(page: string): [string, string][] {
  return blocksOf(readFileSync(join(root, page), 'utf8'))
    .flatMap((block) => (block.code.includes('examples/guide/') ? copiedBy(block) : block))
    .filter(isScript)
    .map(({ name, line, language, code }) => [
      `${page}/${name ?? `line-${line}.${language === 'ts' ? 'mts' : 'mjs'}`}`,
      '\n'.repeat(line) + code,
    ]);
}

// The programs are JavaScript, so their own parameters and caught errors have no annotations.
it('the programs of the README and the guide compile under `strict`', () => {
  const files = {
    ...Object.fromEntries(pages.flatMap(scriptsOf)),
    // The types of Node.js 20 lack SQLite, one page copies a transport from the examples, and only a campaign installs the frameworks.
    'others.d.ts':
      "declare module 'node:sqlite'; declare module '*/one-file-storage.mjs'; declare module '*/websocket-transport.mjs'; declare module '$app/*'; declare module 'next/server'; declare module 'react';",
  };
  expect(
    typeErrors(files, { noImplicitAny: false, useUnknownInCatchVariables: false, jsx: 'preserve' }),
  ).toBe('');
});

it("the README's service is strict TypeScript as it stands", () => {
  const [, code] = scriptsOf('README.md').at(-1) ?? ['', ''];
  expect(code).toContain('await start(');
  expect(typeErrors({ 'first.mts': code })).toBe('');
});

it('`machine()` takes its types from the type of the module', () => {
  const files = {
    'counter.mts': `export async function machine(_place: { directory: string }) {
      return { stateMachine: { apply: async (amount: number) => [amount], query: () => 'total' } };
    }`,
    'main.mts': `import { type Service, start } from 'kontiki/service';
      const cluster = await start<unknown, typeof import('./counter.mjs')>();
      const result: number[] = await cluster.machine().propose(1);
      const answer: string = await cluster.machine().read();
      // @ts-expect-error
      cluster.machine().propose('one');
      const untyped: Service = cluster;
      untyped.machine().propose('one');
      const given: boolean = await untyped.machine<string, boolean>().propose('one');`,
  };
  expect(typeErrors(files)).toBe('');
});

it('a date or a boolean in a key gives one error, which says what to write', () => {
  const code = `import { type Tables, table, unique } from 'kontiki';
    interface Task { id: string; due: Date; isDone: boolean }
    const tables = {
      a: table((task: Task) => task.due),
      b: table((task: Task) => [task.id, task.isDone]),
      c: table((task: Task) => task.id, { id: (task) => task.id, due: (task) => task.due }),
      d: table((task: Task) => task.id, { done: (task) => [task.isDone, task.id] }),
      e: table((task: Task) => task.id, { done: unique((task) => task.isDone) }),
    };
    export const read = (db: Tables<typeof tables>) => [db.c.list({ index: 'id' }), db.d.list({ index: 'done', prefix: [true] })];
    export const generic = <Key extends string>(key: (task: Task) => Key) => table(key, { key });`;
  expect(typeErrors({ 'keys.mts': code }).match(/^keys.*(\n .*)*/gm)).toEqual(
    [4, 5, 6, 7, 8].map((line) => expect.stringMatching(`^keys.mts.${line},[^]*write Number.value.`)),
  );
});

it('the advice in the error of a key fits a list, an optional part and an optional date', () => {
  const cases = [
    ['(post: Post) => post.id, { id: (post) => post.id, tags: (post) => post.tags }', 'table of their own'],
    ['(post: Post) => post.id, { tags: unique((post) => [post.id, post.tags]) }', 'table of their own'],
    ['(post: Post) => post.tags', 'table of their own'],
    ['(post: Post) => post.id, { editor: (post) => [post.editor, post.id] }', 'default with ??'],
    ['(post: Post) => post.id, { editor: unique((post) => [post.editor, post.id]) }', 'default with ??'],
    ['(post: Post) => post.editor', 'default with ??'],
    ['(post: Post) => post.id, { closed: (post) => post.closedAt }', 'value?.getTime()'],
  ];
  const code = `import { table, unique } from 'kontiki';
    interface Post { id: string; tags: string[]; editor?: string; closedAt: Date | null }
    ${cases.map(([parameters]) => `table(${parameters});`).join('\n')}`;
  const errors = typeErrors({ 'keys.mts': code });
  expect(errors.match(/^keys.*(\n .*)*/gm)).toEqual(
    cases.map(([, advice = '']) => expect.stringContaining(advice)),
  );
  expect(errors).not.toContain('Number(value)');
});
