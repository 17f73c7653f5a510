import { join, resolve } from 'node:path';
import { InvalidOptions } from '../../../common/errors.ts';
import { sharedByCopies } from '../../../platform/copies.ts';
import { listFolder, readFileBytes } from '../../../platform/files/node-file-probes.ts';
import { pathOf } from '../../../platform/files/path-of.ts';
import { messageOf } from '../../../platform/thrown-value.ts';
import { isFolder, type SqlMigration } from '../../base/options.ts';
import { parseSqlFile } from '../../files/sql-file.ts';
import { layoutOf, originalNames, whyTemplate } from './folder-layout.ts';
import { areReadAlike, type Step, type StepList, stepOf, unnamedSteps } from './steps.ts';

// `readMigrations` returns only texts, so the names and the original reading of a folder are kept here.
const folderOfList = sharedByCopies('folderOfList', new WeakMap<object, StepList>());
/** These folders are also recognized in a copy of their list, because old entries would otherwise replay differently. */
const irregularFolders = new Map<string, StepList>();

/**
 * Reads the steps for the option `migrations` from a folder of numbered `.sql` files, or one of drizzle-kit, Prisma,
 * dbmate, goose, golang-migrate, Flyway or Diesel. Pass the array on as it is: the steps of a copy have no names. A file
 * that cannot run, for example because of its encoding, is refused by the state machine once it is pending.
 *
 * @throws InvalidOptions if the folder has no migration, or the error of the file system.
 */
export function readMigrations(folder: string): string[] {
  const paths = listFolder(folder).map((path) => path.replaceAll('\\', '/'));
  const steps = stepsInFolder(paths, (name) => readFileBytes(join(folder, name)));
  if (steps.current.length === 0)
    throw new InvalidOptions([`migrations: ${folder} has no .sql files to run`, ...steps.warnings]);
  if (areReadAlike(steps)) irregularFolders.delete(resolve(folder));
  else irregularFolders.set(resolve(folder), steps);
  return listOf(steps) as string[];
}

/** Like `readMigrations`, for a folder that is the value of an option. @throws InvalidOptions */
function readFolderOption(folder: string | URL): string[] {
  try {
    return readMigrations(pathOf(folder));
  } catch (error) {
    if (error instanceof InvalidOptions) throw error;
    throw new InvalidOptions([`migrations: cannot read the folder: ${messageOf(error)}`]);
  }
}

/** Reads a folder whose files have these relative paths. */
export function stepsInFolder(paths: readonly string[], read: (name: string) => Buffer): StepList {
  // Entries in command format 1 replay with this lossy reading.
  // The text of a step becomes part of the schema, which must not depend on how a checkout ends its lines.
  const textOf = (name: string): string => read(name).toString('utf8').replaceAll('\r\n', '\n');
  const currentStep = (name: string): Step => {
    const { sql, problem, isUnreadable } = parseSqlFile(read(name));
    if (sql === undefined) return { ...stepOf(name, textOf(name), problem), isUnreadable };
    return stepOf(name, sql.replaceAll('\r\n', '\n'), whyTemplate(name, sql));
  };
  const { names, warnings, doubts } = layoutOf(paths, read);
  const current = new Map(names.map((name) => [name, { ...currentStep(name), doubt: doubts.get(name) }]));
  const original = originalNames(paths, read).map((name) => {
    const body = textOf(name);
    return { ...(current.get(name) ?? stepOf(name, body)), body };
  });
  return { current: [...current.values()], original, warnings };
}

/** Returns a value of the option `migrations` for which `stepsOf` gives these steps, also on another thread. */
export function listOf(steps: StepList): SqlMigration[] {
  const list = steps.current.map(({ body }) => body);
  folderOfList.set(list, steps);
  return list;
}

/** Returns the steps of the option `migrations`, with what is known about their files. */
export function stepsOf(list: string | URL | readonly SqlMigration[] | undefined): StepList {
  if (isFolder(list)) return stepsOf(readFolderOption(list));
  if (list === undefined) return { current: [], original: [stepOf(null, '')], warnings: [] };
  for (const folder of [folderOfList.get(list) ?? [], ...[...irregularFolders.values()].reverse()].flat()) {
    const start = list.findIndex((_, from) =>
      folder.current.every(({ body }, at) => list[from + at] === body),
    );
    if (start < 0) continue;
    const [before, after] = [
      unnamedSteps(list.slice(0, start)),
      unnamedSteps(list.slice(start + folder.current.length)),
    ];
    return {
      current: [...before.current, ...folder.current, ...after.current],
      original: [...before.original, ...folder.original, ...after.original],
      warnings: folder.warnings,
    };
  }
  const refused = [...irregularFolders.values()].flatMap(({ current }) =>
    current.filter(({ refusal }) => refusal),
  );
  const steps = unnamedSteps(list);
  const withRefusal = (step: Step): Step => refused.find(({ body }) => body === step.body) ?? step;
  return { ...steps, current: steps.current.map(withRefusal), original: steps.original.map(withRefusal) };
}
