import { execFile } from 'node:child_process';
import { cp, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { temporaryFolder } from '../support/folders.ts';
import { skipOnWindows } from '../windows.ts';

/** Creates a package with the given files and a copy of the report program, and returns a function that runs it. */
async function packageOf(files: Record<string, string>) {
  const root = temporaryFolder();
  const write = (name: string, text: string): Promise<void> => writeFile(join(root, name), text);
  await write('package.json', JSON.stringify({ name: 'shop', exports: { '.': { types: './index.d.ts' } } }));
  for (const [name, text] of Object.entries(files)) await write(name, text);
  await cp(import.meta.dirname, join(root, 'test/public-types'), { recursive: true });
  await symlink(join(import.meta.dirname, '../../node_modules'), join(root, 'node_modules'), 'junction');
  const run = (argument?: string) =>
    promisify(execFile)(process.execPath, ['test/public-types/report.mjs', ...(argument ? [argument] : [])], {
      cwd: root,
    });
  return { run, write };
}

const files = {
  'index.d.ts': `export type { Cart } from './cart.ts'; export * from './open.ts';`,
  'open.d.ts': `
    import * as prices from './price.ts';
    export declare function open(limit: prices.Price): import('./cart.ts').Cart<string>;
    export declare function open(): void;`,
  'cart.d.ts': `
    import type { Logger } from 'pino';
    import type { Price as Cost } from './price.ts';
    interface Item { unused: true }
    type Price = 'low' | "high";
    /** Käufe → 🛒 */
    export declare class Cart<Item> { private secret; total: Cost; add(item: Item, /* why */ at: Price): Logger; }`,
  'price.d.ts': 'export interface Price { cents: number } export interface Unused { a: 1 }',
};

it('the report has the exports and the types that they reach, in a canonical form', async () => {
  const { run } = await packageOf(files);
  expect((await run('.')).stdout.split('\n\n').slice(1)).toEqual([
    "module 'shop' {\n  Cart (type only)\n  open\n}",
    "class Cart<Item> {\n  add(item: Item, at: Price$2): import('pino').Logger;\n  total: Price;\n}",
    'interface Price {\n  cents: number\n}',
    "type Price$2 = 'high' | 'low';",
    'function open(limit: Price): Cart<string>;\nfunction open(): void;\n',
  ]);
});

it('the check ignores a moved type, and fails with a diff when a type that is not exported changes', async (context) => {
  skipOnWindows(context, 'it has no `diff`');
  const { run, write } = await packageOf(files);
  await run('--write');
  await write('price.d.ts', `export type { Price } from './money.ts';`);
  await write('money.d.ts', '// Moved.\nexport interface Price { cents: number }');
  await run();
  await write('money.d.ts', 'export interface Price { cents?: number }');
  await expect(run()).rejects.toMatchObject({
    code: 1,
    stdout: expect.stringContaining('-  cents: number\n+  cents?: number\n'),
  });
});
