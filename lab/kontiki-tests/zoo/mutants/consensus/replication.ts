import type { Mutant } from '../../mutant.ts';

/** Bugs in log replication, commitment and the application of committed entries. */
export const replicationMutants: readonly Mutant[] = [
  {
    name: 'acknowledge-from-memory',
    description: 'A follower acknowledges entries before they are durable.',
    source: 'NATS 2.12.1; liferaft 1.4.0; paper, figure 2',
    file: 'src/raft/log/durability-rules.js',
    edits: [
      {
        find: '    return verifiedIndex < durable.index ? verifiedIndex : durable.index;',
        plant: '    return verifiedIndex;',
      },
    ],
  },
  {
    name: 'backlog-that-only-grows',
    description:
      'Persisted bytes are never subtracted from the write backlog, so the replica eventually stops accepting entries.',
    source: 'etcd raft e419ba5; hashicorp/raft 612',
    file: 'src/raft/log/log-changes.js',
    edits: [{ find: '        state.persistedBytes = write.issuedBytes;\n', plant: '' }],
  },
  {
    name: 'commit-beyond-what-was-compared',
    description:
      "A follower commits up to the end of its log, including entries not verified against the leader's log.",
    source: 'WRaft 118; async-raft 9540c904',
    file: 'src/raft/replication/append-entries.js',
    edits: [
      {
        find: '    const { verifiedIndex } = context.state;\n    advanceCommitIndex(',
        plant: '    const verifiedIndex = context.state.log.lastIndex;\n    advanceCommitIndex(',
      },
    ],
  },
  {
    name: 'commit-goes-back',
    description: 'The commit index can be overwritten with a lower one.',
    source: 'PySyncObj 166',
    file: 'src/raft/log/applying.js',
    edits: [
      {
        find: '    if (index <= state.commitIndex)\n        return;\n    const from',
        plant: '    if (index === state.commitIndex)\n        return;\n    const from',
      },
    ],
  },
  {
    name: 'commit-of-an-old-term',
    description: 'A leader commits entries of older terms by counting replicas.',
    source: 'PySyncObj 169; liferaft 1.4.0; paper 5.4.2, figure 8',
    file: 'src/raft/log/commitment.js',
    edits: [
      {
        find: 'stored >= state.termStartIndex && stored > state.commitIndex',
        plant: 'stored > state.commitIndex',
      },
    ],
  },
  {
    name: 'defect-stalls-in-silence',
    description: 'When the state machine throws, the replica stops applying entries and reports no error.',
    source: 'sofa-jraft 1246',
    file: 'src/node/apply/applier.js',
    edits: [
      {
        find: '        const outcome = this.#applyFrom(entries, 0);\n',
        plant:
          '        let outcome;\n        try {\n            outcome = this.#applyFrom(entries, 0);\n        }\n        catch {\n            outcome = new Promise(() => { });\n        }\n',
      },
    ],
  },
  {
    name: 'half-is-a-majority',
    description: 'Half of an even number of voters counts as a majority.',
    source: 'hashicorp/raft 163a55f; async-raft d60f1e85',
    file: 'src/raft/membership/quorum.js',
    edits: [{ find: 'descending[voters.length >> 1]', plant: 'descending[(voters.length - 1) >> 1]' }],
  },
  {
    name: 'late-answer-lowers-the-match',
    description: 'A reordered acknowledgement lowers the matchIndex of a follower.',
    source: 'RaftOS 25; PySyncObj 167',
    file: 'src/raft/replication/progress.js',
    edits: [
      {
        find: '    if (matchIndex <= progress.matchIndex)\n        return false;',
        plant: '    if (matchIndex === progress.matchIndex)\n        return false;',
      },
    ],
  },
  {
    name: 'lost-window-stays-full',
    description: 'Lost AppendEntries messages are never resent, so the in-flight window stays full.',
    source: 'etcd 14633',
    file: 'src/raft/replication/heartbeats.js',
    edits: [
      {
        find: 'progress.inDoubt = progress.inflight.some((sent) => sent.round < round && sent.lastIndex > verifiedIndex);',
        plant: '',
      },
    ],
  },
  {
    name: 'old-append-truncates',
    description:
      'A delayed AppendEntries message truncates entries that were appended and acknowledged after it.',
    source: 'RaftOS 26; liferaft 1.4.0',
    file: 'src/raft/replication/append-entries.js',
    edits: [
      {
        find: '    const held = countMatching(state.log, entries);\n    const first = entries[held];\n    if (first === undefined ||',
        plant:
          '    const last = entries[entries.length - 1];\n    if (last !== undefined && last.index < state.log.lastIndex && last.index > state.log.floorIndex)\n        truncateFrom(context, last.index + 1);\n    const held = countMatching(state.log, entries);\n    const first = entries[held];\n    if (first === undefined ||',
      },
    ],
  },
  {
    name: 'previous-entry-not-compared',
    description: 'A follower accepts entries without checking the term of the preceding entry.',
    source: 'WRaft 118; liferaft 1.4.0; paper 5.3',
    file: 'src/raft/replication/append-entries.js',
    edits: [
      {
        find: 'return prevLogIndex < log.floorIndex || termAt(log, prevLogIndex) === prevLogTerm;',
        plant: 'return prevLogIndex <= log.lastIndex;',
      },
    ],
  },
  {
    name: 'received-counts-as-durable',
    description: 'A leader counts the entries that a follower has received, not those that it has persisted.',
    source: 'etcd 14370; NATS 2.12.1',
    file: 'src/raft/replication/replication.js',
    edits: [
      {
        find: '    if (recordMatch(progress, matchIndex)) {',
        plant: '    if (recordMatch(progress, verifiedIndex)) {',
      },
    ],
  },
  {
    name: 'write-of-what-was-cut',
    description: 'A write that completes after a truncation marks the replacement entries as durable.',
    source: 'etcd, the ABA race of asynchronous writes; openraft 1960',
    file: 'src/raft/log/log-changes.js',
    edits: [
      {
        find: '    for (const write of state.writes)\n        if (write.endIndex > end)\n            write.endIndex = end;\n',
        plant: '',
      },
    ],
  },
  {
    name: 'commit-without-a-quorum',
    description: 'A leader commits every entry in its log without waiting for any acknowledgement.',
    source: 'paper 5.3',
    testOnly: true,
    file: 'src/raft/log/commitment.js',
    edits: [
      {
        find: 'export function quorumCommitIndex(state) {',
        plant: 'export function quorumCommitIndex(state) {\n    return state.log.lastIndex;',
      },
    ],
  },
  {
    name: 'repeated-boot-goes-unnoticed',
    description:
      'A leader repeats one rejected append for ever, because a restored directory has the boot number that it knows.',
    source: 'Kontiki 0.3.0',
    file: 'src/raft/replication/heartbeats.js',
    edits: [{ find: 'detectRepeatedBoot(state, progress, from.boot, message);', plant: '' }],
  },
  {
    name: 'rollback-stays-with-a-follower',
    description:
      'Only a follower knows that a member was rolled back. It drops its votes, and no leader replaces it.',
    source: 'Kontiki 0.4.0',
    // The fuzzer needs `--focus old-volume` to find it within a campaign of the zoo.
    testOnly: true,
    file: 'src/raft/replication/boots.js',
    edits: [{ find: 'raiseBoot(state, replica, known?.heardAt ?? null);', plant: '' }],
  },
];
