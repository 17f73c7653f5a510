import { BASE_BYTES } from '../../../../src/common/memory-factors.ts';
import type { AnyGroupOptions } from '../../../../src/host/host-options.ts';
import { hooks, type StateMachineHooks } from '../../../../src/node/base/state-machine.ts';
import { sleep } from '../../../../src/platform/timer.ts';
import type { GroupId, NodeId } from '../../../../src/raft/identity.ts';
import type { TenantsSpec } from '../../../model/scenario/feature-specs.ts';
import { heapWithLimit } from '../../../worlds/world/simulated/engine/heap.ts';
import type { SimulatedProcess } from '../../../worlds/world/simulated/engine/process.ts';
import type { SimulatedRun } from '../../../worlds/world/simulated/extension.ts';
import type { SimulatedThread } from '../../../worlds/world/simulated/service/thread.ts';
import { OwnHosts } from '../own-hosts/own-hosts.ts';
import type { HostProcess, SlotChecker } from './slot-checker.ts';
import { defineTenant } from './tenant.ts';

/** The one tenant with `replicate: 'commands'`. It needs migration slots too, but the guard refuses none of its commands. */
export const UNGUARDED: GroupId = 't1';
const HEAP_STEP_BYTES = 4 * 2 ** 20;
const MIGRATION = { msMax: 40, stallsPerMille: 150, stallTimeouts: 12 };

/** The hosts of the tenants. The thread of each has a heap of its own. */
export class TenantHosts extends OwnHosts {
  /** Whether some migrations take so long that they lose their slots. */
  mayStall = true;
  readonly #run: SimulatedRun;
  readonly #spec: TenantsSpec;
  readonly #slots: SlotChecker;

  constructor(run: SimulatedRun, spec: TenantsSpec, slots: SlotChecker) {
    super(
      run,
      'tenants',
      Array.from({ length: spec.groups }, (_, at) => `t${at + 1}`),
    );
    this.#run = run;
    this.#spec = spec;
    this.#slots = slots;
  }

  startWithHeap(id: NodeId, process: SimulatedProcess): void {
    const { bootstrapIds } = this.#run.cluster;
    const heapBytes = this.#spec.heapBytes + HEAP_STEP_BYTES * bootstrapIds.toReversed().indexOf(id);
    const host = { name: id, roomBytes: heapBytes - BASE_BYTES };
    this.start(id, process, (thread) => ({
      heap: heapWithLimit(heapBytes),
      groups: (group) => this.#optionsOf(group, thread, host),
    }));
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
    return { stateMachine, versionActivation: 'explicit' };
  }
}
