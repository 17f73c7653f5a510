import type { GroupAction } from '../../../model/scenario/feature-specs.ts';
import type { Fault } from '../../../model/scenario/scenario.ts';
import { expecting, keyword, otherGroupName, section, selector } from '../../../model/scenario/settings.ts';

const actions = [
  'close',
  'remove',
  'recreate',
  'fail-snapshots',
  'leave',
  'demote',
] as const satisfies readonly GroupAction[];

/** The schema of a fault that affects one of the groups of a host. */
export const group = section({
  name: otherGroupName().describe('The group: `g2`, `g3` and so on. The first group cannot be named.'),
  do: keyword(actions).describe(
    '`close` closes the replica, and opens it again when the fault ends. `remove` also deletes its data, so that it rejoins as a new server. ' +
      '`recreate` removes the group from all hosts, and creates an empty group of the same name when the fault ends. ' +
      "`fail-snapshots` fails every access to the replica's snapshot folder. " +
      '`leave` removes the first of the hosts from the membership and deletes its replica, and adds it again when the fault ends. ' +
      '`demote` makes it a learner until then. Both need three voters.',
  ),
  on: selector.optional().describe('The hosts whose replica of the group is affected. Default: all.'),
})
  .refine(
    (fault) => fault.do !== 'recreate' || fault.on === undefined,
    expecting('no `on`: a group is recreated on all hosts', 'on'),
  )
  .transform(
    ({ name, do: action, on }): Fault => ({ kind: 'group', group: name, action, on: on ?? { kind: 'all' } }),
  )
  .describe('Closes, removes, recreates or disrupts one of several `groups`, while the others keep running.');
