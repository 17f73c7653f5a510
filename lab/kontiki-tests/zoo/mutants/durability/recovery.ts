import type { Mutant } from '../../mutant.ts';

/** Bugs in the repair of damage, in quarantine, and in the offline tools. */
export const recoveryMutants: readonly Mutant[] = [
  {
    name: 'scrub-reads-nothing',
    description: 'A scrub walks over the blocks of a log without reading them.',
    source: 'docs/reference/damage.md',
    file: 'src/storage/disk/log/scrub.js',
    edits: [{ find: '!(await log.check(piece))', plant: 'false' }],
  },
  {
    name: 'damaged-segment-keeps-its-index',
    description:
      'The index of a segment is still trusted after one of its blocks has turned out to be damaged.',
    source: 'docs/internals/decisions/0013',
    file: 'src/storage/disk/backends/segment-index.js',
    edits: [{ find: 'this.#rename(segment, { toSuspect: true })', plant: 'Promise.resolve()' }],
  },
  {
    name: 'second-hard-state-copy-unused',
    description: 'A replica gives up its term and vote when only their first copy is damaged.',
    source: 'Protocol-aware recovery, FAST 2018',
    file: 'src/storage/disk/metadata/hard-state-file.js',
    edits: [{ find: 'if (isSlot(b))\n        return b;', plant: '' }],
  },
  {
    name: 'quarantine-keeps-the-incarnation',
    description: 'A replica that has quarantined its data continues as the same member, with an empty log.',
    source: 'docs/internals/decisions/0012',
    file: 'src/storage/disk/file-storage.js',
    edits: [
      {
        find: '{ ...newIdentity(settings, request.id), clusterId }',
        plant: '{ ...newIdentity(settings, request.id), ...found.identity, boot: 0 }',
      },
    ],
  },
  {
    name: 'hosted-group-is-never-quarantined',
    description: 'A hosted group that has lost its compaction point refuses to open, instead of rejoining.',
    source: 'docs/reference/groups.md',
    file: 'src/host/group-storage.js',
    edits: [{ find: 'request.putAside === true && ', plant: 'false && ' }],
  },
  {
    name: 'rolled-back-storage-is-wiped',
    description: 'A replica that learns of its rollback deletes its log instead of quarantining it.',
    source: 'Kontiki 0.4.0',
    file: 'src/node/membership/cluster-startup.js',
    edits: [{ find: "hasNothingToKeep ? null : 'it was copied or rolled back'", plant: 'null' }],
  },
  {
    name: 'quarantine-loses-the-identity',
    description:
      'A quarantined storage lacks its identity file, without which none of its files can be read.',
    source: 'docs/reference/damage.md',
    file: 'src/storage/disk/recovery/quarantine.js',
    edits: [{ find: 'await copyIdentity(disk, directory, folder);', plant: '' }],
  },
  {
    name: 'verify-calls-a-torn-write-damage',
    description: '`kontiki verify` reports the remains of an interrupted write as damage.',
    source: 'docs/reference/recovery.md',
    file: 'src/storage/offline/inspection.js',
    edits: [{ find: "found.stray.all === 'torn'", plant: 'false' }],
  },
  {
    name: 'recovery-from-the-shortest-log',
    description: '`kontiki recover` chooses the survivor whose log is the least up to date.',
    source: 'Raft paper 5.4.1',
    file: 'src/storage/offline/choose-survivor.js',
    edits: [{ find: 'compareLogs(log, best) <= 0', plant: 'compareLogs(log, best) >= 0' }],
  },
  {
    name: 'recovery-drops-the-sessions',
    description: '`kontiki recover` turns session entries into no-ops, as it does with configurations.',
    source: 'docs/reference/recovery.md',
    file: 'src/storage/offline/new-cluster.js',
    edits: [{ find: "entry.kind !== 'configuration'", plant: "entry.kind === 'command'" }],
  },
  {
    name: 'restore-skips-the-checksum',
    description: '`kontiki restore` does not compare the checksum at the end of a backup.',
    source: 'docs/guide/operations.md',
    file: 'src/storage/offline/backup-file.js',
    edits: [{ find: '!encodeBackupTrailer(digest).equals(trailer)', plant: 'false' }],
  },
  {
    name: 'adopted-group-keeps-its-old-identity',
    description: '`kontiki adopt` does not record the incarnation with which the member was restored.',
    source: 'docs/internals/identity.md',
    file: 'src/host/adopt-group.js',
    edits: [
      { find: "use: 'live', incarnation, clusterId", plant: "use: 'live', incarnation: null, clusterId" },
    ],
  },
  {
    name: 'client-misses-the-restore',
    description: 'A client keeps waiting for its cluster after a restored one has taken over the addresses.',
    source: 'found by review of Kontiki',
    file: 'src/client/obstacle.js',
    edits: [{ find: 'deciding !== undefined', plant: 'false' }],
  },
];
