import type { Fault } from '../../../model/scenario/scenario.ts';
import {
  expecting,
  flag,
  keyword,
  otherGroupName,
  section,
  selector,
} from '../../../model/scenario/settings.ts';

/** The schema of a recovery drill. */
export const drill = section({
  on: selector.describe('The replicas whose directories are copied, or the replica that takes the backup.'),
  do: keyword(['verify', 'recover', 'restore', 'empty']).describe(
    '`verify` checks the copies with `kontiki verify`. `recover` also replaces the cluster with one that `kontiki recover` creates from them. ' +
      '`restore` replaces it with one that `kontiki restore` creates from the backup. `empty` erases all disks instead, and needs `workload.coordination` and a single group.',
  ),
  group: otherGroupName()
    .optional()
    .describe(
      'The group, if there are several. `kontiki adopt` moves it into each host. Default: the first.',
    ),
  interrupted: flag()
    .default(false)
    .describe('A power loss interrupts each tool at a random moment, and the operator runs it again.'),
  client: keyword(['fail', 'follow'])
    .optional()
    .describe('An external client with this `whenClusterChanges` option outlives the old cluster.'),
})
  .refine(
    (fault) => fault.do !== 'verify' || (fault.client === undefined && !fault.interrupted),
    expecting('`recover`, `restore` or `empty` together with `client` or `interrupted`', 'do'),
  )
  .transform(
    ({ on, do: action, group = null, interrupted, client = null }): Fault => ({
      kind: 'drill',
      on,
      action,
      group,
      interrupted,
      client,
    }),
  )
  .describe(
    'Copies data directories as a crash would leave them, or takes a backup. After the run, an operator uses the offline tools on that data. ' +
      'Only the last `recover`, `restore` or `empty` replaces the cluster. This step takes no `for`.',
  );
