import { size } from '../../../../model/scenario/settings.ts';
import type { Settings } from '../../../generators/document.ts';
import { pick } from '../../../generators/families.ts';
import type { ServicePart } from './contract.ts';

/** Aims at the safety arguments of SQLite's files. `SqlPremises` and the model of the driver check their premises. */
export const databaseFiles: ServicePart = {
  name: 'database files',
  settings: {
    checkpoint: size('32KiB')
      .optional()
      .describe(
        "The size of SQLite's write-ahead log at which a checkpoint is due. Default: that of Kontiki, 4MiB.",
      ),
  },
  situations: {
    'src/sqlite/files/wal-database.js': {
      'a checkpoint waits for a snapshot or a digest': [
        'for (const hold of this.#holds)',
        'this.#holds.size > 0',
      ],
    },
    'src/sqlite/files/state-directory.js': {
      'a restored database replaces the current one': 'async #installReady() {',
      'a database opens with the WAL of a crash': [
        'const hasOnlyWal =',
        "fileSizeOf(this.currentPath + '-wal') > 0",
      ],
    },
    'src/sqlite/state/open-state.js': {
      'a refused command shares its transaction with earlier entries': [
        'this.#control.undo.run();',
        'this.#staged !== null',
      ],
      'a local error ends the shared transaction': 'this.#failure ??= { error, isDamage };',
      'earlier entries are committed to switch foreign keys': [
        'if (areKeysOff !== this.#areKeysOff) {',
        'this.#isInTransaction',
      ],
    },
  },
  generate(random, document) {
    const service = {
      checkpoint: pick(random, ['64KiB', '256KiB', '4MiB']),
      ...(document.workload.service as Settings),
    };
    return { ...document, workload: { ...document.workload, service } };
  },
  simulate({ run, spec, hasSql }) {
    const checker = {
      name: 'sql-files-sound',
      property:
        'A crash neither damages the database nor loses what was synced, nothing is committed after a failed write, and later commits do not change a snapshot.',
      hasExamined: hasSql,
    };
    return {
      checkers: [checker],
      options(options, { machine: { id, sqlFiles } }) {
        sqlFiles.checkpointBytes = spec.checkpoint;
        sqlFiles.onViolation = (message) => run.report(checker.name, `on ${id}, ${message}`);
        return options;
      },
    };
  },
};
