import type { Mutant } from '../../mutant.ts';

/** Bugs in durability, recovery and locking of the data directory. */
export const storageMutants: readonly Mutant[] = [
  {
    name: 'acknowledge-before-sync',
    description: 'A block is acknowledged while its fsync is still in progress.',
    source: 'NATS 2.12.1; fsyncgate',
    instrument: 'certify',
    file: 'src/storage/disk/backends/files.js',
    edits: [
      {
        find: '        await syncing;\n        return locations;',
        plant: '        void syncing;\n        return locations;',
      },
    ],
  },
  {
    name: 'cut-and-append-in-two-writes',
    description:
      'Conflicting entries are truncated in one write, and their replacements appended in a second.',
    source: 'async-raft 9540c904',
    instrument: 'certify',
    file: 'src/storage/disk/log/group-log.js',
    edits: [
      {
        find: '    write(request) {',
        plant:
          '    async write(request) {\n        if (request.cutFrom !== undefined && request.entries.length > 0) {\n            const { writeId, entries } = request;\n            await this.write({ ...request, entries: [] });\n            return this.write({ writeId, entries });\n        }',
      },
    ],
  },
  {
    name: 'damage-taken-for-a-torn-tail',
    description:
      'Recovery truncates the log at the first damaged block, even if that block was acknowledged.',
    source: 'Protocol-aware recovery, FAST 2018; NATS 2.12.1',
    instrument: 'certify',
    file: 'src/storage/disk/recovery/recover.js',
    edits: [
      {
        find: '    const { floor } = records;\n    const first',
        plant:
          "    const intactBlocks = records.blocks.filter(({ intact }) => intact).sort((a, b) => a.number - b.number);\n    const prefix = intactBlocks.filter(({ number }, position) => number === (intactBlocks[0]?.number ?? 1) + position);\n    records = { ...records, blocks: prefix, stray: 'none', markedNumber: prefix.at(-1)?.number ?? 0 };\n    const { floor } = records;\n    const first",
      },
    ],
  },
  {
    name: 'deleted-before-its-floor',
    description: 'Compaction deletes blocks before the new compaction point is durable.',
    source: 'found by review of Kontiki',
    instrument: 'certify',
    file: 'src/storage/disk/file-storage-instance.js',
    edits: [
      {
        find: '        const { directory, platform } = this.#settings;\n        await writeFloor(',
        plant:
          '        const { directory, platform } = this.#settings;\n        for (const { shard } of this.#shards)\n            await shard.backend.dropBelow(group, floor.lowestNumber);\n        await writeFloor(',
      },
    ],
  },
  {
    name: 'rename-without-directory-sync',
    description: 'A rename is treated as durable without an fsync of the directory.',
    source: 'sofa-jraft 480 and 481',
    instrument: 'certify',
    file: 'src/storage/disk/format/record.js',
    edits: [
      {
        find: '    await disk.rename(tempPath, path);\n    await disk.syncDirectory(target.directory);',
        plant: '    await disk.rename(tempPath, path);',
      },
    ],
  },
  {
    name: 'sync-never-asked-for',
    description: 'Blocks are acknowledged without an fsync, so a power loss discards them.',
    source: 'Redis with appendfsync no; a common mistake in embedded logs',
    instrument: 'processes',
    file: 'src/storage/disk/backends/files.js',
    edits: [{ find: 'const syncing = segment.file.sync();', plant: 'const syncing = Promise.resolve();' }],
  },
  {
    name: 'sync-tried-again',
    description: 'A failed fsync is retried, and the data lost in the first attempt is treated as durable.',
    source: 'fsyncgate; sofa-jraft 1241',
    file: 'src/storage/disk/backends/files.js',
    edits: [
      {
        find: 'const syncing = segment.file.sync();',
        plant: 'const syncing = segment.file.sync().catch(() => segment.file.sync());',
      },
    ],
  },
  {
    name: 'term-and-vote-in-two-writes',
    description: 'The term is persisted in one write, and the vote of that term in a second.',
    source: 'hashicorp/raft, persistVote',
    instrument: 'certify',
    file: 'src/storage/disk/metadata/hard-state-file.js',
    edits: [
      {
        find: '    write(group, hardState) {',
        plant:
          '    async write(group, hardState) {\n        if (hardState.votedFor !== null)\n            await this.write(group, { ...hardState, votedFor: null });',
      },
    ],
  },
  {
    name: 'two-processes-on-one-directory',
    description: 'The data directory is not locked, so two processes can write to it at once.',
    source: 'a supervisor that starts a program twice',
    instrument: 'processes',
    file: 'src/platform/files/node-lock.js',
    edits: [
      {
        find: 'export async function lock(directory, { unchanged = false } = {}) {',
        plant:
          'export async function lock(directory, { unchanged = false } = {}) {\n    return { release: async () => {} };',
      },
    ],
  },
  {
    name: 'only-last-compression-awaited',
    description: 'A batch of several groups is written as soon as the last of them has been compressed.',
    source: 'written for the tests of compressed batches',
    file: 'src/storage/disk/log/batch.js',
    edits: [{ find: 'this.packing = Promise.all([this.packing, packed]);', plant: 'this.packing = packed;' }],
  },
  {
    name: 'deleted-before-moved',
    description: 'Old segment files are deleted before their live entries have been moved to a newer file.',
    source: 'written for the tests of segment reclamation',
    instrument: 'certify',
    testOnly: true,
    file: 'src/storage/disk/log/reclaim-files.js',
    edits: [
      {
        find: 'const moving = shard.submitFill(',
        plant:
          'for (const { highest } of backend.pinnedFiles())\n            for (const [group, number] of highest)\n                await backend.dropBelow(group, number + 1);\n        const moving = shard.submitFill(',
      },
    ],
  },
];
