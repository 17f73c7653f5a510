import { url as debuggerUrl } from 'node:inspector';
import { type Context, createContext, Script } from 'node:vm';

/** The name keeps this frame from being taken for a line of the user's. */
const CALL = new Script('work()', { filename: 'node:time-limit' });
let context: Context | undefined;

/**
 * Returns the result of `work`, or null if that was interrupted after `timeout` real milliseconds. Only `node:vm` can end a
 * loop that calls nothing of ours, and it starts a thread for each call. There is no limit under a debugger, where a
 * breakpoint looks the same.
 */
export function withTimeLimit<Result extends object>(timeout: number, work: () => Result): Result | null {
  if (debuggerUrl() !== undefined) return work();
  context ??= createContext();
  context.work = work;
  try {
    return CALL.runInContext(context, { timeout, displayErrors: false });
  } catch (error) {
    if (Object(error).code === 'ERR_SCRIPT_EXECUTION_TIMEOUT') return null;
    throw error;
  } finally {
    context.work = null;
  }
}
