import { spawn } from 'node:child_process';
import { once } from 'node:events';

/** The arguments of Node.js that run vitest once. */
export const vitest = ['node_modules/vitest/vitest.mjs', 'run'];

/** Runs Node.js in this terminal, without a shell, and returns its exit code. A process that a signal ended has failed. */
export async function runNode(args: readonly string[]): Promise<number> {
  const [code] = await once(spawn(process.execPath, args, { stdio: 'inherit' }), 'exit');
  return code ?? 1;
}
