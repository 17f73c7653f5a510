import type { CoordinationCluster } from '../../../src/coordination/index.ts';
import type { Clock } from '../../../src/platform/clock.ts';
import type { NodeId } from '../../../src/raft/identity.ts';
import type { CoordinationSpec } from '../../scenario/coordination-spec.ts';
import type { ExternalClient } from '../../workload/external-clients.ts';
import type { KvResult } from '../../workload/history.ts';
import type { KvCommand, KvQuery } from '../../workload/kv.ts';
import type { SimulatedCluster } from '../../world/simulated/cluster.ts';
import { SimulatedClock } from '../../world/simulated/engine/clock.ts';
import { SimulatedProcess } from '../../world/simulated/engine/process.ts';
import type { Simulation } from '../../world/simulated/engine/simulation.ts';
import { CoordinationHistory } from './checkers/coordination-history.ts';
import { CoordinatedKv } from './coordinated-kv.ts';
import { type DrillHolder, takeLock } from './drill-holder.ts';
import { Participants } from './participants.ts';
import { checkRebuiltCluster } from './rebuilt-cluster.ts';
import type { Recorder } from './records.ts';
import { takePart } from './take-part.ts';

export interface SimulatedCoordinationOptions {
  readonly spec: CoordinationSpec;
  readonly simulation: Simulation;
  readonly cluster: SimulatedCluster<KvCommand, KvResult, KvQuery, KvResult>;
  readonly connect: (client: number) => ExternalClient;
}

/** `workload.coordination` in the simulator. */
export class SimulatedCoordination {
  readonly history = new CoordinationHistory();
  readonly participants: Participants;
  readonly #options: SimulatedCoordinationOptions;
  readonly #clock: Clock;

  constructor(options: SimulatedCoordinationOptions) {
    const { spec, simulation, cluster, connect } = options;
    this.#options = options;
    const name = 'participants';
    this.#clock = new SimulatedClock({ simulation, name }).forProcess(new SimulatedProcess(simulation, name));
    this.participants = new Participants({
      spec,
      cluster,
      connect,
      clock: this.#clock,
      trueNowMs: this.#trueNowMs,
      random: (participant) => simulation.random.stream(`participant ${participant}`),
      record: this.#record,
      takePartOn: (machine, participant) => this.#takePartOn(machine, participant),
    });
  }

  newStateMachine(): CoordinatedKv {
    return new CoordinatedKv(this.#options.spec, this.#record);
  }

  /**
   * Returns a check of the cluster that a drill is about to create from the log up to `lastIndex`. There is none if
   * that log may end before the first time record, because `clusterChanged` then does not run (docs/timers.md).
   */
  beforeRebuild(
    lastIndex: number,
  ): ((client: ExternalClient, timeoutMs: number) => Promise<void>) | undefined {
    const former = this.history.transitions;
    if (!former.some(({ index }) => index <= lastIndex)) return undefined;
    return (client, timeoutMs) => checkRebuiltCluster(former, client, this.#clock, timeoutMs);
  }

  takeLock(client: ExternalClient, timeoutMs: number): Promise<DrillHolder> {
    return takeLock(client, this.#clock, timeoutMs);
  }

  readonly #trueNowMs = (): number => this.#options.simulation.nowUs / 1000;
  readonly #record: Recorder = (record) => this.history.add(record, this.#trueNowMs());

  /**
   * The participant reads the machine's clock, and is paused and killed with the member. Its timers belong to a
   * process of their own, so that the checks of the member's timers do not count them.
   */
  #takePartOn(id: NodeId, name: string): Promise<void> | null {
    const { spec, simulation, cluster } = this.#options;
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
          spec,
          clock,
          cluster: node as unknown as CoordinationCluster,
          drifts: false,
          trueNowMs: this.#trueNowMs,
          random: simulation.random.stream(`participant ${name}`),
          record: this.#record,
        },
        node,
      ),
    );
    return running?.finally(() => process.kill()) ?? null;
  }
}
