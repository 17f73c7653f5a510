import { Overloaded, TooStale } from '../../../../src/common/errors.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import { members } from '../../../../src/raft/membership/configuration.ts';
import { healAll } from '../../../worlds/faults/active-fault.ts';
import { type ExternalClient, hasExternalClients } from '../../../worlds/workload/external-clients.ts';
import type { KvCall, KvResult } from '../../../worlds/workload/history.ts';
import type { KvNode } from '../../../worlds/world/simulated/checked-group.ts';
import type { SimulatedCluster } from '../../../worlds/world/simulated/cluster.ts';
import type { Caller, ErrorClass } from './caller.ts';

/** The latency of every link, disk and state machine while the calls are timed. */
const LATENCY_US = 20;
/** The time that a call may always take. With a tiny heartbeat interval, half of it is less than a call needs. */
const PROMPT_MS_MIN = 5;

/** Removes all loss and nearly all latency from a cluster, until the returned function is called. */
export function removeDelays<Command, Result, Query, Answer>(
  cluster: SimulatedCluster<Command, Result, Query, Answer>,
): () => void {
  const latency = { fromUs: LATENCY_US, toUs: LATENCY_US };
  const { machineIds } = cluster;
  const links = machineIds.flatMap((from) => machineIds.map((to) => ({ from, to })));
  return healAll([
    cluster.network.override(links, { latency, lossPerMille: 0, duplicatePerMille: 0, bytesPerSecond: null }),
    ...machineIds.flatMap((id) => [
      cluster.machine(id).device.slow({ read: latency, write: latency, sync: latency }),
      cluster.machine(id).stateMachineFaults.slow(latency),
    ]),
  ]);
}

/**
 * Checks that a cluster without faults or delays serves each kind of call without waiting for a heartbeat, a
 * timeout or a retry. Those mechanisms hide a forgotten message or wake-up from every other check.
 */
export async function checkPromptService(caller: Caller): Promise<void> {
  const { scenario, clients, replicas, connect } = caller.options;
  const options = { timeoutMs: scenario.cluster.electionTimeout.toMs, forward: true };
  const consistency = scenario.workload.reads;
  const leader = (): NodeId => replicas.leader() ?? caller.anyMember();
  const on = <T>(replica: NodeId, make: (node: KvNode) => Promise<T>): Promise<T> =>
    caller.options.deliver(replica, make) ?? Promise.reject(new Error(`${replica} is down`));
  const writeAndRead = async (target: Pick<ExternalClient, 'propose' | 'read'>): Promise<void> => {
    const write = clients.nextWrite();
    const read = { kind: 'read', key: write.key } as const;
    await recorded(caller, write, () => target.propose(write, options));
    await recorded(caller, read, () => target.read(read, options));
  };
  const onNode = (replica: NodeId): Pick<ExternalClient, 'propose' | 'read'> => ({
    propose: (command) => on(replica, (node) => node.propose(command, options)),
    read: (query) => on(replica, (node) => node.read(query, { ...options, consistency })),
  });

  for (const replica of new Set([leader(), caller.anyMember()])) {
    // The second caller starts while the requests of the first are in flight, and must queue behind them.
    const second = async (): Promise<void> => {
      await caller.sleep(LATENCY_US / 1000);
      // The limits of a scenario can be too small for two commands.
      await writeAndRead(onNode(replica)).catch(allow(Overloaded));
    };
    await promptly(caller, `a proposal and a read on ${replica}`, () =>
      Promise.all([writeAndRead(onNode(replica)), second()]),
    );
    await promptly(caller, `ready() on ${replica}`, () => on(replica, (node) => node.ready(options)));
  }
  const replica = caller.anyMember();
  await promptly(caller, `a session on ${replica}`, async () => {
    const session = await on(replica, (node) => node.session(options));
    const write = clients.nextWrite();
    await recorded(caller, write, () => on(replica, () => session.propose(write, options)));
    await on(replica, () => session.close(options));
  });
  await promptly(caller, 'an update of metadata', () =>
    on(leader(), (node) => {
      const { id, incarnation } = caller.pick(members(node.status().configuration));
      const metadata = { zone: `${caller.nowMs}` };
      return node.changeMembership(
        { update: [{ id, incarnation, metadata }] },
        { timeoutMs: options.timeoutMs },
      );
    }),
  );

  const client = hasExternalClients(scenario.workload) ? connect(clients.newClientNumber()) : null;
  if (client !== null) {
    await promptly(caller, 'a proposal and a read on a client', () => writeAndRead(client));
    // A replica can rarely prove that it is not stale at all, and must then say so at once.
    const strict = { ...options, consistency: 'local', maxStalenessMs: 0 } as const;
    await promptly(caller, 'a local read on a client', () =>
      client.read({ kind: 'read', key: '' }, strict).catch(allow(TooStale)),
    );
  }
  if ((replicas.configuration?.voters.length ?? 0) > 1) {
    await promptly(caller, 'a leadership transfer and the calls after it', async () => {
      const former = leader();
      const { id } = await on(former, (node) => node.transferLeadership(null, options));
      await caller.sleep(1);
      if (client !== null && (await client.waitForLeader(options)).id !== id)
        throw new Error(`the client was not told that ${id} leads`);
      await writeAndRead(client ?? onNode(former));
    });
  }
  await client?.close();
}

/**
 * Repeats `attempt` until it succeeds in less than half a heartbeat interval. Early attempts may be slow, for
 * example while a connection is made. An attempt that needs a heartbeat is never fast by chance, because it starts
 * just after the heartbeat that ended the previous one.
 */
async function promptly(caller: Caller, what: string, attempt: () => Promise<unknown>): Promise<void> {
  const { cluster, expect } = caller.options.scenario;
  const withinMs = Math.max(cluster.heartbeatMs / 2, PROMPT_MS_MIN);
  const endsAtMs = caller.nowMs + expect.recoveryWithinMs;
  caller.examines('serves-promptly');
  let last = '';
  while (caller.nowMs < endsAtMs) {
    const beganAtMs = caller.nowMs;
    try {
      await attempt();
      if (caller.nowMs - beganAtMs < withinMs) return;
      last = `took ${Math.round(caller.nowMs - beganAtMs)} ms`;
    } catch (error) {
      last = `failed with ${error}`;
      await caller.sleep(cluster.electionTimeout.toMs);
    }
  }
  const message = `without faults or delays, ${what} never succeeded within ${withinMs} ms; the last attempt ${last}`;
  caller.report('serves-promptly', message);
}

const allow =
  (expected: ErrorClass) =>
  (error: unknown): void => {
    if (!(error instanceof expected)) throw error;
  };

/** Makes a call and adds it to the history, whose checkers expect to know every command in the log. */
export async function recorded(caller: Caller, call: KvCall, make: () => Promise<KvResult>): Promise<void> {
  const answer = make();
  await caller.record(call, () =>
    answer.then(
      (value) => ({ value }),
      (error: unknown) => ({ error }),
    ),
  );
  await answer;
}
