import { readFileSync } from 'node:fs';
import { posix } from 'node:path';

/** The files of one entry point of the package, relative to `dist`. */
export interface EntryPoint {
  readonly separate: string;
  readonly bundle: string;
}

/** An entry point for which Node.js loads the bundle even on `import`, so that a process has one copy of its classes. */
export interface WrappedEntryPoint extends EntryPoint {
  readonly wrapper: string;
  readonly selector: string;
}

interface Conditions {
  readonly 'node-addons': { readonly import: string; readonly default: string };
  readonly node: string;
  readonly default: string;
}

/**
 * The conditions of `kontiki/browser`. It has no classes, and `import` must resolve to the file that a page can load. `require` is
 * nested in the conditions of Jest's two environments, because TypeScript would pair its file with the types of an ES module.
 * Each of those has its own `default`, because Vite 7 does not go on to the next condition after a nested one without a match.
 */
interface PlainConditions {
  readonly browser: { readonly require: string; readonly default: string };
  readonly default: string;
}

const manifest: { exports: Record<string, Conditions | PlainConditions | string> } = JSON.parse(
  readFileSync('package.json', 'utf8'),
);
const inDist = (target: string): string => posix.relative('dist', target);

const exported = Object.values(manifest.exports).filter((conditions) => typeof conditions !== 'string');

export const wrappedEntryPoints: readonly WrappedEntryPoint[] = exported
  .filter((conditions) => 'node' in conditions)
  .map((conditions) => ({
    separate: inDist(conditions.default),
    bundle: inDist(conditions['node-addons'].default),
    wrapper: inDist(conditions['node-addons'].import),
    selector: inDist(conditions.node),
  }));

export const entryPoints: readonly EntryPoint[] = [
  ...wrappedEntryPoints,
  ...exported
    .filter((conditions) => 'browser' in conditions)
    .map((conditions) => ({
      separate: inDist(conditions.default),
      bundle: inDist(conditions.browser.require),
    })),
];

/** Returns the specifier with which one file of `dist` imports another. */
export function specifierOf(file: string, importer: string): string {
  return posix.relative(posix.dirname(importer), file).replace(/^(?!\.)/, './');
}
