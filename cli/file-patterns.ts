import { existsSync, readdirSync, statSync } from 'node:fs';
import { isAbsolute, join, sep } from 'node:path';
import { globSync, isDynamicPattern } from 'tinyglobby';
import { messageOf } from './environment.ts';

/**
 * Returns the files that a command-line argument names, in alphabetical order. A folder names the files directly
 * in it that have one of the `extensions`. A pattern such as `scenarios/*.yaml` is expanded, because the shells
 * of Windows pass it on as it is. Any other argument names itself, and so does an existing file whose name looks
 * like a pattern. If a folder or pattern has no files, appends an error to `problems`.
 */
export function expandFiles(argument: string, extensions: readonly string[], problems: string[]): string[] {
  const pattern = argument.replaceAll(sep, '/');
  const exists = existsSync(argument);
  if (exists ? !statSync(argument).isDirectory() : !isDynamicPattern(pattern)) return [argument];
  try {
    const files = exists
      ? filesIn(argument, extensions)
      : globSync(pattern, { absolute: isAbsolute(argument), expandDirectories: false });
    const cause = exists ? `found a folder without ${extensions.join(' or ')} files` : 'no file matches';
    if (files.length === 0) problems.push(`${argument}: ${cause}`);
    return files.sort();
  } catch (error) {
    problems.push(`${argument}: cannot be read (${messageOf(error)})`);
    return [];
  }
}

function filesIn(folder: string, extensions: readonly string[]): string[] {
  return readdirSync(folder)
    .filter((name) => !name.startsWith('.') && extensions.some((end) => name.toLowerCase().endsWith(end)))
    .map((name) => join(folder, name));
}
