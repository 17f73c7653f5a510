// Keeps the secrets, keys, backups and data that the guides create in a project out of version control and container images.
import { existsSync, realpathSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readText } from '../../node-environment.ts';

/** Secrets, keys and backups are matched in every folder. A name that source code could have too is matched only at the project's root. */
const IGNORED: readonly string[] = [
  'node_modules/',
  '.env',
  '*.secret',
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
  '/row.json',
  '/data/',
  '/*-data/',
  'kontiki-data/',
  // The files of a member's directory, wherever it was restored to.
  '**/raft/identity',
  '**/raft/hard-state-*',
  '**/raft/mark',
  '**/raft/floor-*',
  '**/raft/shard-*/',
  '**/raft/snapshots-*/',
  '**/raft/lock/',
  '/backups/',
  '/restored/',
  '/recovered/',
  '/left/',
];

/** @returns The name of the file if it was written, and otherwise nothing. */
export function writeGitIgnore(folder: string, isCompiled: boolean): string[] {
  return addPatterns(folder, '.gitignore', isCompiled ? [...IGNORED, 'dist/'] : IGNORED);
}

/** Unlike git, Docker matches a pattern only at the root, unless it begins with `**`. */
export function writeDockerIgnore(folder: string): string[] {
  const patterns = IGNORED.map((pattern) =>
    pattern.startsWith('/') ? pattern.slice(1) : `**/${pattern.replace('**/', '')}`,
  );
  return addPatterns(folder, '.dockerignore', patterns);
}

/** An existing file keeps its lines, and gets the patterns that it lacks before them, so that its exceptions still win. */
function addPatterns(folder: string, file: string, patterns: readonly string[]): string[] {
  const path = join(folder, file);
  const before = existsSync(path) ? readText(path, 'text') : '';
  const lines = before.split('\n').map((line) => line.trim());
  const missing = patterns.filter((pattern) => !lines.includes(pattern));
  if (missing.length === 0) return [];
  // The user's lines must survive a full disk, and a link must stay a link.
  const target = existsSync(path) ? realpathSync(path) : path;
  writeFileSync(`${target}.partial`, `${missing.join('\n')}\n${before}`);
  renameSync(`${target}.partial`, target);
  return [before === '' ? file : `${file} (added lines)`];
}
