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

/** Returns the application's innermost line in the stack of an error, as in `app.mjs:34`, or else that of a package. */
export function lineOf(error: unknown): string | null {
  const matches = String(Object(error).stack).matchAll(/^\s+at (?:async )?(?:.*? \()?(.+):(\d+):\d+\)?$/gm);
  const frames = [...matches]
    .map(([, file = '', line]) => ({
      path: file.startsWith('file:') ? fileURLToPath(file) : join(file),
      line,
    }))
    .filter(
      ({ path }) => !path.startsWith('node:') && !OWN_FOLDERS.some((folder) => path.startsWith(folder)),
    );
  const frame = frames.find(({ path }) => !path.includes('node_modules')) ?? frames[0];
  return frame === undefined ? null : `${basename(frame.path)}:${frame.line}`;
}

/** Returns ` at app.mjs:34`, or nothing if the line is unknown. */
export function atLineOf(error: unknown): string {
  const line = lineOf(error);
  return line === null ? '' : ` at ${line}`;
}
