import { AdminRefused } from '../../common/admin/errors.ts';
import { KontikiError } from '../../common/errors.ts';
import type { CopyStatus, HostOperations } from '../../common/placement.ts';
import type { NodeStatus } from '../../common/status/node-status.ts';
import type { ClusterId, GroupId } from '../../raft/identity.ts';
import { members } from '../../raft/membership/configuration.ts';
import type { DialledReplica } from '../../transport/client-channel.ts';
import { type AdminServers, keyOf, resultOf } from './admin-servers.ts';
import { CallScope } from './call-scope.ts';

/** A cluster, or a set of hosts that are connected by their groups, and the endpoints that lead to it. */
export interface Target {
  readonly endpoints: readonly DialledReplica[];
  /** The group name of each cluster. Only a set of hosts has more than one. */
  readonly clusters: ReadonlyMap<ClusterId, GroupId>;
  /** The members of those clusters, and the hosts that answered. */
  readonly listed: readonly DialledReplica[];
}

export interface FoundTargets {
  /** The target with the most endpoints comes first. An endpoint that belongs to no cluster yet is in none. */
  readonly targets: readonly Target[];
  /** The endpoints of a target's members that have bootstrapped a cluster of their own. They are in no target. */
  readonly strays: readonly DialledReplica[];
  /** The endpoints that did not answer. The error is null if the answer was still outstanding. */
  readonly failures: readonly (DialledReplica & { readonly error: KontikiError | null })[];
}

/** One server's description of itself. */
interface Identity extends Omit<Target, 'endpoints'> {
  /** Present only for a host. See `HostReport`. */
  readonly origins?: readonly string[];
}

/** Asks one server which clusters it belongs to. It must settle when `scope` ends. */
export type Identify = (server: DialledReplica, scope: CallScope) => Promise<Identity>;

export function identifyReplica(servers: AdminServers, group: GroupId): Identify {
  return async (server, scope) => {
    const exchange = servers.start(server, { operation: 'status', group }, scope);
    const { clusterId, configuration } = await resultOf<NodeStatus>(exchange.read());
    return {
      clusters: new Map(clusterId === null ? [] : [[clusterId, group]]),
      listed: members(configuration),
    };
  };
}

export function identifyHost(servers: AdminServers): Identify {
  return async (server, scope) => {
    const copies: CopyStatus[] = [];
    const exchange = servers.start(server, { operation: 'hosts.list', group: servers.settings.group }, scope);
    const { id, origins = [] } = await resultOf<HostOperations['hosts.list']['result']>(
      exchange.read(),
      (page) => copies.push(...((page ?? []) as CopyStatus[])),
    );
    const peers = copies.flatMap(({ replica }) => (replica === null ? [] : members(replica.configuration)));
    return {
      clusters: new Map(copies.flatMap(({ clusterId, group }) => (clusterId ? [[clusterId, group]] : []))),
      listed: distinct([{ id, address: server.address }, ...peers]),
      origins,
    };
  };
}

/**
 * How long to wait for the remaining servers after an answer. The wait is three times as long until a majority has
 * answered, because the quickest endpoint may be the stale one.
 */
const PATIENCE_MS = 1000;

/** Asks each endpoint once where it leads. Other hosts are asked only if they could connect two targets. */
export async function findTargets(
  { members: endpoints, clock }: Pick<AdminServers['settings'], 'members' | 'clock'>,
  identify: Identify,
  scope: CallScope,
): Promise<FoundTargets> {
  const answers = new Map<string, Identity | KontikiError | null>();
  const identities = new Map<DialledReplica, Identity>();
  let targets: Target[] = [];
  for (let next = endpoints; next.length > 0 && scope.failure === null;) {
    const round = new CallScope(clock, { timeoutMs: scope.replicaTimeoutMs });
    const stopWatching = scope.onEnd(() => round.end());
    let outstanding = next.length;
    const asking = next.map(async (server, _, { length }) => {
      try {
        const identity = await identify(server, round);
        identities.set(server, identity);
        answers.set(keyOf(server), identity);
      } catch (error) {
        if (!(error instanceof KontikiError)) throw error;
        answers.set(keyOf(server), round.failure === null ? error : null);
      }
      outstanding -= 1;
      if (identities.size === 0 || outstanding === 0) return;
      const patienceMs = (2 * outstanding < length ? 1 : 3) * PATIENCE_MS;
      round.sleep(Math.min(patienceMs, Math.ceil(scope.replicaTimeoutMs / 3))).then(() => round.end());
    });
    await Promise.all(asking).finally(() => {
      stopWatching();
      round.end();
    });
    targets = connectedSets(endpoints, identities);
    const listed =
      targets.length > 1 ? [...identities.values()].flatMap((one) => (one.origins ? one.listed : [])) : [];
    next = distinct(listed).filter((host) => !answers.has(keyOf(host)));
  }
  const failures = endpoints.flatMap((endpoint) => {
    const error = answers.get(keyOf(endpoint)) ?? null;
    return error === null || error instanceof KontikiError ? [{ ...endpoint, error }] : [];
  });
  const strays = targets.filter((target) => isStray(target, targets[0] as Target));
  return {
    targets: targets.filter((one) => !strays.includes(one)),
    strays: strays.flatMap((one) => one.endpoints),
    failures,
  };
}

