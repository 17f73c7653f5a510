import { MembershipRefused } from '../../../../src/common/errors.ts';
import type { RaftNode } from '../../../../src/node/raft-node.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import { newcomersOf } from '../../../worlds/faults/membership.ts';
import type { ResolvedChange } from '../../../worlds/faults/world.ts';
import { Cluster, MEMBERSHIP_TIMEOUT_MS } from '../../../worlds/world/cluster.ts';
import { requestedChange, settledConfiguration } from '../../../worlds/world/membership/admin-calls.ts';
import { Operator } from '../../../worlds/world/membership/operator.ts';
import type { SimulatedRun } from '../../../worlds/world/simulated/extension.ts';
import type { Deployment } from './deployment.ts';
import type { ObservedGroup } from './observed-group.ts';

/**
 * Changes the members of one group after another, as `kontiki member` does. The operator forgets to stop a removed member, so
 * that keeps its disk and its callers, and returns if its machine was down.
 */
export async function changeMembers(
  run: SimulatedRun,
  deployment: Deployment,
  groups: readonly ObservedGroup[],
  change: ResolvedChange,
): Promise<void> {
  for (const id of newcomersOf(change)) deployment.add(id);
  for (const group of groups)
    await new Promise((resolve) => operatorOf(run, deployment, group).change(change, resolve));
  for (const id of leaversOf(change)) deployment.members.delete(id);
}

export const leaversOf = ({ remove, replace }: ResolvedChange): NodeId[] => [
  ...remove,
  ...replace.map(({ id }) => id),
];

function operatorOf(
  { cluster, simulation, scenario, report }: SimulatedRun,
  deployment: Deployment,
  { name, view }: ObservedGroup,
): Operator {
  const nodeOn = (id: NodeId | null): RaftNode<unknown, unknown, unknown, unknown> | null =>
    id === null ? null : (deployment.memberOn(id).host?.nodes.get(name) ?? null);
  const incarnationOf = (id: NodeId): string | undefined => nodeOn(id)?.status().incarnation;
  const reporterFor = (checker: string) => (message: string) =>
    report(checker, `in the service's group ${name}, ${message}`);
  return new Operator({
    cluster: {
      leader: () => view.leader(),
      requestChange(id, change, timeoutMs) {
        const [node, { boot }] = [nodeOn(id), deployment.memberOn(id)];
        if (node === null || boot === null) return null;
        if (!newcomersOf(change).every(incarnationOf))
          return Promise.reject(new MembershipRefused('newcomer-not-heard', 'a new member is starting'));
        const requested = requestedChange(change, incarnationOf);
        return boot.threads.call(() => node.changeMembership(requested, { timeoutMs }), boot.threads.worker);
      },
      localConfiguration: (id) => nodeOn(id)?.status() ?? null,
      settled: () => settledConfiguration({ node: nodeOn(view.leader()) }),
    },
    nowMs: () => cluster.nowMs,
    schedule: (delayMs, label, callback) => void simulation.schedule(delayMs * 1000, label, callback),
    withinMs: scenario.expect.membershipWithinMs ?? MEMBERSHIP_TIMEOUT_MS,
    onTimeout: reporterFor(Cluster.membershipWithin),
    onWrongAnswer: reporterFor(Cluster.membership),
  });
}
