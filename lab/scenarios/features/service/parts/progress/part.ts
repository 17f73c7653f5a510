import type { NodeId } from '../../../../../../src/raft/identity.ts';
import type { ServiceGroup } from '../../../../../../src/service/options.ts';
import type { Service } from '../../../../../../src/service/service.ts';
import type { OwedCall } from '../../../../../worlds/world/simulated/checked-group.ts';
import type { SimulatedRandom } from '../../../../../worlds/world/simulated/engine/random.ts';
import type { ScenarioDocument, Settings } from '../../../../generators/document.ts';
import { pick } from '../../../../generators/families.ts';
import { lastingFault, withLastingFault } from '../../../../generators/generate-lasting.ts';
import { callOn, validCalls } from '../../valid-calls.ts';
import type { ServiceDriver, ServiceInstance, ServicePart, ServiceRun } from '../contract.ts';
import { DiskRule } from './disk-rule.ts';
import { ServiceRefusals } from './refusals.ts';

/** The share, in thousandths, of the scenarios that could have a fault that stays, and the share of those with a tight disk. */
const LASTING_PER_MILLE = 450;
const TIGHT_PER_MILLE = 700;
/** These steps keep a second member away for so long that there would be no healthy majority to check. */
const SLOW_TO_END = [
  'deploy',
  'membership',
  'restore',
  'wipe',
  'unmount',
  'old-volume',
  'delete-directory',
  'rot',
  'fail',
];
const ELECTION_MS = 1000;
/** The calls on the majority follow, so the rest of the scenario is short. */
const DURATION_S = 3;
/** A shorter timeout fails calls on a slow network, whatever the service does. */
const TIMEOUT_MS = 3000;
/** What the calls on the majority may still add to the database. */
const CALLS_DEMAND = { growthBytes: 64 * 1024, rewrites: false };

/** The part of a service in `expect.majority-serves-within` and `expect.refusals-have-causes`. */
export const progressPart: ServicePart = {
  name: 'progress',
  generate: withLastingFaults,
  simulate(context) {
    const { majorityServesWithinMs, refusalsHaveCauses } = context.run.scenario.expect;
    return majorityServesWithinMs !== undefined || refusalsHaveCauses ? drive(context) : undefined;
  },
};

function withLastingFaults(random: SimulatedRandom, document: ScenarioDocument): ScenarioDocument {
  const { timeline, expect, duration } = document;
  // Once a table has filled equal disks, no majority has room.
  const { disks: _, upkeep: __, ...service } = Object(document.workload.service);
  // A long fault and a fixed rate have checks that need the whole duration.
  if (duration > 8 || 'rate-recovers' in expect || !random.chance(LASTING_PER_MILLE)) return document;
  const shortened = {
    ...document,
    workload: { ...document.workload, service },
    duration: DURATION_S,
    timeline: timeline.filter(
      ({ at, for: forMs = 0, fault }) =>
        at + forMs < 1000 * DURATION_S &&
        !SLOW_TO_END.some((key) => key in fault || key in Object(fault.disk)),
    ),
  };
  if (random.chance(TIGHT_PER_MILLE))
    return withLastingFault(random, withTightDisk(random, shortened), null, ELECTION_MS);
  const on = pick(random, ['leader of sql', 'leader of sql', 'leader of default', 'n2']);
  const fault: Settings = random.chance(100) ? { hang: { on } } : lastingFault(random, on, ELECTION_MS);
  return withLastingFault(random, shortened, fault, ELECTION_MS);
}

/** One member has a disk that the database outgrows. It is mostly the first leader, which other faults would often depose. */
function withTightDisk(random: SimulatedRandom, document: ScenarioDocument): ScenarioDocument {
  // The keys of `heap` would fill that disk.
  const { heap: _, ...service } = Object(document.workload.service);
  const disks = Array(3)
    .fill('16MiB')
    .with(pick(random, [0, 0, 0, 0, 0, 0, 0, 1]), '1MiB');
  return {
    ...document,
    workload: { ...document.workload, service: { ...service, disks, checkpoint: '64KiB' } },
    cluster: { ...document.cluster, segment: '16KiB' },
    timeline: random.chance(150) ? document.timeline : [],
  };
}

function drive(context: ServiceRun): ServiceDriver {
  const { run, groups, hasSql } = context;
  const { majorityServesWithinMs, refusalsHaveCauses } = run.scenario.expect;
  const disks = new DiskRule(context);
  const isHealthy = (machine: NodeId): boolean => isRunningWell(context, machine);
  const refusals = refusalsHaveCauses ? new ServiceRefusals(context, disks, isHealthy) : undefined;
  const activated = new Set<ServiceGroup>();
  return {
    options({ sql, ...options }) {
      if (majorityServesWithinMs === undefined || !sql) return { ...options, sql };
      const timeoutMs = Math.max(sql.client?.timeoutMs ?? 0, TIMEOUT_MS);
      return { ...options, sql: { ...sql, client: { ...sql.client, timeoutMs } } };
    },
    onSqlClient: (db, options) => refusals?.onSqlClient(db, options),
    onReady: (running) => void refusals?.onReady(running),
    observe(member, group, observation) {
      if (observation.kind === 'applied' && observation.entry.kind === 'session') activated.add(group);
      refusals?.observe(member, group, observation);
    },
    sample() {
      disks.sample();
      refusals?.sample();
    },
    check: async () => refusals?.stop(),
    majority: {
      groups,
      // The first start waits for all members (docs/guide/service.md), whose reports its first activations need.
      needsAllMembers: () => !activated.has('default') || (hasSql && !activated.has('sql')),
      isHealthy: (machine) =>
        isHealthy(machine) && (!hasSql || disks.hasRoom(machine, CALLS_DEMAND, run.cluster.nowMs)),
      callsOn: (members) => callsOn(context, members),
    },
  };
}

/** Whether a member is up, and has a running replica with an intact log that votes in every group. */
function isRunningWell({ instances, viewOf }: ServiceRun, machine: NodeId): boolean {
  const member = instances().find(({ id }) => id === machine);
  if (!member?.running || member.running.signal.aborted || member.writer?.isHung) return false;
  return (['default', 'sql', 'machine'] as const).every((group) => {
    const view = viewOf(group);
    if (view === undefined) return true;
    const status = member.host?.nodes.get(group)?.status();
    const votes = view.configuration?.voters.some(
      ({ id, incarnation }) => id === machine && incarnation === status?.incarnation,
    );
    return status?.state === 'running' && status.damage === null && votes === true;
  });
}

/** A client instance owes its calls if its machine has no fault, and reaches the whole majority. */
function callsOn({ run: { cluster }, spec, instances }: ServiceRun, members: readonly NodeId[]): OwedCall[] {
  const owes = ({ id, runsOn, running }: ServiceInstance): boolean =>
    id === runsOn
      ? members.includes(id)
      : running !== null &&
        cluster.machine(runsOn).running &&
        members.every((member) => member === runsOn || cluster.areConnected(runsOn, member));
  const calls = [['the readiness probe', probe] as const, ...validCalls(spec)];
  return instances()
    .filter(owes)
    .flatMap((instance) =>
      calls.map(([name, call]) => ({
        name: `${name} on ${instance.id}`,
        make: () => callOn(instance, call),
      })),
    );
}

async function probe(service: Service): Promise<void> {
  const { ok, reason } = await service.readiness();
  if (!ok) throw new Error(reason);
}
