import { readdirSync, readFileSync } from 'node:fs';

const TICK_MS = 10;

/** Returns the processor time that all descendants of this process have used, including those that have exited. */
export function descendantsMs(): number {
  return belowMs(String(process.pid));
}

function belowMs(pid: string): number {
  const fields = readFileSync(`/proc/${pid}/stat`, 'latin1').split(') ').at(-1)?.split(' ') ?? [];
  // These are cutime and cstime, which cover the children that the process has waited for.
  const exitedMs = TICK_MS * (Number(fields[13]) + Number(fields[14]));
  const children = ofEachThread(pid, 'children').flatMap((list) => list.split(' ').filter(Boolean));
  return children.reduce((sum, child) => sum + treeMs(child), exitedMs);
}

/** The scheduler counts nanoseconds, whereas `stat` counts ticks, which are too coarse for a short round. */
function treeMs(pid: string): number {
  return unlessExited(0, () =>
    ofEachThread(pid, 'schedstat').reduce((sum, line) => sum + Number.parseInt(line, 10) / 1e6, belowMs(pid)),
  );
}

function ofEachThread(pid: string, file: string): string[] {
  return readdirSync(`/proc/${pid}/task`).flatMap((task) =>
    unlessExited([], () => [readFileSync(`/proc/${pid}/task/${task}/${file}`, 'latin1')]),
  );
}

function unlessExited<Value>(fallback: Value, read: () => Value): Value {
  try {
    return read();
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ESRCH') return fallback;
    throw error;
  }
}
