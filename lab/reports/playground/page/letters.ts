import type { Entry } from '../../../../src/raft/log/entry.ts';

/**
 * Returns the label of a log entry: the proposed value (a single letter) for a command, `•` for a leader's
 * no-op, and `M` for a membership change.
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
 * Returns the label shown on an AppendEntries message in the diagram: the one-character labels of its entries
 * if there are at most two, and otherwise their count.
 */
export function lettersOf(entries: readonly Entry[]): string {
  return entries.length > 2 ? `${entries.length}` : entries.map(letterOf).join('');
}
