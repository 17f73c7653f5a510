import { basename, join, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { packageFolder } from '../../../src/tooling/package.ts';

const OWN_FOLDERS = ['src', 'lab', 'dist/src', 'dist/lab', 'dist/cjs'].map(
  (name) => join(packageFolder, name) + sep,
);
/** An ORM or a web framework can put many frames between the application and Kontiki. */
const FRAMES_MAX = 40;

/** Records the current stack. V8 formats it only if `lineOf` is called. */
export function captureStack(): object {
  const [holder, limit] = [{}, Error.stackTraceLimit];
  Error.stackTraceLimit = FRAMES_MAX;
  Error.captureStackTrace(holder);
  Error.stackTraceLimit = limit;
  return holder;
}

/** Identifies the application's two innermost lines on the current stack, because the first is often that of a helper. */
export function applicationFrames(): string {
  const { prepareStackTrace } = Error;
  // This avoids the formatting and the source maps, which would be too slow for every call.
  Error.prepareStackTrace = (_error, frames) => frames;
  const frames: NodeJS.CallSite[] | string = Object(captureStack()).stack;
  Error.prepareStackTrace = prepareStackTrace;
  if (!Array.isArray(frames)) return '';
  return frames
    .map((frame) => ({ path: pathOf(frame.getFileName() ?? 'node:'), line: frame.getLineNumber() }))
    .filter(({ path }) => !isInternal(path) && !path.includes('node_modules'))
    .slice(0, 2)
    .map(({ path, line }) => `${path}:${line}`)
    .join();
}

/** Returns the application's innermost line in the stack of an error, as in `app.mjs:34`, or else that of a package. */
export function lineOf(error: unknown): string | null {
  return ownLineOf(error) ?? framesOf(error)[0]?.line ?? null;
}

export function ownLineOf(error: unknown): string | null {
  return framesOf(error).find(({ path }) => !path.includes('node_modules'))?.line ?? null;
}

/** Returns whether the innermost line of a stack, apart from Node's and Kontiki's, is that of a package. */
export function isCalledByPackage(site: object): boolean {
  return framesOf(site)[0]?.path.includes('node_modules') === true;
}

function framesOf(error: unknown): { readonly path: string; readonly line: string }[] {
  const matches = String(Object(error).stack).matchAll(/^\s+at (?:async )?(?:.*? \()?(.+):(\d+):\d+\)?$/gm);
  return [...matches]
    .map(([, file = '', line]) => ({ path: pathOf(file), line: `${basename(pathOf(file))}:${line}` }))
    .filter(({ path }) => !isInternal(path));
}

const pathOf = (file: string): string => (file.startsWith('file:') ? fileURLToPath(file) : join(file));
const isInternal = (path: string): boolean =>
  path.startsWith('node:') || OWN_FOLDERS.some((folder) => path.startsWith(folder));

/** Returns ` at app.mjs:34`, or nothing if the line is unknown. */
export function atLineOf(error: unknown): string {
  const line = lineOf(error);
  return line === null ? '' : ` at ${line}`;
}
