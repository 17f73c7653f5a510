import type { Mutant } from '../../mutant.ts';

/** Few scenarios of a general campaign have an archive. */
const common = { source: 'docs/reference/archive.md', testOnly: true } as const;

export const archiveMutants: readonly Mutant[] = [
  {
    ...common,
    name: 'moment-is-not-synced',
    description: 'The archive goes on before its moment is durable.',
    file: 'src/service/archive/recorder.js',
    edits: [{ find: 'await open.file.sync();\n            open.hasMoment', plant: 'open.hasMoment' }],
  },
  {
    ...common,
    name: 'archive-file-has-no-durable-name',
    description: 'The folder is not synced after a new file of entries is created.',
    file: 'src/service/archive/recorder.js',
    edits: [{ find: 'await this.#folder.disk.syncDirectory(this.#folder.path);', plant: '' }],
  },
  {
    ...common,
    name: 'moment-is-dated-before-its-barriers',
    description: 'The date of a moment is read before its barriers.',
    file: 'src/service/archive/follower.js',
    edits: [
      { find: 'const time = this.#readClock();', plant: '' },
      {
        find: 'const beganAt = clock.now();',
        plant: 'const beganAt = clock.now(), time = this.#readClock();',
      },
    ],
  },
  {
    ...common,
    name: 'hold-is-not-passed-on',
    description: 'Only the member that the archive calls holds its log.',
    file: 'src/node/snapshots/log-holds.js',
    edits: [{ find: 'this.#negotiation.send(member, TOPIC, body);', plant: ';' }],
  },
  {
    ...common,
    name: 'hold-never-expires',
    description: 'The members hold their logs for an archive that is gone.',
    file: 'src/node/snapshots/log-holds.js',
    edits: [{ find: 'now - reportedAt < HOLD_MS ? from : []', plant: 'from' }],
  },
  {
    ...common,
    name: 'archive-deletes-within-its-period',
    description: 'A backup within the period of `keepMs` replaces the older ones.',
    file: 'src/service/archive/retention.js',
    edits: [{ find: 'startOf(one) <= oldestRunMs', plant: 'true' }],
  },
  {
    ...common,
    name: 'past-rows-outlive-a-clear',
    description: '`rows --at` shows the rows of the backup that a later entry has cleared.',
    file: 'src/service/archive/rows/past-rows.js',
    edits: [{ find: 'overlay?.isCleared || ', plant: '' }],
  },
  {
    ...common,
    name: 'undo-replaces-a-later-write',
    description: 'An undo writes a row that no longer has the value of the mistaken entry.',
    file: 'src/definition/replica/admin/undo.js',
    edits: [{ find: 'digestOfRow(stored) === expected', plant: 'expected !== null' }],
  },
];
