import type { OpenDatabase } from '../../../../src/platform/database.ts';
import { levelError, SimulatedDatabase } from '../../../worlds/world/simulated/database/database.ts';
import { normalizePath } from '../../../worlds/world/simulated/disk/file-tree.ts';
import type { DiskModel } from './disk-model.ts';
import type { Process } from './process.ts';
import { RecordedDatabase } from './recorded-database.ts';

/** Creates one process's simulated LevelDB, backed by a disk model. */
export function modelDatabases(model: DiskModel, process: Process): OpenDatabase {
  const takesTime = model.onRecord !== null;
  return (given) => {
    const directory = normalizePath(given);
    return new SimulatedDatabase({
      directory,
      name: 'it',
      fits: () => true,
      recordBytes: () => {},
      submit: (operation) => {
        const syncs = operation.kinds.includes('sync');
        const body = (): ReturnType<typeof operation.apply> => {
          const before = model.databases.get(directory)?.batchCount ?? 0;
          const result = operation.apply();
          const database = model.databases.get(directory);
          if (database !== undefined && database.batchCount > before) {
            model.writtenToDatabase(directory, { changes: database.lastBatchSize, synced: syncs });
          }
          return result;
        };
        return process.sync(takesTime && syncs, body);
      },
      claim: ({ createIfMissing }) => {
        if (!process.lock(`${directory}/LOCK`)) {
          throw levelError('LEVEL_LOCKED', `IO error: lock ${directory}/LOCK: already held by process`);
        }
        let database = model.databases.get(directory);
        if (database === undefined && !createIfMissing) {
          throw new Error(`Invalid argument: ${directory}: does not exist (create_if_missing is false)`);
        }
        if (database?.opens === false) {
          process.unlock(`${directory}/LOCK`);
          throw levelError('LEVEL_CORRUPTION', `Corruption: ${directory}: missing files`);
        }
        database ??= new RecordedDatabase({ batches: [], opens: true });
        model.databases.set(directory, database);
        return database;
      },
      release: () => process.unlock(`${directory}/LOCK`),
    });
  };
}
