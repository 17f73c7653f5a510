import { adminSettings } from '../../../src/client/admin/admin-options.ts';
import { AdminServers, type AdminSettings, keyOf } from '../../../src/client/admin/admin-servers.ts';
import { CallScope } from '../../../src/client/admin/call-scope.ts';
import {
  areDisjoint,
  conflictOf,
  describeTarget,
  type FoundTargets,
  findTargets,
  type Identify,
  identifyHost,
  identifyReplica,
  type Target,
} from '../../../src/client/admin/targets.ts';
import { AdminFailed, AdminRefused, connect } from '../../../src/client/index.ts';
import { isLastingRefusal } from '../../../src/common/admin/starting.ts';
import { decodeClientAnswer } from '../../../src/common/client-protocol/client-answer.ts';
import { type Member, SERVICE_MEMBER } from '../../../src/raft/membership/configuration.ts';
import type { ConnectionOptions, ResolvedConnection } from './connection.ts';
import { adviceOnTargets, InvalidInput } from './failures.ts';
import type { Output } from './output.ts';
import { applyScope, type FoundService, type Scope, type Scoped } from './service-scope.ts';

/** The API that a command uses: that of `connect`, that of `connectAdmin` for one group, or `admin.hosts`. */
export type Api = 'client' | 'admin' | 'hosts';

interface Check {
  readonly api: Api;
  /** Whether the command must not run unless its target is certain. */
  readonly changes: boolean;
  /** Whether the command names a host, and affects only that host and the leaders of its groups. */
  readonly isForOneHost: boolean;
  /** The command's default timeout, if it is not that of a request. */
  readonly waitMs: number | undefined;
  /** Whether the command waits for a deploy, during which a member can listen before it has opened its groups. */
  readonly outlastsRestarts: boolean;
  readonly scope: Scope;
  /** Whether `--service` was given. */
  readonly wantsService: boolean;
  readonly output: Output;
  readonly signal: AbortSignal;
}

interface Checked extends Scoped {
  readonly conflict: string | null;
  readonly serviceId: string | undefined;
  findService(): Promise<FoundService | null>;
}

/** How long a command that only reads waits for the first endpoint, unless `--timeout` is given. It reports an outage by itself. */
const READING_TIMEOUT_MS = 3000;
const RETRY_MS = 250;
const SERVICE_GROUPS = ['default', 'sql', 'machine'];

/**
 * Finds out where the endpoints lead, before a command sends anything else. Returns options that lead to only one
 * cluster. If that took a choice, which happens only for a command that reads, `conflict` says so.
 *
 * @throws AdminRefused if the target of a change is in doubt, or is not the pinned cluster.
 */
