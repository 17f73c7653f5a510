import type { Entry } from '../../../src/raft/log/entry.ts';

/**
 * Returns the label of a log entry: its letter for a command, `•` for a leader's no-op, and `M` for a
 * membership change.
 */
export function letterOf(entry: Entry): string {
  switch (entry.kind) {
    case 'command':
    case 'session':
      return new TextDecoder().decode(entry.payload);
    case 'noop':
      return '•';
    case 'configuration':
      return 'M';
  }
}

/**
 * Returns the label of an AppendEntries symbol: the entries' letters if at most two, and otherwise their
 * count.
 */
export function lettersOf(entries: readonly Entry[]): string {
  return entries.length > 2 ? `${entries.length}` : entries.map(letterOf).join('');
}
