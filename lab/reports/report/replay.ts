import { printable } from '../../../src/platform/printable.ts';
import type { RunResult } from '../../worlds/world/results/run-result.ts';

/** Returns the command that runs a scenario again with the same seed, quoted for this system's shell. */
export function replayCommand(
  run: Pick<RunResult, 'file' | 'seed' | 'variant'>,
  options: readonly string[] = [],
): string {
  // A file name that starts with a dash would be parsed as an option.
  const file = run.file.startsWith('-') ? `./${run.file}` : run.file;
  const overrides = settingsOf(run).flatMap((setting) => ['--set', setting]);
  return ['kontiki run', quote(file), '--seed', run.seed, ...[...overrides, ...options].map(quote)].join(' ');
}

/** Returns the settings of a variant, each as `path=value`. */
export function settingsOf({ variant = {} }: Pick<RunResult, 'variant'>): string[] {
  return Object.entries(variant).map(([path, value]) => `${path}=${value}`);
}

/** Returns the name of a run's scenario, followed by the settings of its variant. */
export function nameOf(run: Pick<RunResult, 'scenario' | 'variant'>): string {
  return run.variant === undefined ? run.scenario : `${run.scenario} [${settingsOf(run).join(' ')}]`;
}

/**
 * Returns the command that repeats a finished run in the same environment: the simulator or real processes.
 */
export function rerunCommand(run: Pick<RunResult, 'file' | 'seed' | 'variant' | 'again'>): string {
  return run.again ?? replayCommand(run);
}

/**
 * Quotes an argument for this system's shell, if necessary. On Windows it uses double quotes, the only kind that
 * `cmd.exe`, PowerShell and Git Bash all accept.
 */
export function quote(word: string): string {
  // The playground runs in a browser, which has no `process`.
  if (globalThis.process?.platform === 'win32') {
    // A final backslash would escape the closing quote. No path on Windows contains a quote itself.
    return /^[\w./:+-]+$/.test(word) ? word : `"${printable(word).replace(/\\+$/, '$&$&')}"`;
  }
  if (word !== printable(word)) return `$'${word.replace(/[^ -~]|['\\]/gu, escapedBytes)}'`;
  return /^[\w./@:+,=%-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}

/** Within `$'...'`, a shell reads these escapes as the character's bytes, whatever its locale. */
function escapedBytes(character: string): string {
  const bytes = new TextEncoder().encode(character);
  return Array.from(bytes, (byte) => `\\${byte.toString(8).padStart(3, '0')}`).join('');
}
