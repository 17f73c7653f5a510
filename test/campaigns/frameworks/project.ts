import { execFile } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { beforeAll, expect, onTestFinished } from 'vitest';
import { blocksOf } from '../../support/doc-programs.ts';
import { temporaryFolderForFile } from '../../support/folders.ts';

export const NEXT = 'node_modules/next/dist/bin/next';
export const VITE = 'node_modules/vite/bin/vite.js';
/** Returns the arguments of Node.js for a server of Next.js on the loopback. */
export const next = (...args: string[]) => [NEXT, ...args, '--hostname', '127.0.0.1'];

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
const DEPENDENCIES = ['next@16', 'react@19', 'react-dom@19', 'zod@4'];
const DEV_DEPENDENCIES = [
  'vite@8',
  'svelte@5',
  '@sveltejs/kit@3',
  '@sveltejs/adapter-node@6',
  '@sveltejs/vite-plugin-svelte@7',
];

/** The files that the frameworks' own generators write, and that the guide therefore omits. */
const SCAFFOLD = {
  'package.json': '{"type": "module"}',
  'app/layout.js': 'export default ({ children }) => <html><body>{children}</body></html>;',
  'app/page.js': "import LiveTotal from './live-total.js'; export default () => <LiveTotal />;",
  'src/app.html': '<!doctype html><meta charset="utf-8">%sveltekit.head%<div>%sveltekit.body%</div>',
  'vite.config.js': `import adapter from '@sveltejs/adapter-node';
    import { sveltekit } from '@sveltejs/kit/vite';
    export default { plugins: [sveltekit({ adapter: adapter() })], server: { host: '127.0.0.1', port: Number(process.env.PORT) } };`,
};

// The development server of Next.js asks the npm registry for its latest version, which the tests do not need.
const NO_REMOTE_FETCH = `const { fetch } = globalThis;
  globalThis.fetch = async (target, ...rest) => {
    if (String(target.url ?? target).startsWith('https:')) throw new Error('this test is offline');
    return fetch(target, ...rest);
  };`;

const run = promisify(execFile);

export type FrameworkProject = ReturnType<typeof frameworkProject>;

/**
 * Installs the packed package beside Next.js and SvelteKit before the tests of the enclosing suite, and saves the files of the
 * guide to frameworks there.
 *
 * @param tools - Further packages to install.
 */
export function frameworkProject(tools: readonly string[] = []) {
  const cwd = temporaryFolderForFile();
  const NODE_OPTIONS = `--require ${JSON.stringify(join(cwd, 'offline.cjs'))}`;
  const env = { PATH: process.env.PATH, NEXT_TELEMETRY_DISABLED: '1', HOST: '127.0.0.1', NODE_OPTIONS };
  const node = async (...args: string[]) => (await run(process.execPath, args, { cwd, env })).stdout;

  function write(name: string, text: string): void {
    mkdirSync(dirname(join(cwd, name)), { recursive: true });
    writeFileSync(join(cwd, name), text);
  }

  /** Changes a file until the end of the test. */
  function edit(name: string, from: string, to: string): void {
    const text = readFileSync(join(cwd, name), 'utf8');
    expect(text).toContain(from);
    onTestFinished(() => write(name, text));
    write(name, text.replace(from, to));
  }

  beforeAll(async () => {
    for (const [name, text] of Object.entries(SCAFFOLD)) write(name, text);
    write('offline.cjs', NO_REMOTE_FETCH);
    const install = (...args: string[]) =>
      run('npm', ['install', '--ignore-scripts', '--no-audit', ...args], { cwd });
    const { stdout } = await run('npm', ['pack', '--silent', '--ignore-scripts', ROOT], { cwd });
    await install(`./${stdout.trim()}`, ...DEPENDENCIES);
    await install('--save-dev', ...DEV_DEPENDENCIES, ...tools);
    for (const { name, code } of blocksOf(readFileSync(join(ROOT, 'docs/guide/frameworks.md'), 'utf8')))
      if (name !== undefined) write(name, code);
  }, 600_000);

  return { cwd, env, node, write, edit };
}
