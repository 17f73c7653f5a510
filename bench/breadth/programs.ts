// Runs other programs to their end.
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, readFileSync } from 'node:fs';

const CLI = 'node_modules/kontiki/dist/cli/main.js';
const OUTPUT = 'output.txt';

const exiting = new AbortController();
process.once('exit', () => exiting.abort());

/** The output goes to a file, because reading it from a pipe would add to the processor time. */
export async function execute(program: string, ...words: string[]): Promise<void> {
  const output = openSync(OUTPUT, 'w');
  const child = spawn(program, words, { stdio: ['ignore', output, output], signal: exiting.signal });
  closeSync(output);
  const [code] = await once(child, 'exit');
  if (code === 0) return;
  throw new Error(`${program} ${words.join(' ')} failed: ${readFileSync(OUTPUT, 'utf8').slice(-1000)}`);
}

export function kontiki(...words: string[]): Promise<void> {
  return execute(process.execPath, CLI, ...words);
}

export function script(text: string): Promise<void> {
  return execute(process.execPath, '--input-type=module', '-e', text);
}

export function isInstalled(program: string): boolean {
  return spawnSync(program, ['--version']).error === undefined;
}
