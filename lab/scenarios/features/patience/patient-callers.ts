import { messageOf } from '../../../../src/platform/thrown-value.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import {
  type ExternalClient,
  hasExternalClients,
  machineOfClient,
} from '../../../worlds/workload/external-clients.ts';
import type { KvCall, KvResult } from '../../../worlds/workload/history.ts';
import { clientTarget } from '../../../worlds/world/client-target.ts';
import type { CheckedGroup, GroupDriver } from '../../../worlds/world/simulated/checked-group.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { Extension, SimulatedRun } from '../../../worlds/world/simulated/extension.ts';
import { firstGroup } from '../../../worlds/world/simulated/program.ts';
import { pick } from '../../generators/families.ts';
import { answersWithinMs, TimeoutCauses, timeoutsChecker } from './timeout-causes.ts';

const INTERVAL_MS_MAX = 300;
/** Each pending call is concurrent with all later ones, and so slows the check of linearizability. */
const PENDING_MAX = 8;
/** The share of the calls, in thousandths, that go through an external client if the workload has such clients. */
const EXTERNAL_PER_MILLE = 300;

/**
 * Makes reads and writes with a long timeout on the first group, until the faults have healed. The regular clients give
 * up during a fault, so the answers that come after it would never reach the history.
 */
export class PatientCallers implements Extension {
  readonly #run: SimulatedRun;
  readonly #timeoutMs: number;
  readonly #random: SimulatedRandom;
  #causes: TimeoutCauses | null = null;
  #external: { readonly client: ExternalClient; readonly machine: NodeId } | null = null;
  #pending = 0;
  #isHealed = false;

  constructor(run: SimulatedRun, timeoutMs: number) {
    this.#run = run;
    this.#timeoutMs = timeoutMs;
    this.#random = run.simulation.random.stream('patient callers');
  }

  drive(group: CheckedGroup): GroupDriver | undefined {
    if (group.name !== firstGroup) return undefined;
    return {
      start: () => this.#start(group),
      onHealed: () => {
        this.#isHealed = true;
      },
    };
  }

  sample(): void {
    this.#causes?.sample(this.#run.cluster.nowMs);
  }

  /** Waits for the last calls. A slow clock or a pause can have stretched their timeouts by the length of the run. */
  async finish(): Promise<void> {
    const run = this.#run;
    await run.runUntil(2 * run.cluster.nowMs + this.#timeoutMs, () => this.#pending === 0);
    if (this.#pending > 0 && !run.isOver())
      run.report(timeoutsChecker, 'a patient call was neither answered nor timed out');
    this.#causes = null;
    void this.#external?.client.close();
  }

  #start(group: CheckedGroup): void {
    this.#causes = new TimeoutCauses(this.#run, group);
    if (hasExternalClients(group.scenario.workload)) {
      const number = group.clients.newClientNumber();
      this.#external = {
        client: group.connect(number),
        machine: machineOfClient(number, group.replicas.machineIds),
      };
    }
    this.#scheduleCall(group);
  }

  #scheduleCall(group: CheckedGroup): void {
    group.clock.setTimer(this.#random.integer(1, INTERVAL_MS_MAX), () => {
      if (this.#isHealed) return;
      if (!group.clients.isPaused && this.#pending < PENDING_MAX) void this.#call(group);
      this.#scheduleCall(group);
    });
  }

  async #call(group: CheckedGroup): Promise<void> {
    const { clients, clock, replicas } = group;
    const external = this.#random.chance(EXTERNAL_PER_MILLE) ? this.#external : null;
    const machine = external?.machine ?? pick(this.#random, replicas.members);
    const [call, fromMs] = [clients.nextCall(), clock.now()];
    this.#pending += 1;
    try {
      await clients.record(call, this.#send(group, call, external?.client ?? machine), { isPatient: true });
    } catch (error) {
      const why =
        Object(error).reason === 'timed-out' &&
        this.#causes?.whyNeedless(machine, { fromMs, toMs: clock.now() });
      const what = `a ${call.kind} on ${external === null ? '' : 'a client next to '}${machine}`;
      if (why) this.#run.report(timeoutsChecker, `${what} timed out (${messageOf(error)}), although ${why}`);
    }
    this.#pending -= 1;
    // No shorter timeout can be found needless.
    if (this.#timeoutMs > answersWithinMs(group.scenario.cluster.electionTimeout.toMs))
      this.#run.examined.add(timeoutsChecker);
  }

  #send({ replicas, scenario }: CheckedGroup, call: KvCall, to: ExternalClient | NodeId): Promise<KvResult> {
    const options = { timeoutMs: this.#timeoutMs };
    if (typeof to !== 'string')
      return call.kind === 'read' ? to.read(call, options) : to.propose(call, options);
    const nodes = clientTarget(replicas, scenario.workload.reads);
    return call.kind === 'read'
      ? nodes.read(to, call, options)
      : nodes.propose(to, call, { ...options, forward: true });
  }
}
