import { fstatSync, readdirSync } from 'node:fs';

/** The number of unused descriptors in a row after which `probeDescriptors` stops looking. */
const GAP_MAX = 32;

/** Returns the number of files and sockets that this process has open. */
export function openDescriptors(): number {
  if (process.platform !== 'win32') return readdirSync('/dev/fd').length;
  // Windows has no list of descriptors, and its sockets do not have any.
  const sockets = process.getActiveResourcesInfo().filter((kind) => kind.startsWith('TCP'));
  return probeDescriptors() + sockets.length;
}

/** Counts descriptors by trying each number. A new descriptor takes the lowest free number, so gaps are rare. */
function probeDescriptors(): number {
  let count = 0;
  for (let descriptor = 0, last = 0; descriptor <= last + GAP_MAX; descriptor += 1) {
    try {
      fstatSync(descriptor);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'EBADF') continue;
    }
    count += 1;
    last = descriptor;
  }
  return count;
}
