// Keeps the keys, backups and data that the guides create in a project out of version control and container images.
import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/** Keys and backups are matched in every folder. A name that source code could have too is matched only at the project's root. */
const IGNORED: readonly string[] = [
  'node_modules/',
  '*.key',
  'certs/',
  'new-certs/',
  '*.backup',
  '*.partial',
  '*.sqlite',
  '*.sqlite-*',
  '*.db',
  '*.db-*',
  '/*.jsonl',
  '/entry.json',
  '/row.json',
  '/data/',
  '/*-data/',
  'kontiki-data/',
  'backups/',
  'restored/',
  'recovered/',
  '/left/',
  '/copy/',
  '/scratch/',
];

/** @returns The name of the file if it was written, and otherwise nothing. */
export function writeGitIgnore(folder: string, isCompiled: boolean): string[] {
  return addPatterns(folder, '.gitignore', isCompiled ? [...IGNORED, 'dist/'] : IGNORED);
}

/** Unlike git, Docker matches a pattern only at the root, unless it begins with `**`. */
export function writeDockerIgnore(folder: string): string[] {
  const patterns = IGNORED.map((pattern) => (pattern.startsWith('/') ? pattern.slice(1) : `**/${pattern}`));
  return addPatterns(folder, '.dockerignore', patterns);
}

/** An existing file keeps its lines, and gets the patterns that it lacks. */
function addPatterns(folder: string, file: string, patterns: readonly string[]): string[] {
  const path = join(folder, file);
  const before = existsSync(path) ? readFileSync(path, 'utf8') : '';
  const lines = before.split('\n').map((line) => line.trim());
  const missing = patterns.filter((pattern) => !lines.includes(pattern));
  if (missing.length === 0) return [];
  appendFileSync(path, `${lines.at(-1) === '' ? '' : '\n'}${missing.join('\n')}\n`);
  return [before === '' ? file : `${file} (added lines)`];
}
