import type { Mutant } from '../../mutant.ts';

const COMPARISON = 'src/sqlite/migrations/steps/comparison.js';

/** Bugs in the service and its migrations. The scenarios of `generateService` detect them, which are a small share of the fuzzer's. */
export const serviceMutants: readonly Mutant[] = [
  {
    name: 'migration-is-known-by-position',
    description:
      'A merged migration that sorts before an applied one is skipped, and the last one runs again.',
    source: 'Kontiki 0.3.0',
    testOnly: true,
    file: COMPARISON,
    edits: [{ find: '({ identities }) => identities.length === 0', plant: '() => true' }],
  },
  {
    name: 'renamed-migration-is-not-recognized',
    description: 'An applied migration whose file was renamed counts as a new one.',
    source: 'docs/reference/migrations.md: an applied text under a new name',
    testOnly: true,
    file: COMPARISON,
    edits: [{ find: 'this.#matchBy(({ hash }) => hash)', plant: '[]' }],
  },
  {
    name: 'doubtful-migration-runs',
    description: 'A copied file, or one with an undo section, runs without a confirmation.',
    source: 'Kontiki 0.4.0',
    testOnly: true,
    file: 'src/sqlite/migrations/steps/plans.js',
    edits: [{ find: 'return doubt === undefined ?', plant: 'return true ?' }],
  },
  {
    name: 'confirmed-migration-stays-held',
    description: 'A doubtful migration never runs, although its author has confirmed it.',
    source: 'docs/reference/migrations.md: doubtful steps',
    testOnly: true,
    file: 'src/sqlite/files/doubtful-sql.js',
    edits: [{ find: 'named === (name ?? UNNAMED)', plant: 'false' }],
  },
  {
    name: 'service-does-not-apply-migrations',
    description: 'A service waits for an operator although all members have a new migration.',
    source: 'docs/reference/migrations.md: a service applies a step by itself',
    testOnly: true,
    file: 'src/service/member.js',
    edits: [{ find: "versionActivation: 'automatic'", plant: "versionActivation: 'explicit'" }],
  },
  {
    name: 'sql-client-stays-busy-after-a-timeout',
    description:
      'Once a command of an SQL client has timed out, all its transactions fail until it is restarted.',
    source: 'A review of Kontiki 0.5.0',
    file: 'src/sqlite/database/client/cluster-link.js',
    edits: [
      {
        find: 'session?.giveUp(sequence);',
        plant: "session?.giveUp(sequence); this.isBroken ||= error.reason === 'timed-out';",
      },
      {
        find: 'const sentAt = this.clock.now();',
        plant: 'if (isTransaction && this.isBroken) break; const sentAt = this.clock.now();',
      },
    ],
  },
  {
    name: 'wiped-group-stays-closed',
    description: 'A member that is put back to an old copy of its volume promises to rejoin, and never does.',
    source: 'Kontiki 0.3.0; etcd#13509',
    testOnly: true,
    file: 'src/host/placed-groups.js',
    edits: [
      { find: 'if (startup !== null)', plant: 'if (startup !== null && putAside === undefined)' },
      {
        find: '!instance.registry.wasRemoved(group)',
        plant: "(instance.registry.recordOf(group)?.use ?? 'live') === 'live'",
      },
    ],
  },
  {
    name: 'deleted-directory-goes-unnoticed',
    description:
      'A member whose directory was deleted stays ready, and acknowledges writes that no restart finds.',
    source: 'Kontiki 0.4.0; etcd#13521',
    testOnly: true,
    file: 'src/storage/disk/directory-watch.js',
    edits: [{ find: 'if (what === null || this.#isStopped)', plant: 'if (true)' }],
  },
  {
    name: 'last-copy-starts-afresh',
    description: 'A member whose directory was deleted restarts, although no intact majority has its data.',
    source: 'docs/reference/damage.md: a deleted directory',
    testOnly: true,
    file: 'src/node/repair/lost-directory.js',
    edits: [{ find: '!isQuorum(configuration, hasVouched)', plant: 'this.#round < ROUNDS' }],
  },
  {
    name: 'backup-takes-the-oldest-last-copy',
    description: 'After the loss of all directories, a backup comes from the member that stopped first.',
    source: 'docs/reference/damage.md: a deleted directory',
    testOnly: true,
    file: 'src/service/backup/last-copy.js',
    edits: [{ find: 'usable.toSorted((a, b)', plant: 'usable.toSorted((b, a)' }],
  },
  {
    name: 'client-instance-reads-locally',
    description:
      'An instance without a replica treats the last of its endpoints as its own member, and reads from it without a barrier.',
    source: 'docs/reference/service.md: clients',
    testOnly: true,
    file: 'src/service/roles/remote-members.js',
    edits: [
      { find: 'settings.members ?? [],', plant: "settings.members.slice(-1), readConsistency: 'local'," },
      {
        find: 'return clientSettings({',
        plant: 'return ((all) => ({ ...clientSettings(all), usesOnlySeeds: true }))({',
      },
    ],
  },
  {
    name: 'backup-saves-coordination-last',
    description: 'A backup records a job as done, and lacks its SQL writes.',
    source: 'docs/reference/recovery.md: the backup of a service',
    testOnly: true,
    file: 'src/service/backup/backup-stream.js',
    edits: [{ find: 'inBackupOrder(unordered)', plant: 'inBackupOrder(unordered).reverse()' }],
  },
  {
    name: 'restore-sets-no-token-floor',
    description: 'A restore adds only `restoreJump`, so two restores of one backup grant the same tokens.',
    source: 'docs/reference/recovery.md: the floor for fencing tokens',
    testOnly: true,
    file: 'src/service/backup/token-floor.js',
    edits: [{ find: 'jumpsBy(tokenFloor - lastToken)', plant: 'jumpsBy(replayed.restoreJump)' }],
  },
  {
    name: 'restore-waits-for-no-lease',
    description:
      'A restore waits only for the locks that its data shows, so a later one gets a second holder.',
    source: 'docs/reference/recovery.md: leases of the former cluster',
    testOnly: true,
    file: 'src/service/backup/lease-wait.js',
    edits: [{ find: 'forLocksMs = Math.max(DEFAULT_TTL_MS, ', plant: 'forLocksMs = Math.max(0, ' }],
  },
  {
    name: 'restore-leaves-a-single-group-unchanged',
    description: 'A single group gets neither a floor for its tokens nor a wait for its leases.',
    source: 'docs/reference/recovery.md: the floor for fencing tokens',
    testOnly: true,
    file: 'src/service/backup/single-group.js',
    edits: [{ find: 'await holdsCoordination(state)', plant: 'false' }],
  },
  {
    name: 'service-client-needs-the-sql-leader',
    description: 'A client that cannot reach the leader of SQL calls no follower, and stays ready.',
    source: 'docs/reference/service.md: clients',
    testOnly: true,
    file: 'src/client/cluster-view.js',
    edits: [
      {
        find: 'const links = this.#preferred(knowsLeader);',
        plant:
          "if (this.#settings.group === 'sql' && !this.#settings.usesOnlySeeds) return this.leaderLink; const links = this.#preferred(knowsLeader);",
      },
    ],
  },
  {
    name: 'service-stays-ready',
    description: 'An instance that has started always passes its readiness probe.',
    source: 'docs/guide/service.md: probes and shutdown',
    testOnly: true,
    file: 'src/service/service.js',
    edits: [
      {
        find: 'async readiness() {',
        plant: 'async readiness() { if (this.#isStarted) return healthOf(null);',
      },
    ],
  },
  {
    name: 'service-stays-unready',
    description: 'An instance that has started never passes its readiness probe.',
    source: 'docs/guide/service.md: probes and shutdown',
    testOnly: true,
    file: 'src/service/service.js',
    edits: [
      {
        find: 'async readiness() {',
        plant: "async readiness() { if (this.#isStarted) return healthOf('busy');",
      },
    ],
  },
  {
    name: 'service-ignores-isolate',
    description: 'The failure of one group closes a service that should isolate it.',
    source: 'docs/reference/service.md: when a group fails',
    testOnly: true,
    file: 'src/service/replicas/stopped-groups.js',
    edits: [{ find: "!isolates || group === 'default'", plant: 'true' }],
  },
  {
    name: 'memory-guard-ignores-peers',
    description: 'A member admits puts by its own heap alone.',
    source: 'docs/reference/memory.md: keys',
    testOnly: true,
    file: 'src/node/memory/memory-guard.js',
    edits: [{ find: 'body.length >= 8', plant: 'false' }],
  },
  {
    name: 'service-leaves-its-host-open',
    description: 'A service reports that it has closed while its replicas still run.',
    source: 'docs/guide/service.md: probes and shutdown',
    testOnly: true,
    file: 'src/service/member.js',
    edits: [{ find: 'await this.#host?.close();', plant: '' }],
  },
];
