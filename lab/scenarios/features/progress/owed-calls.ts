import type { NodeId } from '../../../../src/raft/identity.ts';
import type { ExternalClient } from '../../../worlds/workload/external-clients.ts';
import { clientTarget } from '../../../worlds/world/client-target.ts';
import type { CheckedGroup, MajorityHooks, OwedCall } from '../../../worlds/world/simulated/checked-group.ts';
import type { SimulatedRun } from '../../../worlds/world/simulated/extension.ts';

/** The timeout of each call, in election timeouts. A call may have to open a session under a slow leader. */
const TIMEOUTS = 5;

/** The calls that a healthy majority of a key-value group must serve, on its members and on clients next to them. */
export class OwedKvCalls implements MajorityHooks {
  readonly #run: SimulatedRun;
  readonly #group: CheckedGroup;
  readonly #clients = new Map<NodeId, ExternalClient>();

  constructor(run: SimulatedRun, group: CheckedGroup) {
    this.#run = run;
    this.#group = group;
  }

  close(): void {
    for (const client of this.#clients.values()) void client.close();
  }

  callsOn(members: readonly NodeId[], prompt: readonly NodeId[]): OwedCall[] {
    const { scenario, replicas, clients } = this.#group;
    const options = { timeoutMs: TIMEOUTS * scenario.cluster.electionTimeout.toMs, forward: true };
    const nodes = clientTarget(replicas, scenario.workload.reads);
    const callsOf = (where: string, target: Pick<ExternalClient, 'propose' | 'read'>): OwedCall[] => [
      {
        name: `a write on ${where}`,
        make: () => {
          const write = clients.nextWrite();
          return clients.record(write, target.propose(write, options));
        },
      },
      {
        name: `a read on ${where}`,
        make: () => {
          const read = { kind: 'read', key: clients.nextCall().key } as const;
          return clients.record(read, target.read(read, options));
        },
      },
    ];
    return [
      ...prompt.flatMap((id) =>
        callsOf(id, {
          propose: (command) => nodes.propose(id, command, options),
          read: (query) => nodes.read(id, query, options),
        }),
      ),
      ...members.slice(0, 1).flatMap((id) => callsOf(`a client next to ${id}`, this.#clientOn(id))),
    ];
  }

  #clientOn(machine: NodeId): ExternalClient {
    const known = this.#clients.get(machine);
    if (known !== undefined) return known;
    const { cluster } = this.#run;
    const group = this.#group;
    const number = group.clients.newClientNumber();
    const name = group.withGroupPrefix(`client ${number}`);
    const client = group.connect(number, {
      members: group.replicas.members.map((id) => ({ id, address: cluster.machine(id).address })),
      platform: cluster.wiring.clientPlatform({ number, name, machine, breaksPerMille: 0 }),
    });
    this.#clients.set(machine, client);
    return client;
  }
}
