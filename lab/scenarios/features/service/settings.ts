import { z } from 'zod';
import type { Fault } from '../../../model/scenario/scenario.ts';
import { flag, integer, keyword, replicaIds, section, selector } from '../../../model/scenario/settings.ts';
import { serviceParts } from './parts/list.ts';
import { mistakes } from './schema.ts';

export const service = section({
  alone: flag()
    .optional()
    .describe(
      "Runs the service in place of the key-value cluster. The workload's clients then call its instances, and selectors, the report and `expect` refer to its group `sql`, or to `default` without SQL. Default: false.",
    ),
  sql: flag().default(true).describe('Whether the instances have an SQL database, and make transfers in it.'),
  jobs: flag().default(true).describe('Whether the instances share a scheduled job.'),
  clients: integer(0, 9)
    .optional()
    .describe(
      'The number of further instances with the role `client`, which take turns on the machines. Default: 0.',
    ),
  'clients-on': replicaIds()
    .optional()
    .describe('The machines of those clients, which may be spares. Default: those of the first members.'),
  isolate: flag().optional().describe('Starts the instances with `onGroupFailure: isolate`. Default: false.'),
  ...Object.fromEntries(serviceParts.flatMap(({ settings = {} }) => Object.entries(settings))),
})
  .transform(({ 'clients-on': clientsOn, ...rest }) => ({ ...rest, ...(clientsOn && { clientsOn }) }))
  .optional()
  .describe('Each machine runs an instance of a service, as `start()` creates it. Only in the simulator.');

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
  doubtful: keyword(mistakes)
    .optional()
    .describe(
      'Adds a file that must be held back: one with an undo section, a copy, one with a non-breaking space, one that fails, one that uses the time zone, a squash under a new name, or one that has taken the name of an applied file.',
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
  faults: flag()
    .optional()
    .describe(
      'Whether the restored members of this run suffer power cuts and partitions while they start. Default: false.',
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
