import { type AdminOptions, connectAdmin } from '../../../../src/client/index.ts';
import { AdminFailed, AdminRefused } from '../../../../src/common/admin/errors.ts';
import type { ClusterId } from '../../../../src/raft/identity.ts';
import type { BootstrapMember } from '../../../../src/raft/message.ts';
import type { Dial } from '../../../../src/transport/client-channel.ts';
import type { Caller } from './caller.ts';
import { SideCluster } from './side-cluster.ts';

/**
 * Asks for a change through a list of endpoints of which one leads to another cluster. That cluster must stay as it is.
 *
 * @param clusterId - The cluster that the operator pins. Without it, an endpoint of a third cluster is added, because
 *   faults may silence the operator's own cluster, and the stale endpoint alone would be a valid target.
 */
export async function useMixedEndpoints(
  caller: Caller,
  own: {
    readonly members: readonly BootstrapMember[];
    readonly platform: AdminOptions['platform'] & { dial: Dial };
  },
  clusterId: ClusterId | undefined,
): Promise<void> {
  const { group } = caller.options;
  const side = new SideCluster(caller, clusterId === undefined ? 2 : 1);
  const options = { group, serveAdmin: { insecure: true } };
  const nodes = await Promise.all(
    side.members.map((one) => side.start(one.id, { ...options, bootstrap: { members: [one] } })),
  );
  await Promise.all(nodes.map((node) => node.ready()));
  const configurations = (): string => nodes.map((node) => node.status().configuration.id).join();
  const before = configurations();
  const dial: Dial = (to, ...rest) =>
    (side.members.some(({ address }) => address === to.address) ? side.dial : own.platform.dial)(to, ...rest);
  const members = caller.chance(500) ? [...side.members, ...own.members] : [...own.members, ...side.members];
  const admin = connectAdmin({ members, group, clusterId, platform: { ...own.platform, dial } });
  await caller.callClient(
    { name: 'admin.changeMembership() with mixed endpoints', errors: [AdminRefused, AdminFailed] },
    () =>
      admin.changeMembership({ update: [{ id: 's1', metadata: { changed: 'yes' } }] }, { timeoutMs: 2_000 }),
  );
  await admin.close();
  if (configurations() !== before)
    caller.report('outcome-is-true', 'the admin API changed the cluster that a stale endpoint led to');
  await side.destroy();
}