const distinct = (servers: readonly DialledReplica[]): DialledReplica[] => [
  ...new Map(servers.map((server) => [keyOf(server), server])).values(),
];

/** An initial member that has lost its disk may bootstrap again. Its endpoint is not stale, because `main` still lists it. */
function isStray({ endpoints, listed }: Target, main: Target): boolean {
  const isSmaller = endpoints.length < main.endpoints.length && listed.length < main.listed.length;
  return (
    isSmaller && listed.length > 0 && distinct([...main.listed, ...listed]).length === main.listed.length
  );
}

/** Two servers are connected by a common cluster. Hosts are also connected by an origin, or a host that both list. */
function connectedSets(
  endpoints: readonly DialledReplica[],
  identities: ReadonlyMap<DialledReplica, Identity>,
): Target[] {
  let sets: { servers: DialledReplica[]; clusters: Target['clusters']; marks: Set<string> }[] = [];
  for (const [server, { clusters, listed, origins }] of identities) {
    const marks = [...clusters.keys(), ...(origins ? [...origins, ...listed.map(keyOf)] : [])];
    const joined = sets.filter((set) => marks.some((mark) => set.marks.has(mark)));
    sets = sets.filter((set) => !joined.includes(set));
    sets.push({
      servers: [...joined.flatMap((set) => set.servers), server],
      clusters: new Map([...joined.flatMap((set) => [...set.clusters]), ...clusters]),
      marks: new Set([...joined.flatMap((set) => [...set.marks]), ...marks]),
    });
  }
  const position = ({ endpoints: [first] }: Target): number => endpoints.indexOf(first as DialledReplica);
  return sets
    .map(({ servers, clusters }) => ({
      endpoints: endpoints.filter((one) => servers.includes(one)),
      clusters,
      listed: distinct(servers.flatMap((one) => identities.get(one)?.listed ?? [])),
    }))
    .filter((target) => target.endpoints.length > 0 && target.clusters.size > 0)
    .sort((a, b) => b.endpoints.length - a.endpoints.length || position(a) - position(b));
}

/** Whether no group name or host id occurs in two sets of hosts. They may then be parts of one installation. */
export function areDisjoint(targets: readonly Target[]): boolean {
  const names = targets.flatMap(({ clusters, listed }) => [
    ...new Set([...clusters.values(), ...listed.map(({ id }) => `host ${id}`)]),
  ]);
  return new Set(names).size === names.length;
}

/** Returns why it is not safe to change any of the targets, or null if it is. */
export function conflictOf(
  targets: readonly Target[],
  {
    clusterId,
    allowUnrelatedHosts,
  }: { clusterId?: ClusterId | undefined; allowUnrelatedHosts?: boolean | undefined },
): AdminRefused | null {
  const found = targets.map(describeTarget).join(' and to ');
  if (
    clusterId !== undefined &&
    targets.length > 0 &&
    !targets.some(({ clusters }) => clusters.has(clusterId))
  )
    return new AdminRefused(`expected cluster ${clusterId}, but the endpoints lead to ${found}`, {
      reason: 'wrong-cluster',
    });
  return targets.length < 2 || allowUnrelatedHosts
    ? null
    : new AdminRefused(`the endpoints lead to different clusters: to ${found}`, { reason: 'mixed-clusters' });
}

export function describeTarget({ endpoints, clusters }: Target): string {
  const [[clusterId, group] = []] = [...clusters].sort(([, a], [, b]) => Number(a > b) - Number(a < b));
  const others = clusters.size > 1 ? `, one of ${clusters.size} groups` : '';
  const at = endpoints.map(({ id, address }) => (id === '' ? address : `${id}=${address}`));
  return `cluster ${clusterId} (group ${group}${others}) at ${at.join(', ')}`;
}
