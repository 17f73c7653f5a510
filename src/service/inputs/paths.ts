import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { fileURLToPath } from 'node:url';
import type { Found, Variables } from './reader.ts';

const HOME = /^(?:~|\$HOME|\$\{HOME\}|%USERPROFILE%)(?=[/\\]|$)/;

/** Expands the home directory and a file URL. A path that cannot be expanded is returned unchanged. */
export function expandPath(path: string, variables: Variables): string {
  try {
    return /^file:\//i.test(path)
      ? fileURLToPath(path)
      : path.replace(HOME, () => variables.HOME || homedir());
  } catch {
    return path;
  }
}

/** Returns the path of a file or folder to read. Quotes, `#` and `~` can also be part of its real name. */
export function existingPath({ value, literal }: Found, variables: Variables): string {
  return existsSync(literal) ? literal : expandPath(value, variables);
}
