import { expect, it } from 'vitest';
import { scriptsOf, typeErrors, typeErrorsOfGuide } from './support/doc-types.ts';

it('the programs of the README and the guide compile under `strict`', () => {
  expect(typeErrorsOfGuide()).toBe('');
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
