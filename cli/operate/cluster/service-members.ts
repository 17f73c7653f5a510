import type { Admin } from '../../../src/client/index.ts';
import { indexOfConfiguration } from '../../../src/common/placement.ts';
import type { RequestedChange } from '../../../src/index.ts';
import { isJoint, isMember, membersWithId } from '../../../src/raft/membership/configuration.ts';
import type { ClusterContext } from './cluster-command.ts';
import { type ClusterView, clusterViewOf, type GroupView } from './cluster-view.ts';
import { STATUS_TIMEOUT_MS } from './status-report.ts';

export type Verb = 'add' | 'remove' | 'replace' | 'promote' | 'demote';
type Item = NonNullable<RequestedChange[Verb]>[number];

export function viewsOfGroups(
  admin: Admin,
  { connection, service, signal }: ClusterContext,
): Promise<GroupView[]> {
  const timeoutMs = connection.requestTimeoutMs ?? STATUS_TIMEOUT_MS;
  const viewOf = async ({ group }: { readonly group: string }): Promise<GroupView> => ({
    group,
    ...clusterViewOf(await admin.group(group).status({ signal, timeoutMs })),
  });
  return Promise.all(service?.groups.map(viewOf) ?? []);
}

/**
 * Divides a change of a service's members into one for each group. A group is spared what it already has and another group
 * lacks, so the same command finishes an interrupted change. What no group lacks stays, so a leader refuses a mistyped id.
 *
 * A group without a leader comes first, so that the command fails before it has changed another. `default` comes last,
 * because commands find the service through it.
 */
export function changesOfGroups(
  verb: Verb,
  change: RequestedChange,
  views: readonly GroupView[],
): { readonly group: string; readonly change: RequestedChange }[] {
  const items: readonly Item[] = change[verb] ?? [];
  const ordered = views.toReversed().sort((a, b) => Number(a.leader !== null) - Number(b.leader !== null));
  return ordered.flatMap((view) => {
    const left = items.filter(
      (item) => !isDone(verb, item, view) || views.every((one) => isDone(verb, item, one)),
    );
    return left.length === 0 ? [] : [{ group: view.group, change: { [verb]: left } }];
  });
}

/** Whether the group's leader has committed a configuration with the effect of `item`. */
function isDone(verb: Verb, item: Item, { reference, leader, members }: ClusterView): boolean {
  if (leader === null || reference?.role !== 'leader' || reference.change !== null) return false;
  const { configuration, commitIndex } = reference;
  if (isJoint(configuration) || indexOfConfiguration(configuration) > commitIndex) return false;
  const named: { id: string; role?: string | undefined; by?: { id: string } | undefined } =
    typeof item === 'string' ? { id: item } : item;
  const { id, role, by = { id } } = named;
  const listed = membersWithId(configuration, id).length;
  const isVoter = configuration.voters.some((voter) => voter.id === id);
  if (verb === 'remove') return listed === 0;
  if (verb === 'demote' || role === 'learner') return listed > 0 && !isVoter;
  if (verb !== 'replace') return isVoter;
  if (by.id !== id) return listed === 0 && membersWithId(configuration, by.id).length > 0;
  const running = members.find((member) => member.id === id)?.status ?? null;
  return listed === 1 && running !== null && isMember(configuration, running);
}
