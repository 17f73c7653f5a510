import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';

/**
 * Returns the start time of a process, which distinguishes it from a later process with the same pid. Returns
 * null if there is no such process, and always on Windows, which has no `ps`. No replica is ever paused there,
 * so each one exits by itself when its runner dies.
 */
export function startTimeOf(pid: number): string | null {
  if (process.platform === 'win32') return null;
  try {
    if (process.platform !== 'linux') {
      return execFileSync('ps', ['-o', 'lstart=', '-p', String(pid)], { encoding: 'utf8' }).trim() || null;
    }
    // Split after the last `)`, because the second field of `stat` is the command name in parentheses, which
    // can contain any character.
    const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(')').at(-1)?.trim().split(' ') ?? [];
    return fields[0] === 'Z' ? null : (fields[19] ?? null);
  } catch {
    return null;
  }
}

export const sameProcess = (pid: number, startTime: string): boolean =>
  startTime !== '' && startTimeOf(pid) === startTime;
