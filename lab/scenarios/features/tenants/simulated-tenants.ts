import { BASE_BYTES } from '../../../../src/common/memory-factors.ts';
import { codeOf, messageOf } from '../../../../src/platform/thrown-value.ts';
import type { GroupId, NodeId } from '../../../../src/raft/identity.ts';
import type { TenantsSpec } from '../../../model/scenario/feature-specs.ts';
import type { Checker } from '../../../worlds/checkers/checker.ts';
import { isExcused } from '../../../worlds/workload/excused-errors.ts';
import type { GroupDriver } from '../../../worlds/world/simulated/checked-group.ts';
import type { StartingProcess } from '../../../worlds/world/simulated/cluster-extension.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { Extension, SimulatedRun } from '../../../worlds/world/simulated/extension.ts';
import { pick } from '../../generators/families.ts';
import { type HostedNode, runToEnd } from '../own-hosts/own-hosts.ts';
import { SlotChecker } from './slot-checker.ts';
import { defineTenant, LAST_VERSION, ROW_BYTES } from './tenant.ts';
import { TenantHosts, UNGUARDED } from './tenant-hosts.ts';

/**
 * The *load* is the share of the smallest heap that all rows take, with a second copy of the largest group. The guard must
 * refuse rows between these bounds. A leader that is cut off from that host cannot protect it, so during the faults the
 * workload itself stops where a shortage is about to begin.
 */
const LOAD = { min: 0.6, duringFaults: 0.82, max: 1 };
/** The share of the smallest heap that the tenant with `replicate: 'commands'` may fill. */
const UNGUARDED_SHARE = 0.12;
/** A group refuses an activation or a handler while its thread is short of memory. */
const OWN_ERRORS = ['KONTIKI_ACTIVATION_REFUSED', 'KONTIKI_COMMAND_FAILED'];
const RETRY_US = 50_000;
/** Members exchange their capacities twice a second, so a refusal that lasts this long rests on current ones. */
const REFUSAL_LASTS_MS = 1500;

const tenant = defineTenant('writes', async () => {});
const callsOf = (node: HostedNode) => tenant.bind(node as never);

