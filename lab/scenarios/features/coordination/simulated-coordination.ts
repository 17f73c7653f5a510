import type { CoordinationCluster } from '../../../../src/coordination/index.ts';
import type { Clock } from '../../../../src/platform/clock.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import type { CoordinationSpec } from '../../../model/scenario/feature-specs.ts';
import type { Checker } from '../../../worlds/checkers/checker.ts';
import type { ExternalClient } from '../../../worlds/workload/external-clients.ts';
import type { CheckedGroup, GroupDriver } from '../../../worlds/world/simulated/checked-group.ts';
import { SimulatedClock } from '../../../worlds/world/simulated/engine/clock.ts';
import { SimulatedProcess } from '../../../worlds/world/simulated/engine/process.ts';
import type { SimulatedRun } from '../../../worlds/world/simulated/extension.ts';
import { coordinationCheckers } from './checkers/coordination-checkers.ts';
import { CoordinationHistory } from './checkers/coordination-history.ts';
import { CoordinatedKv } from './coordinated-kv.ts';
import { type DrillHolder, takeLock } from './drill-holder.ts';
import { Participants } from './participants.ts';
import { checkRebuiltCluster } from './rebuilt-cluster.ts';
import { takePart } from './take-part.ts';

/** `workload.coordination` in the simulator. */
export class SimulatedCoordination extends Participants implements GroupDriver {
  readonly checkers: readonly Checker[];
  readonly #history: CoordinationHistory;
  readonly #run: SimulatedRun;

  constructor(spec: CoordinationSpec, run: SimulatedRun, group: CheckedGroup) {
    const { scenario, simulation, cluster } = run;
    const name = 'participants';
    const history = new CoordinationHistory();
    super({
      scenario,
      spec,
      cluster,
      connect: (client) => group.connect(client),
      clock: new SimulatedClock({ simulation, name }).forProcess(new SimulatedProcess(simulation, name)),
      trueNowMs: () => cluster.nowMs,
      random: (participant) => simulation.random.stream(`participant ${participant}`),
      record: (record) => history.add(record, cluster.nowMs),
      bursts: { store: run.bursts('the store'), locks: run.bursts('locks') },
      takePartOn: (machine, participant) => this.#takePartOn(machine, participant),
    });
    this.checkers = coordinationCheckers(scenario, history);
    this.#history = history;
    this.#run = run;
  }

  newStateMachine(): CoordinatedKv {
    return new CoordinatedKv(this.options.spec, this.options.record);
  }

  /**
   * Returns a check of the cluster that a drill is about to create from the log up to `lastIndex`. There is none if
   * that log may end before the first time record, because `clusterChanged` then does not run (docs/reference/state-machines.md#timers-and-events).
   */
  beforeRebuild(
    lastIndex: number,
  ): ((client: ExternalClient, timeoutMs: number) => Promise<void>) | undefined {
    const former = this.#history.transitions;
    if (!former.some(({ index }) => index <= lastIndex)) return undefined;
    return (client, timeoutMs) => checkRebuiltCluster(former, client, this.options.clock, timeoutMs);
  }

  takeLock(client: ExternalClient, timeoutMs: number): Promise<DrillHolder> {
    return takeLock(client, this.options.clock, timeoutMs);
  }

  /**
   * The participant reads the machine's clock, and is paused and killed with the member. Its timers belong to a
   * process of their own, so that the checks of the member's timers do not count them.
   */
  #takePartOn(id: NodeId, name: string): Promise<void> | null {
    const { simulation, cluster } = this.#run;
    const { scenario, spec, trueNowMs, random, record, bursts } = this.options;
    const machine = cluster.machine(id);
    const process = new SimulatedProcess(simulation, name);
    const own = machine.clock.forProcess(process);
    const inMember = (callback: () => void) => (): void => {
      const delivered = machine.call(async () => {
        if (process.alive) queueMicrotask(callback);
      });
      if (delivered === null) callback();
      else delivered.catch(() => {});
    };
    const clock: Clock = {
      ...own,
      setTimer: (delayMs, callback) => own.setTimer(delayMs, inMember(callback)),
      endOfTurn: (callback) => own.endOfTurn(inMember(callback)),
    };
    const running = machine.call((node) =>
      takePart(
        {
          name,
          scenario,
          spec,
          clock,
          cluster: node as unknown as CoordinationCluster,
          drifts: false,
          trueNowMs,
          random: random(name),
          record,
          bursts,
        },
        node,
      ),
    );
    return running?.finally(() => process.kill()) ?? null;
  }
}
