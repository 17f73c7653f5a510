import { AsyncLocalStorage } from 'node:async_hooks';
import process from 'node:process';
import { realNow } from '../sandbox/real-clock.ts';

/** A test that ends within this time shows no progress. */
const QUIET_MS = 5000;
const REDRAW_MS = 250;
const CLEAR_LINE = '\r\x1b[K';

interface Line {
  readonly test: string;
  nextAtMs: number;
  isVisible: boolean;
}

const lines = new AsyncLocalStorage<Line>();

/** Lets the searches in `work` keep a line of progress on a terminal. A log, and the pipe of a test runner, get none. */
export async function withProgress<Result>(test: string, work: () => Promise<Result>): Promise<Result> {
  if (!process.stderr.isTTY) return work();
  const line = { test, nextAtMs: realNow() + QUIET_MS, isVisible: false };
  try {
    return await lines.run(line, work);
  } finally {
    if (line.isVisible) process.stderr.write(CLEAR_LINE);
  }
}

export function showProgress(text: () => string): void {
  const line = lines.getStore();
  if (line === undefined || realNow() < line.nextAtMs) return;
  line.nextAtMs = realNow() + REDRAW_MS;
  line.isVisible = true;
  // The cursor returns to the start, so that other output replaces the line.
  process.stderr.write(`${CLEAR_LINE}${line.test}: ${text()}\r`);
}
