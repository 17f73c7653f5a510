import type { RunResult } from '../world/results/run-result.ts';

/** Returns the command that runs a scenario again with the same seed, quoted for a POSIX shell. */
export function replayCommand(
  run: Pick<RunResult, 'file' | 'seed'>,
  options: readonly string[] = [],
): string {
  // A file name that starts with a dash would be parsed as an option.
  const file = run.file.startsWith('-') ? `./${run.file}` : run.file;
  return ['kontiki run', quote(file), '--seed', run.seed, ...options.map(quote)].join(' ');
}

/**
 * Returns the command that repeats a finished run in the same environment: the simulator or real processes.
 */
export function rerunCommand(run: Pick<RunResult, 'file' | 'seed' | 'again'>): string {
  return run.again ?? replayCommand(run);
}

/** Quotes an argument for a POSIX shell, if necessary. */
export function quote(word: string): string {
  return /^[\w./@:+,-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}
