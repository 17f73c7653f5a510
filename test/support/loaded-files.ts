import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { temporaryFolder } from './folders.ts';

/**
 * Runs Node.js, and returns its output and the files of `dist` that it loaded, as V8's coverage lists them. That
 * includes its threads, and the child processes that exit by themselves.
 */
export function runRecordingLoads(args: readonly string[], cwd: string, dist: string) {
  const folder = temporaryFolder();
  const env = { ...process.env, NODE_V8_COVERAGE: folder, KONTIKI_ENDPOINTS: undefined };
  const { stdout, stderr, status } = spawnSync(process.execPath, args, { cwd, env, encoding: 'utf8' });
  const prefix = pathToFileURL(join(dist, '/')).href;
  const files = readdirSync(folder)
    .flatMap((name): { url: string }[] => JSON.parse(readFileSync(join(folder, name), 'utf8')).result)
    .filter(({ url }) => url.startsWith(prefix))
    .map(({ url }) => url.slice(prefix.length));
  return { output: stdout + stderr, status, files };
}

/** Returns the separate modules whose code a file of `dist` contains. The bundle marks each with a comment. */
export function modulesIn(dist: string, file: string): string[] {
  if (!file.startsWith('bundle/')) return [file];
  const marks = readFileSync(join(dist, file), 'utf8').matchAll(/^\/\/ ((?:src|lab|cli)\/\S+)\.ts$/gm);
  return [...marks].map(([, path]) => `${path}.js`);
}
