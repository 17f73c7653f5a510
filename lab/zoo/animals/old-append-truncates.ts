import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'old-append-truncates',
  description: 'An old message cuts off what was appended and acknowledged after it.',
  source: 'RaftOS 26; liferaft 1.4.0',
  file: 'src/raft/replication/append-entries.js',
  edits: [
    {
      find: '    const held = countMatching(state.log, entries);\n    const first = entries[held];\n    if (first === undefined ||',
      plant:
        '    const last = entries[entries.length - 1];\n    if (last !== undefined && last.index < state.log.lastIndex && last.index > state.log.floorIndex)\n        truncateFrom(context, last.index + 1);\n    const held = countMatching(state.log, entries);\n    const first = entries[held];\n    if (first === undefined ||',
    },
  ],
};
