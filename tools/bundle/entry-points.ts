import { readFileSync } from 'node:fs';
import { posix } from 'node:path';

/** The files of one entry point of the package, relative to `dist`. */
export interface EntryPoint {
  readonly separate: string;
  readonly bundle: string;
  readonly wrapper: string;
  readonly selector: string;
}

interface Conditions {
  readonly 'node-addons': { readonly import: string; readonly default: string };
  readonly node: string;
  readonly default: string;
}

const manifest: { exports: Record<string, Conditions | string> } = JSON.parse(
  readFileSync('package.json', 'utf8'),
);
const inDist = (target: string): string => posix.relative('dist', target);

export const entryPoints: readonly EntryPoint[] = Object.values(manifest.exports)
  .filter((conditions) => typeof conditions !== 'string')
  .map((conditions) => ({
    separate: inDist(conditions.default),
    bundle: inDist(conditions['node-addons'].default),
    wrapper: inDist(conditions['node-addons'].import),
    selector: inDist(conditions.node),
  }));

/** Returns the specifier with which one file of `dist` imports another. */
export function specifierOf(file: string, importer: string): string {
  return posix.relative(posix.dirname(importer), file).replace(/^(?!\.)/, './');
}
