import { emitWarning } from '../platform/warning.ts';

/** The warnings of all clients in the process, because many of them may share one certificate or credential. */
const warned = new Set<string>();
const WARNED_MAX = 256;

/** A client has neither events nor a logger, so its problems become process warnings. */
export function warnOnce(message: string): void {
  if (warned.has(message)) return;
  if (warned.size === WARNED_MAX) warned.clear();
  warned.add(message);
  emitWarning(message);
}
