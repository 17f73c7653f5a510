import { crc32 } from '../../platform/bytes/checksum.ts';
import type { GroupId } from '../../raft/identity.ts';
import type { Index } from '../../raft/log/entry.ts';
import { RecoveryRefused } from '../../storage/errors.ts';
import { DEFAULT_GROUP } from '../../storage/log-records.ts';
import {
  buildFromSurvivors,
  planRecovery,
  type RecoverOptions,
  type RecoveryPlan,
} from '../../storage/offline/recover-cluster.ts';
import type { RecoveryAccount } from '../../storage/offline/recovery-report.ts';
import { joinedGroupsIn } from '../../storage/offline/survivor.ts';
import { definitionLeases } from './definition-leases.ts';
import { type NewService, refuseOtherGroups, writeNewService } from './new-service.ts';
import { type FloorOptions, withTokenFloor } from './token-floor.ts';

export interface ServiceRecoverOptions
  extends Pick<RecoverOptions, 'survivors' | 'out' | 'members' | 'quarantined' | 'confirm'>,
    Omit<FloorOptions, 'takenAt'> {
  /** The commands that become no-ops. The group may be left out if the service has only one besides `default`. */
  readonly omit?: readonly { readonly group: GroupId | undefined; readonly index: Index }[];
}

export interface ServiceRecovery {
  readonly accounts: readonly RecoveryAccount[];
  /** Confirms the reports of all groups. */
  readonly phrase: string;
  /** Null if the recovery was not confirmed. */
  readonly service: NewService | null;
}

/**
 * Like `recoverCluster`, for all groups of a service. The survivors are storage directories. Each group takes the best log
 * that is left of it, so the groups can end at different moments, in any order.
 */
export function recoverService(options: ServiceRecoverOptions): Promise<ServiceRecovery> {
  const { members, confirm, platform, signal } = options;
  return buildFromSurvivors<ServiceRecovery>(options, platform, async ({ result: folder, scratch }) => {
    const [coordination, ...others] = await planGroups(options, scratch);
    const accounts = [coordination, ...others].map(({ account }) => account);
    const checksum = crc32(Buffer.from(accounts.map((account) => account.phrase).join()));
    const phrase = `lose-what-the-survivors-lack-${checksum.toString(16).padStart(8, '0')}`;
    if (confirm !== phrase) return { value: { accounts, phrase, service: null }, publish: false };
    const { backend, shards } = coordination.account.chosen.identity;
    const machine = others.find(({ account }) => account.group === 'machine');
    const holders = (await machine?.withState(definitionLeases)) ?? null;
    const service = await writeNewService({ folder, members, backend, shards, platform }, async (add) => {
      const created = await coordination.withState(async (recovered) => {
        const { state, tokenFloor } = await withTokenFloor(recovered, options, holders);
        return { groups: [await add(state)], tokenFloor };
      });
      for (const plan of others) created.groups.push(await plan.withState(add));
      return created;
    });
    signal?.throwIfAborted();
    return { value: { accounts, phrase, service }, publish: true };
  });
}

/** Returns the plan of each group, beginning with `default`. */
async function planGroups(
  options: ServiceRecoverOptions,
  scratch: string,
): Promise<[RecoveryPlan, ...RecoveryPlan[]]> {
  const { survivors, members, platform, signal } = options;
  const context = { platform, scratch, signal, quarantined: options.quarantined };
  const held = new Map<string, ReadonlyMap<GroupId, boolean> | null>();
  for (const directory of survivors) held.set(directory, await joinedGroupsIn(directory, context));
  const names = new Set([...held.values()].flatMap((groups) => [...(groups?.keys() ?? [])]));
  const others = [...names].filter((group) => group !== DEFAULT_GROUP).sort();
  refuseOtherGroups(others);
  const omissions = omissionsOf(options, others);
  const plan = (group: GroupId): Promise<RecoveryPlan> => {
    // A directory that cannot be opened stays in the list, so that the report names its damage.
    const holders = survivors.filter(
      (directory) => held.get(directory) === null || held.get(directory)?.get(group),
    );
    if (holders.length === 0)
      throw new RecoveryRefused(
        'nothing-to-recover',
        `no survivor holds data of the group ${group}. Add another survivor, or restore a backup.`,
      );
    const omit = omissions.filter((one) => one.group === group).map(({ index }) => index);
    return planRecovery({ survivors: holders, members, omit }, { ...context, group });
  };
  const plans: [RecoveryPlan] = [await plan(DEFAULT_GROUP)];
  for (const group of others) plans.push(await plan(group));
  return plans;
}

function omissionsOf(
  { omit = [] }: ServiceRecoverOptions,
  others: readonly GroupId[],
): { group: GroupId; index: Index }[] {
  const groups = [DEFAULT_GROUP, ...others];
  return omit.map(({ group = others.length === 1 ? others[0] : undefined, index }) => {
    if (group !== undefined && groups.includes(group)) return { group, index };
    throw new RecoveryRefused(
      'wrong-options',
      `--omit: expected ${groups.map((name) => `${name}:${index}`).join(' or ')}`,
    );
  });
}
