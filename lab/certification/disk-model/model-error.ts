import { deviceError } from '../../world/simulated/disk/device.ts';

/**
 * Creates a file system error without a stack trace. Every open of a storage probes for files that do not
 * exist, and capturing the stacks would cost more than all the other work.
 */
export function modelError(code: string, what: string): NodeJS.ErrnoException {
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 0;
  try {
    return deviceError(code, what);
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
  }
}
