const FRAMES_MAX = 12;

/** The folders of Kontiki's own code, as URLs and as paths. Stack traces can have either. */
const ownFolders = [import.meta.url, decodeURI(import.meta.url).replace(/^file:\/+/, '')].flatMap((file) => {
  const root = file.replace(/(lab\/under-faults\/nondeterminism\/)?[^/]*$/, '');
  return ['src', 'lab', 'cjs'].map((folder) => `${root}${folder}/`);
});

/** The locations of the stacks seen so far. Formatting a stack is slow, above all with source maps. */
const locations = new Map<string, string | null>();

export type Callee = (...given: never[]) => unknown;

/**
 * Returns the source location from which the running function `callee` was called. If a dependency called it, that is
 * where the user's code called the dependency. Returns null if Node or Kontiki called it.
 */
export function callerOf(callee: Callee): string | null {
  const key = stackAbove(callee, (_, sites) =>
    sites.map((site) => `${site.getFileName()}:${site.getPosition()}`).join(),
  );
  if (!locations.has(key)) locations.set(key, locationIn(stackAbove(callee, Error.prepareStackTrace)));
  return locations.get(key) ?? null;
}

/** Returns the innermost location of the user's code in the stack of an error, or else that of a dependency. */
export function throwSiteOf(error: unknown): string | null {
  const frames = framesIn(String(Object(error).stack)).filter(
    (frame) => !isInNode(frame) && !isInKontiki(frame),
  );
  return frames.find((frame) => !frame.includes('node_modules')) ?? frames[0] ?? null;
}

/** Ends a message with the line that threw. The errors of a handler and of an index each have the inner one as their cause. */
export function atSiteOf(error: unknown): string {
  const { cause } = Object(error);
  const site = throwSiteOf(Object(cause).cause) ?? throwSiteOf(cause) ?? throwSiteOf(error);
  return site === null ? '' : `, at ${site}`;
}

export function forgetCallers(): void {
  locations.clear();
}

function stackAbove(callee: Callee, format: typeof Error.prepareStackTrace): string {
  const { prepareStackTrace, stackTraceLimit } = Error;
  const holder = { stack: '' };
  Object.assign(Error, { prepareStackTrace: format, stackTraceLimit: FRAMES_MAX });
  try {
    Error.captureStackTrace(holder, callee);
    return String(holder.stack);
  } finally {
    Object.assign(Error, { prepareStackTrace, stackTraceLimit });
  }
}

function framesIn(stack: string): string[] {
  return stack
    .split('\n')
    .filter((line) => /:\d+:\d+\)?$/.test(line))
    .map((line) => line.trim().replace(/^at /, ''));
}

function locationIn(stack: string): string | null {
  const frames = framesIn(stack);
  const end = frames.findIndex((frame) => isInNode(frame) || isInKontiki(frame));
  const callers = end < 0 ? frames : frames.slice(0, end);
  return callers.find((frame) => !frame.includes('node_modules')) ?? callers[0] ?? null;
}

function isInNode(frame: string): boolean {
  return /(^|[( ])node:/.test(frame);
}

function isInKontiki(frame: string): boolean {
  return ownFolders.some((folder) => frame.replaceAll('\\', '/').includes(folder));
}
