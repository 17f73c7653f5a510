import { connect } from '../../../../src/client/index.ts';
import { JUST_ANSWERED_MS } from '../../../../src/client/replica-link.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Dial } from '../../../../src/transport/client-channel.ts';
import type { KvResult } from '../../../worlds/workload/history.ts';
import type { KvCommand, KvQuery } from '../../../worlds/workload/kv.ts';
import type { SimulatedNetwork } from '../../../worlds/world/simulated/network/network.ts';
import type { Wiring } from '../../../worlds/world/simulated/wiring.ts';
import type { Caller } from './caller.ts';
import { recorded } from './prompt-service.ts';

/** A lease with the default time to live has over twice this long for a renewal. */
const SERVED_WITHIN_MS = 3000;
const CONNECTS_WITHIN_MS = 50;
/** The chance, in thousandths, that a run makes this check, which adds seconds to it. */
const CHECKS_PER_MILLE = 400;

export interface ClientNetwork {
  readonly network: SimulatedNetwork;
  readonly wiring: Wiring;
}

/**
 * Drops the traffic between a new client and the leader of a healthy cluster, in one direction or both, and checks
 * that a follower serves the client. There is no verdict if the scenario's limits or resets affect another connection.
 */
export async function checkSilentLeader(caller: Caller, { network, wiring }: ClientNetwork): Promise<void> {
  const { replicas, clients, addressOf, group, scenario } = caller.options;
  const leader = replicas.leader();
  if (leader === null || !caller.chance(CHECKS_PER_MILLE)) return;
  const number = clients.newClientNumber();
  // Other clients share the links of a member, which would be cut off too.
  const machine = `client ${number}`;
  const platform = wiring.clientPlatform({ number, name: machine, machine, breaksPerMille: 0 });
  const heardAtMs = new Map<NodeId, number>();
  let isDisturbed = false;
  const dial: Dial = (to, hello, owner) =>
    platform.dial(to, hello, {
      ...owner,
      receive: (message) => {
        heardAtMs.set(to.id, caller.nowMs);
        owner.receive(message);
      },
      closed: (reason) => {
        isDisturbed = true;
        owner.closed(reason);
      },
    });
  const members = replicas.members.map((id) => ({ id, address: addressOf(id) }));
  const client = connect<KvCommand, KvResult, KvQuery, KvResult>({
    members,
    group,
    platform: { ...platform, dial },
  });
  await caller.sleep(CONNECTS_WITHIN_MS);
  if (heardAtMs.has(leader) && heardAtMs.size > 1) {
    const [up, down] = [
      { from: machine, to: leader },
      { from: leader, to: machine },
    ];
    const heal = network.cut(caller.pick([[up], [down], [up, down]]));
    const [write, options] = [clients.nextWrite(), { timeoutMs: SERVED_WITHIN_MS }];
    const read = { kind: 'read', key: write.key } as const;
    const cutAtMs = caller.nowMs;
    const outcomes = await Promise.allSettled([
      recorded(caller, write, () => client.propose(write, options)),
      recorded(caller, read, () => client.read(read, { ...options, consistency: 'linearizable' })),
      client.read(read, { ...options, consistency: 'local' }),
    ]);
    heal();
    // A long query goes to a replica that has just answered, and stays there (docs/reference/clients.md#long-queries).
    const hasJustAnswered = cutAtMs - (heardAtMs.get(leader) ?? 0) <= JUST_ANSWERED_MS;
    const readsMayStay = hasJustAnswered && scenario.workload.longQueries === 'all';
    if (!isDisturbed && replicas.leader() === leader)
      judge(caller, leader, readsMayStay ? outcomes.slice(0, 1) : outcomes);
  }
  await client.close();
}

function judge(caller: Caller, leader: NodeId, outcomes: readonly PromiseSettledResult<unknown>[]): void {
  caller.examines('avoids-silent-leader');
  const errors = outcomes.flatMap((one) => (one.status === 'rejected' ? [one.reason] : []));
  const timedOut = errors.find(({ reason }) => reason === 'timed-out');
  if (timedOut !== undefined)
    caller.report(
      'avoids-silent-leader',
      `a client lost only its link to the leader ${leader}, and no follower served it: ${timedOut}`,
    );
}