export async function checkTarget(
  { overridden, clusterId, allowUnrelatedHosts, ...shared }: ResolvedConnection,
  check: Check,
): Promise<Checked> {
  const { api, changes, output } = check;
  const settings = adminSettings({ ...shared, clusterId, allowUnrelatedHosts });
  const { targets, strays, failures } = await (changes || api === 'client' ? waitForTargets : askOnce)(
    shared,
    check,
  );
  if (clusterId !== undefined && api !== 'hosts') clusterId = await pinFor(clusterId, targets, shared, check);
  // A list of all the hosts, or a change of a named one, involves no choice between the sets.
  const needsNoChoice = api === 'hosts' && (!changes || check.isForOneHost) && !clusterId && !overridden;
  if (!allowUnrelatedHosts && needsNoChoice && targets.length > 1 && areDisjoint(targets)) {
    output.note(`Warning: no group connects ${targets.map(describeTarget).join(' and ')}.`);
    allowUnrelatedHosts = true;
  }
  const conflict = conflictOf(targets, { clusterId, allowUnrelatedHosts });
  if (conflict !== null && (changes || conflict.reason === 'wrong-cluster')) throw conflict;
  const [target] = targets.filter(({ clusters }) => clusterId === undefined || clusters.has(clusterId));
  if (target !== undefined && overridden !== undefined) {
    const { targets: inFile } = await askOnce({ ...shared, ...overridden.settings }, check);
    const isSame = ({ clusters }: Target): boolean => clusters.keys().some((id) => target.clusters.has(id));
    // An operator may override a file because its endpoints are down, or can be reached only through tunnels.
    const { members, group } = adminSettings({ ...shared, ...overridden.settings });
    const isListed = members.every(({ address }) => target.listed.some((one) => one.address === address));
    if (inFile.length > 0 ? !inFile.some(isSame) : !isListed || group !== settings.group) {
      const other = inFile.map(describeTarget).join(' and to ') || 'no cluster that answers';
      const message = `${overridden.file} leads to ${other}, but is overridden by ${overridden.by}, which leads to ${describeTarget(target)}`;
      throw new AdminRefused(message, { reason: 'mixed-clusters' });
    }
  }
  // In a service, `rows` moves on to the group `machine`, which is named below.
  const namesTarget = changes && target !== undefined;
  const serviceId = target && (await serviceIdOf(target, shared, check));
  if (namesTarget && check.scope !== 'machine')
    noteTargets(shownAs(targets, serviceId, shared.group), output);
  if (conflict !== null)
    output.note(
      `Warning: ${conflict.message}.`,
      `Reading only from ${describeTarget(target as Target)}.`,
      adviceOnTargets,
    );
  // `connect` cannot be pinned, so a change is not offered the endpoints whose cluster is unknown.
  const foreign =
    conflict === null ? [] : targets.flatMap((one) => (one === target ? [] : one.endpoints.map(keyOf)));
  if (api === 'client') foreign.push(...strays.map(keyOf));
  const known = api === 'client' && (changes || clusterId) ? target?.endpoints : undefined;
  const members = (known ?? settings.members).filter((one) => !foreign.includes(keyOf(one))).map(endpointOf);
  const [found = clusterId] = api === 'admin' && changes ? (target?.clusters.keys() ?? []) : [];
  const own = api === 'client' ? {} : { clusterId: found, allowUnrelatedHosts };
  const connection = { ...shared, members, ...own };
  const service =
    api === 'admin' && shared.group === undefined && target ? await findService(target, shared, check) : null;
  if (service === null && check.wantsService && target !== undefined)
    throw new InvalidInput('--service: the endpoints do not lead to a service that start() runs');
  // No endpoint has accepted the caller. A change must not fall back to one group if one does so a moment later.
  const refusal = failures.find(({ error }) => error instanceof AdminRefused)?.error;
  const mayCoverOthers =
    check.wantsService || (api === 'admin' && shared.group === undefined && target === undefined);
  if (service === null && mayCoverOthers && changes && refusal) throw refusal;
  const scoped =
    service === null ? { connection, service, isWhole: false } : applyScope(connection, service, check);
  if (namesTarget && check.scope === 'machine')
    noteTargets(shownAs(targets, service?.groups[0]?.clusterId ?? serviceId, 'machine'), output);
  const findAgain = async (): Promise<FoundService | null> => {
    const [current] = (await askOnce(scoped.connection, check)).targets;
    return current === undefined ? null : findService(current, shared, check);
  };
  return { ...scoped, serviceId, findService: findAgain, conflict: conflict?.message ?? null };
}

function noteTargets(targets: readonly Target[], output: Output): void {
  output.note(`Using ${targets.map(describeTarget).join(' and ')}.`);
}

function shownAs(
  targets: readonly Target[],
  serviceId: string | undefined,
  group = 'default',
): readonly Target[] {
  if (serviceId === undefined) return targets;
  return targets.map((one) => ({ ...one, clusters: new Map([[serviceId, group]]) }));
}

/** Commands show a service under the cluster id of its group `default`. Returns that id if `target` is another of its groups. */
async function serviceIdOf(
  target: Target,
  options: ConnectionOptions,
  check: Check,
): Promise<string | undefined> {
  const { group = 'default' } = options;
  // A client learns no metadata, so it takes these groups on the same servers for a service.
  const mayBeService =
    check.api === 'client' ? check.changes : check.api === 'admin' && isMarkedAsService(target);
  if (group === 'default' || !SERVICE_GROUPS.includes(group) || !mayBeService) return undefined;
  const members = target.endpoints.map(endpointOf);
  const { targets } = await askOnce({ ...options, members, group: 'default' }, check);
  const [id] = targets[0]?.clusters.keys() ?? [];
  return id;
}

const isMarkedAsService = ({ listed }: Target): boolean =>
  listed.some((one) => (one as Member).metadata?.[SERVICE_MEMBER]);

/** Each group of a service has its own cluster id, and any of them names the service. Returns that of the command's group. */
async function pinFor(
  clusterId: string,
  targets: readonly Target[],
  options: ConnectionOptions,
  check: Check,
): Promise<string> {
  const { group: own = 'default' } = options;
  const isPinned = ({ clusters }: Target): boolean => clusters.has(clusterId);
  if (targets.length === 0 || targets.some(isPinned) || !SERVICE_GROUPS.includes(own)) return clusterId;
  for (const group of SERVICE_GROUPS.filter((one) => one !== own)) {
    const servers = (await askOnce({ ...options, group }, check)).targets
      .find(isPinned)
      ?.endpoints.map(keyOf);
    const sibling = targets.find(({ endpoints }) => endpoints.some((one) => servers?.includes(keyOf(one))));
    const [id] = sibling?.clusters.keys() ?? [];
    if (id !== undefined) return id;
  }
  return clusterId;
}

const endpointOf = ({ id, address }: Target['endpoints'][number]): string =>
  id === '' ? address : `${id}=${address}`;

