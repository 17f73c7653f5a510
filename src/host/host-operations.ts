import { AdminRefused } from '../common/admin/errors.ts';
import { InvalidOptions, OutcomeUnknown } from '../common/errors.ts';
import { isId, validateMembers } from '../common/option-checks.ts';
import { drainActions, type HostOperations, indexOfConfiguration } from '../common/placement.ts';
import type { AdminCall, AdminOperations } from '../node/admin/admin-call.ts';
import { onAbort } from '../platform/on-abort.ts';
import type { Configuration } from '../raft/membership/configuration.ts';
import { isOptions } from '../raft/option-validation.ts';
import { assertValidGroup, type RaftHostOptions } from './host-options.ts';
import type { PlacedGroups, PlacementHost } from './placed-groups.ts';

const COPIES_PER_MESSAGE = 200;
/** A change that has started ends by itself, because the leader aborts it when a new member makes no progress. */
const STARTED_CHANGE_TIMEOUT_MS = 7 * 24 * 3_600_000;

/** The admin operations with which `admin.hosts` places groups. They are described in `HostOperations`. */
export function hostOperations(
  { id, groups, zone }: RaftHostOptions,
  placed: PlacedGroups,
  nodes: PlacementHost['nodes'],
): AdminOperations {
  return {
    'hosts.list': {
      isAudited: false,
      grant: 'status',
      parameters: [],
      run: async (call) => {
        const { copies, ...report } = await placed.list();
        for (let at = 0; at < copies.length; at += COPIES_PER_MESSAGE)
          await call.send(copies.slice(at, at + COPIES_PER_MESSAGE));
        return {
          id,
          acceptsGroups: groups !== undefined,
          ...(zone === undefined ? {} : { zone }),
          ...report,
        };
      },
    },
    'hosts.mark': {
      isAudited: true,
      parameters: ['action', 'token'],
      run: async ({ arguments: { action: given, token = 'none' } }) => {
        const action = drainActions.find((one) => one === given);
        if (action === undefined || !isId(token))
          throw new InvalidOptions([
            `expected { action, token }, with one of ${drainActions.join(', ')} as action`,
          ]);
        await placed.marks.change({ action, token: String(token) });
        return null;
      },
    },
    'hosts.place': {
      isAudited: true,
      parameters: ['seeds', 'address'],
      run: ({ group, arguments: { seeds, address } }) => {
        assertValidGroup(group);
        if (
          !Array.isArray(seeds) ||
          validateMembers('seeds', seeds).problems.length > 0 ||
          typeof address !== 'string'
        )
          throw new InvalidOptions(['expected { seeds, address }, with a list of { id, address } as seeds']);
        return placed.place(group, seeds, address);
      },
    },
    'hosts.change': {
      isAudited: true,
      parameters: ['change', 'expected'],
      run: (call) => changeMembership(nodes, call),
    },
    'hosts.delete': {
      isAudited: true,
      parameters: ['incarnation', 'committed'],
      run: ({ group, clusterId, arguments: { incarnation, committed } }) => {
        assertValidGroup(group);
        if (clusterId === null || typeof incarnation !== 'string' || !isConfiguration(committed))
          throw new InvalidOptions(['expected a cluster id, an incarnation and a committed configuration']);
        return placed.delete({ group, clusterId, incarnation, committed });
      },
    },
  };
}

/**
 * Unlike the ordinary admin operation, this one has no timeout once the change has started. The caller would
 * otherwise start further moves while this one is still copying data, and exceed its limit on concurrency.
 */
async function changeMembership(nodes: PlacementHost['nodes'], call: AdminCall): Promise<Configuration> {
  const node = nodes.get(call.group);
  if (node === undefined || node.status().clusterId !== call.clusterId)
    throw new AdminRefused(`group ${call.group} of that cluster is not open here`, {
      reason: 'unknown-group',
    });
  const { change, expected } = call.arguments as HostOperations['hosts.change']['args'];
  if (typeof expected !== 'string')
    throw new InvalidOptions(['expected: expected the id of a configuration']);
  const waiting = new AbortController();
  let hasStarted = false;
  onAbort(call.signal, (reason) => waiting.abort(reason));
  call.sleep(Math.max(1, call.remainingMs)).then(
    () => hasStarted || waiting.abort(new Error('the change did not start in time')),
    () => {},
  );
  const configuration = await node.changeMembership(change, {
    expected,
    timeoutMs: STARTED_CHANGE_TIMEOUT_MS,
    signal: waiting.signal,
    onProgress: () => {
      if (!hasStarted) call.progress(null);
      hasStarted = true;
    },
  });
  // The node reports its latest configuration, which may already belong to the next change.
  if (indexOfConfiguration(configuration) <= node.status().commitIndex) return configuration;
  throw new OutcomeUnknown('another membership change has started meanwhile');
}

function isConfiguration(value: unknown): value is Configuration {
  if (!isOptions(value) || typeof value.id !== 'string' || !/^[1-9]\d*\.\d+$/.test(value.id)) return false;
  const { voters, outgoing, learners } = value;
  const isList = (set: unknown): boolean => Array.isArray(set) && set.every(isOptions);
  return [voters, outgoing, learners].every(isList) && (voters as unknown[]).length > 0;
}
