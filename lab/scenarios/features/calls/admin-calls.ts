import { isDeepStrictEqual } from 'node:util';
import {
  Closed,
  MembershipAborted,
  MembershipRefused,
  NotLeader,
  OutcomeUnknown,
  ProposalDropped,
  StepDownRefused,
  TransferFailed,
} from '../../../../src/common/errors.ts';
import type { NodeStatus } from '../../../../src/common/status/node-status.ts';
import { type Configuration, type Member, members } from '../../../../src/raft/membership/configuration.ts';
import type { Caller } from './caller.ts';

/** The cluster gets this many election timeouts between two calls that depose its leader. */
const CALM_ELECTION_TIMEOUTS = 5;

/** Calls `stepDown`, which must end a leadership and leave the term, the log and the configuration alone. */
export async function stepDown(caller: Caller): Promise<void> {
  if (!mayDepose(caller)) return;
  const replica = caller.mostlyLeader();
  const contract = { name: 'stepDown()', errors: [NotLeader, StepDownRefused, Closed] };
  await caller.call(replica, contract, async (node) => {
    const before = node.status();
    let isRefused = true;
    try {
      node.stepDown();
      isRefused = false;
      caller.disruptedAtMs.push(caller.nowMs);
    } finally {
      const after = node.status();
      caller.examines('outcome-is-true', 'only-what-was-asked');
      const call = `stepDown() on ${replica} ${isRefused ? 'was refused' : 'returned'}`;
      if (isRefused ? after.role !== before.role : before.role !== 'leader' || after.role === 'leader')
        caller.report('outcome-is-true', `${call}, and its role went from ${before.role} to ${after.role}`);
      const [was, is] = [before, after].map(keptByStepDown);
      if (was !== is) caller.report('only-what-was-asked', `${call}, and changed ${was} to ${is}`);
    }
  });
}

function keptByStepDown({ term, lastIndex, commitIndex, configuration }: NodeStatus): string {
  return JSON.stringify({ term, lastIndex, commitIndex, configuration: configuration.id });
}

/** Transfers leadership to any member or to the leader's choice. The leader that is returned must be that member. */
export async function transfer(caller: Caller): Promise<void> {
  if (!mayDepose(caller)) return;
  const replica = caller.mostlyLeader();
  const to = caller.chance(500) ? caller.pick(caller.options.replicas.members) : null;
  const { options, endsWithinMs } = caller.limits(replica);
  const contract = { name: 'transferLeadership()', errors: [TransferFailed, Closed], endsWithinMs };
  await caller.call(replica, contract, async (node) => {
    if (node.status().role === 'leader') caller.disruptedAtMs.push(caller.nowMs);
    const { id } = await node.transferLeadership(to, options);
    caller.examines('outcome-is-true');
    if (id === replica || (to !== null && id !== to))
      caller.report('outcome-is-true', `transferLeadership(${to}) on ${replica} resolved with ${id}`);
  });
}

export function mayDepose({ disruptedAtMs, nowMs, options }: Caller): boolean {
  const calmMs = CALM_ELECTION_TIMEOUTS * options.scenario.cluster.electionTimeout.toMs;
  return nowMs >= (disruptedAtMs.at(-1) ?? Number.NEGATIVE_INFINITY) + calmMs;
}

/** Aborts the membership change in progress, if any. The voters must be those from before the change. */
export async function abortChange(caller: Caller): Promise<void> {
  const replica = caller.mostlyLeader();
  const { timeoutMs } = caller.options.scenario.workload;
  const errors = [MembershipRefused, ProposalDropped, OutcomeUnknown, Closed];
  await caller.call(
    replica,
    { name: 'abortMembershipChange()', errors, endsWithinMs: timeoutMs },
    async (node) => {
      const { voters, outgoing } = node.status().configuration;
      const after = await node.abortMembershipChange({ timeoutMs });
      const [was, is] = [outgoing.length > 0 ? outgoing : voters, after.voters].map(identities);
      caller.examines('only-what-was-asked');
      if (was === is && after.outgoing.length === 0) return;
      const message = `abortMembershipChange() on ${replica} resolved with ${describe(after)}, but the voters before the change were ${was}`;
      caller.report('only-what-was-asked', message);
    },
  );
}

function identities(set: readonly Member[]): string {
  return set
    .map(({ id, incarnation }) => `${id}/${incarnation}`)
    .sort()
    .join(', ');
}

/**
 * Updates the address or the metadata of one member, or both, and checks that nothing else changes. The address
 * is always the member's true one, so it differs from the listed one only if the member has moved.
 */
export async function updateMember(caller: Caller): Promise<void> {
  const { addressOf, random, scenario } = caller.options;
  const replica = caller.mostlyLeader();
  const { timeoutMs } = scenario.workload;
  const errors = [MembershipRefused, MembershipAborted, OutcomeUnknown, Closed];
  await caller.call(
    replica,
    { name: 'changeMembership()', errors, endsWithinMs: timeoutMs },
    async (node) => {
      const before = node.status().configuration;
      const listed = members(before);
      if (listed.length === 0 || before.outgoing.length > 0) return;
      const member = listed.find(({ id, address }) => address !== addressOf(id)) ?? caller.pick(listed);
      const { id, incarnation } = member;
      const address = addressOf(id);
      const metadata = { [caller.pick(['zone', 'rack'])]: `${random.integer(0, 1_000_000)}` };
      const fields = caller.pick([{ address }, { metadata }, { metadata }, { address, metadata }]);
      const isAmbiguous = listed.some((one) => one !== member && one.id === id);
      const update = { id, ...(isAmbiguous || caller.chance(500) ? { incarnation } : {}), ...fields };
      const isOutdated = caller.chance(150);
      const expected = isOutdated ? '0.0' : before.id;
      const after = await node.changeMembership({ update: [update] }, { timeoutMs, expected });
      caller.examines('outcome-is-true', 'only-what-was-asked');
      const call = `the update ${JSON.stringify(update)} on ${replica}`;
      if (isOutdated)
        caller.report('outcome-is-true', `${call} succeeded, although it expected configuration ${expected}`);
      const updated = (set: readonly Member[]): Member[] =>
        set.map((one) => (one.id === id && one.incarnation === incarnation ? { ...one, ...fields } : one));
      const asked = {
        ...before,
        id: after.id,
        voters: updated(before.voters),
        learners: updated(before.learners),
      };
      if (!isDeepStrictEqual(JSON.parse(describe(after)), JSON.parse(describe(asked))))
        caller.report('only-what-was-asked', `${call} turned ${describe(before)} into ${describe(after)}`);
    },
  );
}

function describe(configuration: Configuration): string {
  return JSON.stringify(configuration);
}