/** Asks all members for their groups, because any one of them may have lost a group. Returns null if this is no service. */
async function findService(
  target: Target,
  options: ConnectionOptions,
  check: Check,
): Promise<FoundService | null> {
  const isMarked = isMarkedAsService(target);
  if (!isMarked && !check.wantsService) return null;
  const servers = [...target.endpoints, ...target.listed];
  const members = servers
    .filter(
      (one) =>
        one === servers.find(({ id, address }) => address === one.address || (id !== '' && id === one.id)),
    )
    .map(endpointOf);
  const { targets } = await askOnce({ ...options, members }, { ...check, api: 'hosts' });
  const hosts = targets.find(({ clusters }) => [...target.clusters.keys()].some((id) => clusters.has(id)));
  if (
    !isMarked &&
    (hosts === undefined || [...hosts.clusters.values()].some((group) => !SERVICE_GROUPS.includes(group)))
  )
    return null;
  if (hosts === undefined && (check.changes || check.wantsService || check.scope === 'all'))
    throw new AdminFailed('no member has listed the groups of the service', { reason: 'timed-out' });
  const clusters = new Map(
    [...(hosts?.clusters ?? []), ...target.clusters].map(([id, group]) => [group, id]),
  );
  const groups = Array.from(clusters, ([group, clusterId]) => ({ group, clusterId }));
  groups.sort((a, b) => a.group.localeCompare(b.group, 'en'));
  if (check.scope !== 'sql' || clusters.has('sql')) return { isMarked, members, groups };
  // The hosts list no group that a deploy is still adding, because it has no cluster yet.
  const { failures } = await askOnce({ ...options, members, group: 'sql' }, check);
  return { isMarked, members, groups, isAddingSql: failures.length < members.length };
}

/** Asks until an endpoint has answered, or all have refused the caller. The command itself reports a refusal. */
async function waitForTargets(options: ConnectionOptions, check: Check): Promise<FoundTargets> {
  const { requestTimeoutMs = check.waitMs } = options;
  return asking({ ...options, requestTimeoutMs }, check, async (ask, scope) => {
    for (let why: string | undefined; ; await scope.sleep(RETRY_MS)) {
      const found = await ask();
      const { targets, failures } = found;
      if (targets.length > 0) return found;
      if (check.api === 'client') {
        // A client knows which failures are final, and explains them.
        const client = connect(options);
        const limits = { timeoutMs: scope.replicaTimeoutMs, signal: check.signal };
        await client.waitForLeader(limits).finally(() => client.close());
        if (scope.failure === null) continue;
      }
      const refusals = failures.flatMap(({ error }) => (isLastingRefusal(error) ? [error] : []));
      // A host that lacks the group says nothing about the hosts that are down or starting.
      const isRefused =
        (refusals.length === options.members.length && !check.outlastsRestarts) ||
        refusals.some(({ reason }) => reason !== 'unknown-group');
      if (isRefused || (check.api === 'hosts' && failures.length < options.members.length)) return found;
      if (scope.failure === null || why === undefined)
        why = failures
          .map(
            ({ id, address, error }) =>
              `; ${id || 'the member'} at ${address}: ${error?.message ?? 'no answer yet'}`,
          )
          .join('');
      if (scope.failure !== null)
        throw new AdminFailed(`no member of a cluster has answered${why}`, { reason: 'timed-out' });
    }
  });
}

function askOnce(options: ConnectionOptions, check: Check): Promise<FoundTargets> {
  const { requestTimeoutMs = check.changes ? undefined : READING_TIMEOUT_MS } = options;
  return asking({ ...options, requestTimeoutMs }, check, (ask) => ask());
}

async function asking<T>(
  options: ConnectionOptions,
  { api, signal }: Check,
  work: (ask: () => Promise<FoundTargets>, scope: CallScope) => Promise<T>,
): Promise<T> {
  const settings = adminSettings(options);
  const servers = new AdminServers(settings);
  const identify = {
    client: identifyAsClient(settings),
    admin: identifyReplica(servers, settings.group),
    hosts: identifyHost(servers),
  }[api];
  signal.throwIfAborted();
  const scope = new CallScope(settings.clock, { timeoutMs: settings.requestTimeoutMs, signal });
  try {
    return await work(() => findTargets(settings, identify, scope), scope);
  } finally {
    scope.end();
    servers.close();
  }
}

/** Needs no admin right, because a replica names its cluster in its first message to a client. */
function identifyAsClient({ dial, group }: AdminSettings): Identify {
  return (server, scope) =>
    new Promise((resolve, reject) => {
      const fail = (why: string): void => reject(new AdminFailed(why, { reason: 'unreachable' }));
      const receive = (message: Uint8Array): void => {
        const answer = decodeClientAnswer(message);
        if (answer.kind === 'news')
          resolve({
            clusters: new Map(answer.clusterId ? [[answer.clusterId, group]] : []),
            listed: answer.members,
          });
      };
      const channel = dial(server, { group }, { opened: () => {}, receive, closed: fail });
      scope.onEnd(() => {
        fail('no answer yet');
        channel.close('closed by the client');
      });
    });
}
