import { z } from 'zod';
import type { Contradiction, PartialScenario } from '../../scenario/checks/partial-scenario.ts';
import type { Fault } from '../../scenario/scenario.ts';
import { flag, integer, keyword, section, selector } from '../../scenario/settings.ts';
import { serviceParts } from './parts/list.ts';

export const service = section({
  sql: flag().default(true).describe('Whether the instances have an SQL database, and make transfers in it.'),
  jobs: flag().default(true).describe('Whether the instances share a scheduled job.'),
  clients: integer(0, 9)
    .optional()
    .describe(
      'The number of further instances with the role `client`, which take turns on the machines. Default: 0.',
    ),
  ...Object.fromEntries(serviceParts.flatMap(({ settings = {} }) => Object.entries(settings))),
})
  .optional()
  .describe(
    'Each process also runs an instance of a service, as `start()` creates it. Only in the simulator.',
  );

const deploy = section({
  on: selector.describe('The instances that are restarted, one after another.'),
  migrations: z
    .array(integer(1, 999), { error: 'a list of numbers, such as [20, 30]' })
    .default([])
    .describe(
      "The numbers of the release's migration files, besides the initial one. Files sort by their numbers.",
    ),
  renamed: flag()
    .default(false)
    .describe('Whether these files have other names, with the same numbers and texts.'),
  doubtful: keyword(['undo', 'copy', 'space'])
    .optional()
    .describe(
      'Adds a file that must be held back: one with an undo section, a copy, or one with a non-breaking space.',
    ),
  'lose-database': flag().default(false).describe('Whether the SQLite files are deleted before the start.'),
})
  .transform(
    ({ 'lose-database': losesDatabase, ...rest }): Fault => ({ kind: 'deploy', losesDatabase, ...rest }),
  )
  .describe(
    'Closes instances of `workload.service`, and starts a release on them. This step takes no `for`.',
  );

const writer = section({
  on: selector.describe('The instances whose writers are affected.'),
  do: keyword(['kill', 'fail-trial']).describe(
    '`kill` ends the process now. `fail-trial` makes its next trial, or statement of a transaction, exceed the time limit.',
  ),
})
  .transform(({ on, do: action }): Fault => ({ kind: 'writer', on, action }))
  .describe(
    'Injects a fault into the processes that write the database of `workload.service`. This step takes no `for`.',
  );

const restore = section({
  on: selector.describe('The machines, of which one with a ready instance supplies the data.'),
  source: keyword(['backup', 'survivor', 'memory'])
    .default('backup')
    .describe(
      "`backup` calls `cluster.backup`. `survivor` copies a member's directory, for `kontiki recover`. `memory` waits until the faults have ended, deletes the directories of all running members, and then takes a backup.",
    ),
})
  .transform((step): Fault => ({ kind: 'restore', ...step }))
  .describe(
    'Takes data from `workload.service`, from which the whole service is restored after the faults. This step takes no `for`.',
  );

const deleteDirectory = section({
  on: selector.describe('The members whose directories are deleted, if they are ready.'),
})
  .transform(({ on }): Fault => ({ kind: 'delete-directory', on }))
  .describe('Deletes the logs and snapshots of `workload.service` while it runs. This step takes no `for`.');

export const steps = {
  deploy: deploy.optional(),
  writer: writer.optional(),
  restore: restore.optional(),
  'delete-directory': deleteDirectory.optional(),
  ...Object.fromEntries(serviceParts.flatMap((part) => Object.entries(part.steps ?? {}))),
};

/** These settings bypass the links of the service, or observe all nodes and files of a process. */
const excludedSettings = [
  ['cluster', 'groups'],
  ['cluster', 'spares'],
  ['network', 'tcp'],
] as const;
/** After these steps, an operator would have to change the members of the service too. */
const excludedFaults: readonly Fault['kind'][] = ['membership', 'drill'];

export function findConflicts({ written, timeline }: PartialScenario): Contradiction[] {
  const pathsOf = (isMeant: (fault: Fault) => boolean): Contradiction['path'][] =>
    timeline.filter(({ step }) => isMeant(step.fault)).map(({ faultPath }) => faultPath);
  if (written.workload.service === undefined)
    return pathsOf(({ kind }) => kind in steps).map((path) => ({
      path,
      expected: 'this only with `workload.service`',
    }));
  return [
    ...excludedSettings.filter(([part, key]) => written[part][key] !== undefined),
    ...pathsOf((fault) => excludedFaults.includes(fault.kind)),
  ].map((path) => ({ path, expected: 'this only without `workload.service`' }));
}
