// Runs the programs in the documentation as they are printed. docs/internals/doc-programs.md has the rules for authors.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, dirname, extname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { transformSync } from 'rolldown/utils';
import { expect, onTestFinished } from 'vitest';
import { temporaryFolder } from './folders.ts';

export interface Block {
  readonly line: number;
  readonly code: string;
  readonly language: string;
  /** The file name that the paragraph before the block gives with "Save this as". */
  readonly name: string | undefined;
  /** The lines that the block's comments say it prints. */
  readonly output: string[];
  readonly isServer: boolean;
  readonly isSetup: boolean;
  /** Whether the block is a file of a Next.js or SvelteKit project, which the campaign `service` runs. */
  readonly needsFramework: boolean;
}

const root = fileURLToPath(new URL('../..', import.meta.url));

export function blocksOf(page: string): Block[] {
  const text = page.replaceAll('\r', '');
  return [...text.matchAll(/^([ >]*)(```+|~~~+) *(\w*)(.*)\n([\s\S]*?)^\1\2$/gm)].map((match) => {
    const [, , , language = '', flags = '', code = ''] = match;
    const before = text.slice(0, match.index);
    const paragraph = before.trimEnd().split('\n\n').at(-1) ?? '';
    return {
      line: before.split('\n').length,
      code,
      language: language.toLowerCase(),
      name: /\bsave\s+(?:this|it)\s+as\s+`([\w-][\w./+-]*)`/i.exec(paragraph)?.[1],
      output: [...code.matchAll(/console\.log\(.*; \/\/ (.*)/g)].map(([, line = '']) => line),
      isServer: flags.trim() === 'server',
      isSetup: flags.trim() === 'setup',
      needsFramework: flags.trim() === 'framework',
    };
  });
}

export const isScript = ({ language }: Block): boolean =>
  /^([cm]?[jt]sx?|javascript|typescript)$/.test(language);
export const isTest = ({ code }: Block): boolean => code.includes("from 'node:test'");
export const isProgram = (block: Block): boolean =>
  isScript(block) && (block.output.length > 0 || isTest(block));

function save(folder: string, { code, language, line, name }: Block): string {
  // A TypeScript file is compiled, and then saved and imported under the name of a JavaScript one.
  const file = join(
    folder,
    name?.replace(/\.ts$/, '.mjs') ?? `line-${line}.${language === 'cjs' ? 'cjs' : 'mjs'}`,
  );
  let text = /^(m?ts|typescript)$/.test(language) ? transformSync('block.ts', code).code : code;
  text = text.replace(/(from ['"]\.\/[\w-]+)\.ts\b/g, '$1.mjs');
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, text);
  return file;
}

async function run(file: string, block: Block, folder: string, page: string): Promise<void> {
  const place = `${page}:${block.line}`;
  const env: NodeJS.ProcessEnv = { PORT: '0', KONTIKI_LAB_SEED: process.env.KONTIKI_LAB_SEED };
  // A user's shell has none of the variables that configure Kontiki or the test runner.
  for (const [name, value] of Object.entries(process.env))
    if (!/^(KONTIKI|KUBERNETES|NODE)_|^PORT$|_COLOR$/.test(name)) env[name] = value;
  const child = spawn(process.execPath, [file], { cwd: folder, env });
  onTestFinished(() => void child.kill('SIGKILL'));
  let [stdout, stderr] = ['', ''];
  child.stderr.on('data', (chunk) => (stderr += chunk));
  child.stdout.on('data', (chunk) => {
    stdout += chunk;
    if (block.isServer && !child.killed && stdout.split('\n').length > block.output.length) child.kill();
  });
  const [code] = await once(child, 'close');
  // On Windows, a process cannot handle SIGTERM.
  const wasTerminated = child.killed && process.platform === 'win32';
  expect(code, `${place}\n${stdout}${stderr}`).toBe(wasTerminated ? null : 0);
  if (!isTest(block)) expect(stdout.trimEnd().split('\n'), place).toEqual(block.output);
}

/** Returns the files that a setup block copies from the package, as if the page had printed them. */
export function copiedBy(block: Block, from = root): Block[] {
  if (!block.isSetup) return [];
  return [...block.code.matchAll(/^cp node_modules\/kontiki\/(\S+) \.$/gm)].map(([, file = '']) => ({
    ...block,
    name: basename(file),
    language: extname(file).slice(1),
    code: readFileSync(join(from, file), 'utf8'),
  }));
}

function setUp(block: Block, folder: string, from: string): void {
  const copies = copiedBy(block, from);
  for (const copy of copies) save(folder, copy);
  if (copies.length > 0) return;
  const args = block.code.trim().replace('npx kontiki ', '').split(' ');
  execFileSync(process.execPath, [join(root, 'dist/cli/main.js'), ...args], { cwd: folder });
}

/**
 * Runs the programs of a page in their order, and in one folder.
 *
 * @param from - The release that has the page and the files that it copies. The programs always run on this build.
 */
export async function runPrograms(page: string, from = root): Promise<void> {
  const blocks = blocksOf(readFileSync(join(from, page), 'utf8'));
  expect(blocks.some(isProgram), `${page} has a program`).toBe(true);
  // Use a directory inside the package, so that `kontiki` resolves to the built package as it does for users.
  const folder = temporaryFolder(join(root, 'dist'));
  for (const block of blocks.filter(({ isSetup }) => isSetup)) setUp(block, folder, from);
  for (const block of blocks.filter((block) => block.name !== undefined || isProgram(block))) {
    const file = save(folder, block);
    if (isProgram(block)) await run(file, block, folder, page);
  }
}
