import { OutcomeUnknown } from '../../../src/common/errors.ts';
import { BASE_BYTES } from '../../../src/common/memory-factors.ts';
import type { AnyGroupOptions } from '../../../src/host/host-options.ts';
import { RaftHost } from '../../../src/host/raft-host.ts';
import { hooks, type StateMachineHooks } from '../../../src/node/base/state-machine.ts';
import type { RaftNode } from '../../../src/node/raft-node.ts';
import { simulatedHeap } from '../../../src/platform/heap.ts';
import { sleep } from '../../../src/platform/timer.ts';
import type { GroupId, NodeId } from '../../../src/raft/identity.ts';
import { fileStorage } from '../../../src/storage/index.ts';
import type { TenantsSpec } from '../../scenario/feature-specs.ts';
import { nodeSettings } from '../../world/node-settings.ts';
import { heapWithLimit } from '../../world/simulated/engine/heap.ts';
import type { SimulatedProcess } from '../../world/simulated/engine/process.ts';
import type { SimulatedRun } from '../../world/simulated/extension.ts';
import { SimulatedThread } from '../../world/simulated/service/thread.ts';
import type { HostProcess, SlotChecker } from './slot-checker.ts';
import { defineTenant } from './tenant.ts';

export type TenantNode = RaftNode<unknown, unknown, unknown, unknown>;

/** The one tenant with `replicate: 'commands'`. It needs migration slots too, but the guard refuses none of its commands. */
export const UNGUARDED: GroupId = 't1';
const HEAP_STEP_BYTES = 4 * 2 ** 20;
const MIGRATION = { msMax: 40, stallsPerMille: 150, stallTimeouts: 12 };

const addressOf = (id: NodeId): string => `${id}:7200`;

/** Runs a host with all tenants in a thread of each machine's process. Each such thread has a heap of its own. */
export class TenantHosts {
  readonly groups: readonly GroupId[];
  /** Whether some migrations take so long that they lose their slots. */
  mayStall = true;
  readonly #run: SimulatedRun;
  readonly #spec: TenantsSpec;
  readonly #slots: SlotChecker;
  readonly #running = new Map<NodeId, { readonly host: RaftHost; readonly thread: SimulatedThread }>();

  constructor(run: SimulatedRun, spec: TenantsSpec, slots: SlotChecker) {
    this.groups = Array.from({ length: spec.groups }, (_, at) => `t${at + 1}`);
    this.#run = run;
    this.#spec = spec;
    this.#slots = slots;
  }

  start(id: NodeId, process: SimulatedProcess): void {
    const { cluster, simulation } = this.#run;
    const thread = new SimulatedThread(process, 'tenants', cluster.machine(id).clock);
    thread.onKill(() => this.#running.delete(id));
    thread
      .run(async () => this.#running.set(id, { host: await this.#open(id, thread), thread }))
      .catch((error) => simulation.fail(error, `the start of ${thread.name}`));
  }

  /** Calls a replica on its own thread. The call rejects if its process is down, or dies. */
  call<Result>(id: NodeId, group: GroupId, make: (node: TenantNode) => Promise<Result>): Promise<Result> {
    const { host, thread } = this.#running.get(id) ?? {};
    const node = host?.nodes.get(group);
    return new Promise((resolve, reject) => {
      const onDown = (): void => reject(new OutcomeUnknown(`${id} is down`));
      if (thread === undefined || node === undefined) return onDown();
      thread.onKill(onDown);
      thread.run(() => make(node as TenantNode)).then(resolve, reject);
    });
  }

  async close(): Promise<void> {
    for (const { host, thread } of this.#running.values()) await thread.run(() => host.close());
  }

  #open(id: NodeId, thread: SimulatedThread): Promise<RaftHost> {
    const { cluster, simulation } = this.#run;
    const { clock, random } = thread;
    const heapBytes = this.#spec.heapBytes + HEAP_STEP_BYTES * cluster.bootstrapIds.toReversed().indexOf(id);
    const platform = { clock, random, [simulatedHeap]: heapWithLimit(heapBytes) };
    const members = cluster.bootstrapIds.map((member) => ({ id: member, address: addressOf(member) }));
    const process = { name: id, roomBytes: heapBytes - BASE_BYTES };
    return RaftHost.open({
      id,
      platform,
      storage: fileStorage({ directory: '/tenants', platform: cluster.machine(id).platformFor(thread) }),
      transport: cluster.wiring.transport(thread, clock, id, addressOf(id)),
      initialGroups: this.groups.map((name) => ({ name, members })),
      groups: (group) => ({
        ...this.#optionsOf(group, thread, process),
        observer(observation) {
          if (observation.kind === 'stopped' && observation.error !== null)
            simulation.fail(observation.error, `the tenant ${group} on ${id}`);
        },
      }),
    });
  }

  #optionsOf(group: GroupId, thread: SimulatedThread, process: HostProcess): AnyGroupOptions {
    const { cluster } = this.#run.scenario;
    const random = thread.random.stream(`migrations of ${group}`);
    const drawMs = (): number =>
      this.mayStall && random.chance(MIGRATION.stallsPerMille)
        ? MIGRATION.stallTimeouts * cluster.electionTimeout.toMs
        : random.integer(1, MIGRATION.msMax);
    const replicate = group === UNGUARDED ? 'commands' : 'writes';
    const stateMachine = defineTenant(replicate, () => sleep(thread.clock, drawMs())).create();
    // A cluster that begins with the lowest version can migrate without a deploy.
    const own = Object.assign(stateMachine[hooks] as StateMachineHooks, { startsAtHighestVersion: false });
    this.#slots.follow(process, group, own);
    const { raft, snapshots } = nodeSettings(cluster);
    return { raft, snapshots, stateMachine, versionActivation: 'explicit' };
  }
}