/** `workload.tenants`: fills and migrates the groups during the faults, and then tests the limits of their heap. */
export class SimulatedTenants implements Extension {
  readonly #guard = {
    name: 'heap-shared',
    property:
      'The groups of a host grow until they nearly fill the smallest heap together, and no further. Deletions in some make room for the others (docs/reference/memory.md#several-groups).',
    hasExamined: false,
  };
  readonly #slots: SlotChecker;
  readonly #run: SimulatedRun;
  readonly #spec: TenantsSpec;
  readonly #hosts: TenantHosts;
  readonly #random: SimulatedRandom;
  /** The acknowledged rows of each group. One more may have been written. */
  readonly #rows = new Map<GroupId, number>();
  #lastError: unknown = 'none';
  #isReady = false;
  #isHealed = false;
  #workload: Promise<unknown> = Promise.resolve();

  constructor(run: SimulatedRun, spec: TenantsSpec) {
    this.#run = run;
    this.#spec = spec;
    this.#slots = new SlotChecker(run);
    this.#hosts = new TenantHosts(run, spec, this.#slots);
    this.#random = run.simulation.random.stream('the tenants');
    void this.#inEachGroup((group) => this.#put(group)).then(() => (this.#isReady = true));
  }

  onProcessStart({ machine, process }: StartingProcess): undefined {
    this.#hosts.startWithHeap(machine, process);
  }

  drive(): GroupDriver {
    const isReady = (): boolean => this.#isReady;
    return {
      checkers: [this.#guard, this.#slots],
      get whyNotReady() {
        return isReady() ? null : 'the tenants did not take their first rows';
      },
      start: () => {
        const migrated = this.#run.simulation
          .sleep(1000 * this.#spec.migrateAtMs)
          .then(() => this.#activate(2));
        this.#workload = Promise.all([migrated, this.#inEachGroup((group) => this.#growDuringFaults(group))]);
      },
    };
  }

  async heal(): Promise<void> {
    this.#isHealed = true;
    this.#hosts.mayStall = false;
    await this.#step(this.#slots, 'finish their migrations', async () => {
      await this.#workload;
      await this.#checkRows(2);
    });
    await this.#step(this.#guard, 'fill the heap', () => this.#fill());
    await this.#step(this.#slots, 'migrate in a full heap', async () => {
      await this.#activate(LAST_VERSION);
      await this.#checkRows(LAST_VERSION);
    });
    await this.#step(this.#guard, 'take a row after the other groups were cleared', () => this.#makeRoom());
    await this.#step(this.#guard, 'close', () => this.#hosts.close());
  }

  get #load(): number {
    const rows = [...this.#rows.values()];
    return this.#shareOf(rows.reduce((sum, count) => sum + count, Math.max(...rows)));
  }

  get #guarded(): GroupId[] {
    return this.#hosts.groups.filter((group) => group !== UNGUARDED);
  }

  #shareOf(rows: number): number {
    return (rows * ROW_BYTES) / (this.#spec.heapBytes - BASE_BYTES);
  }

  #rowsOf(group: GroupId): number {
    return this.#rows.get(group) ?? 0;
  }

  /** The groups grow at different rates, so that some are large at the migration and some small. */
  async #growDuringFaults(group: GroupId): Promise<void> {
    const pauseUs = pick(this.#random, [30_000, 60_000, 100_000, 500_000]);
    const shareMax = group === UNGUARDED ? UNGUARDED_SHARE : LOAD.duringFaults / 3;
    while (
      !this.#isHealed &&
      this.#load < LOAD.duringFaults &&
      this.#shareOf(this.#rowsOf(group)) < shareMax
    ) {
      const isTaken = await this.#put(group);
      await this.#run.simulation.sleep(isTaken ? pauseUs : 500_000);
    }
  }

  async #fill(): Promise<void> {
    const { cluster, simulation, report } = this.#run;
    let grewAtMs = cluster.nowMs;
    while (cluster.nowMs - grewAtMs < REFUSAL_LASTS_MS && this.#load <= LOAD.max) {
      for (const group of this.#guarded) if (await this.#put(group)) grewAtMs = cluster.nowMs;
      await simulation.sleep(300_000);
    }
    const taken = `the rows and a copy of the largest group take ${Math.round(100 * this.#load)}% of the smallest heap`;
    if (this.#load > LOAD.max) report(this.#guard.name, `rows were accepted until ${taken}`);
    if (this.#load < LOAD.min) report(this.#guard.name, `every group refuses rows, although ${taken}`);
    this.#guard.hasExamined = true;
  }

  async #makeRoom(): Promise<void> {
    const smallest = this.#guarded.reduce((one, other) =>
      this.#rowsOf(other) < this.#rowsOf(one) ? other : one,
    );
    for (const group of this.#hosts.groups)
      if (group !== smallest) await this.#untilServed(group, (node) => callsOf(node).clear());
    while (!(await this.#put(smallest))) await this.#run.simulation.sleep(300_000);
  }

  #activate(version: number): Promise<unknown> {
    return this.#inEachGroup((group) => this.#untilServed(group, (node) => node.activateVersion(version)));
  }

  #checkRows(version: number): Promise<unknown> {
    const { cluster, report } = this.#run;
    return this.#inEachGroup(async (group) => {
      for (const id of cluster.bootstrapIds) {
        const found = await this.#untilServed(group, (node) => callsOf(node).versions(), [id]);
        const rows = this.#rowsOf(group);
        if (found.length < rows || found.some((one) => one !== version))
          report(
            this.#slots.name,
            `${group} on ${id} should have ${rows} rows of version ${version}, but has the versions ${found}`,
          );
      }
    });
  }

  /** Resolves with whether the group has taken another row. */
  async #put(group: GroupId): Promise<boolean> {
    const id = this.#rowsOf(group);
    const isTaken = await this.#untilServed(group, async (node) => {
      try {
        await callsOf(node).put(id);
        return true;
      } catch (error) {
        if (Object(error).reason !== 'short-of-memory') throw error;
        this.#lastError = error;
        return false;
      }
    });
    if (isTaken) this.#rows.set(group, id + 1);
    return isTaken;
  }

  /** Tries the hosts in turn, because some calls need the leader. Every call here is idempotent. */
  async #untilServed<Result>(
    group: GroupId,
    make: (node: HostedNode) => Promise<Result>,
    hosts: readonly NodeId[] = this.#run.cluster.bootstrapIds,
  ): Promise<Result> {
    const { simulation } = this.#run;
    while (true) {
      for (const id of hosts) {
        try {
          return await this.#hosts.call(id, group, make);
        } catch (error) {
          if (!isExcused(this.#run.scenario, error, OWN_ERRORS))
            simulation.fail(error, `a call of ${group} on ${id}`);
          if (codeOf(error) !== 'KONTIKI_NOT_LEADER') this.#lastError = error;
        }
      }
      await simulation.sleep(RETRY_US);
    }
  }

  #inEachGroup(work: (group: GroupId) => Promise<unknown>): Promise<unknown> {
    return Promise.all(this.#hosts.groups.map(work));
  }

  /** Runs the simulation until `work` has ended, and reports a violation if it takes too long. */
  async #step({ name }: Checker, what: string, work: () => Promise<unknown>): Promise<void> {
    const missed = await runToEnd(this.#run, work);
    if (missed !== null)
      this.#run.report(
        name,
        `the tenants did not ${what} ${missed}. The last error was: ${messageOf(this.#lastError)}`,
      );
  }
}
