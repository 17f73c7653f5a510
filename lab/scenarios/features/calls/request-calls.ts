import {
  Closed,
  CommandRefused,
  NotLeader,
  OutcomeUnknown,
  Overloaded,
  ProposalDropped,
  ReadFailed,
  SessionExpired,
  TooStale,
} from '../../../../src/common/errors.ts';
import type { ProposeOptions } from '../../../../src/common/requests/request.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import type { KvCall } from '../../../worlds/workload/history.ts';
import type { Caller, ErrorClass, Limits } from './caller.ts';

export const readErrors: readonly ErrorClass[] = [ReadFailed, Overloaded, Closed];
export const proposeErrors: readonly ErrorClass[] = [
  NotLeader,
  Overloaded,
  Closed,
  ProposalDropped,
  CommandRefused,
  OutcomeUnknown,
];
export const sessionErrors: readonly ErrorClass[] = [...proposeErrors, SessionExpired];

/** Some commands are proposed as class instances, which must arrive as their fields. */
class Command {}

/** Starts several reads and commands on one replica in one turn. Some are aborted or time out early. */
export async function pipeline(caller: Caller): Promise<void> {
  const replica = caller.mostlyLeader();
  const requests = Array.from({ length: caller.pick([1, 2, 3, 6]) }, () =>
    request(caller, replica, caller.nextOperation(), caller.limits(replica), {
      forward: caller.chance(700),
      whenNoLeader: caller.pick(['fail', 'wait', undefined]),
    }),
  );
  await Promise.all(requests);
}

/** Makes one read or proposal on a replica, and returns whether the state machine answered it. */
export function request(
  caller: Caller,
  replica: NodeId,
  call: KvCall,
  { options, endsWithinMs }: Limits,
  routing: ProposeOptions,
): Promise<boolean> {
  const consistency = caller.options.scenario.workload.reads;
  return caller.record(call, () =>
    call.kind === 'read'
      ? caller.call(replica, { name: 'read()', errors: readErrors, endsWithinMs }, (node) =>
          node.read(call, { ...options, consistency }),
        )
      : caller.call(replica, { name: 'propose()', errors: proposeErrors, endsWithinMs }, (node) =>
          node.propose(call.value % 4 === 0 ? Object.assign(new Command(), call) : call, {
            ...options,
            ...routing,
          }),
        ),
  );
}

/**
 * Makes a local read, and checks that the key had the returned value. With `maxStalenessMs`, the value must
 * not have been overwritten for longer than that before the call.
 */
export async function localRead(caller: Caller): Promise<void> {
  const replica = caller.anyMember();
  const { key } = caller.options.clients.nextCall();
  const { heartbeatMs } = caller.options.scenario.cluster;
  const maxStalenessMs = caller.pick([undefined, 0, 2 * heartbeatMs, 4 * heartbeatMs, 10 * heartbeatMs]);
  const { options, endsWithinMs } = caller.limits(replica);
  const errors = maxStalenessMs === undefined ? readErrors : [...readErrors, TooStale];
  const calledAtMs = caller.nowMs;
  await caller.call(replica, { name: 'a local read()', errors, endsWithinMs }, async (node) => {
    const before = node.status();
    const answer = await node.read(
      { kind: 'read', key },
      { ...options, consistency: 'local', maxStalenessMs },
    );
    const found = answer.kind === 'read' ? caller.states.find(key, answer.value) : null;
    caller.examines('outcome-is-true');
    const report = (problem: string): void =>
      caller.report(
        'outcome-is-true',
        `a local read of ${key} on ${replica} returned ${JSON.stringify(answer)}, ${problem}`,
      );
    if (found === null) return report('a value that the key never had');
    const { next } = found;
    if (next === null) return;
    // Reopening a damaged storage can take the state machine back to an older snapshot.
    const isSameBoot = before.state === 'running' && node.status().boot === before.boot;
    if (isSameBoot && next.index <= before.appliedIndex)
      report(`although the replica had applied entry ${next.index}, which overwrote it`);
    const staleMs = calledAtMs - next.appliedAtMs;
    if (caller.hasTrueClocks && maxStalenessMs !== undefined && staleMs > maxStalenessMs + 1)
      report(`which had been overwritten for ${staleMs} ms; maxStalenessMs was ${maxStalenessMs}`);
  });
}

/** Calls `ready` or `waitForLeader`, and reads the status and the metrics. */
export async function wait(caller: Caller): Promise<void> {
  const replica = caller.anyMember();
  const { options, endsWithinMs } = caller.limits(replica);
  const method = caller.pick(['ready', 'waitForLeader'] as const);
  const contract = { name: `${method}()`, errors: [ReadFailed, Closed], endsWithinMs };
  await caller.call(replica, contract, async (node) => {
    node.metrics();
    const leader = await node[method](options);
    const { leaderships } = caller.options.replicas;
    // A new leader may be named before the step in which the lab sees it take office.
    const hasLed = (id: NodeId): boolean => id === replica || leaderships.some((one) => one.replica === id);
    if (leader !== undefined && !hasLed(leader.id))
      caller.report(
        'outcome-is-true',
        `waitForLeader() on ${replica} named ${leader.id}, which has never led`,
      );
  });
}
