import type { StateMachine } from '../../../src/node/state-machine.ts';
import { nodeDisk } from '../../../src/platform/node-disk.ts';
import type { Transport } from '../../../src/transport/contract.ts';
import type { KvResult } from '../../workload/history.ts';
import { type KvCommand, type KvQuery, KvStateMachine } from '../../workload/kv.ts';
import { SimulatedRandom } from '../simulated/engine/random.ts';
import { rangeUs } from '../simulated/machine.ts';
import { StateMachineFaults } from '../simulated/state-machine-faults.ts';
import { DiskFaults } from './faults/disk-faults.ts';
import { MachineClock } from './faults/machine-clock.ts';
import { ActiveFaults, ReplicaFaults } from './faults/replica-faults.ts';
import { Routing } from './faults/routed-transport.ts';
import { UndoLog } from './faults/undo-log.ts';
import type { ReplicaMessage, ReplicaSetup, RunnerMessage } from './ipc/messages.ts';

/**
 * The platform interfaces and state machine of a replica process, wrapped so that faults can be injected into
 * them.
 */
export class ReplicaPlatform {
  readonly random: SimulatedRandom;
  readonly clock: MachineClock;
  readonly kv = new KvStateMachine();
  readonly #id: string;
  readonly #disk: DiskFaults;
  readonly #stateMachine: StateMachineFaults;
  readonly #faults: ActiveFaults;
  readonly #routing: Routing;

  constructor(
    { id, scenario, paths, random, routes }: ReplicaSetup,
    trueNow: () => number,
    send: (report: ReplicaMessage) => void,
  ) {
    this.#id = id;
    this.random = SimulatedRandom.fromSeed(random.seed).stream(random.stream);
    this.clock = new MachineClock(paths.clock, trueNow);
    this.#disk = new DiskFaults({
      disk: paths.undo === null ? nodeDisk() : new UndoLog(paths.undo).wrap(nodeDisk()),
      directory: paths.storage,
      random: this.random.stream('disk'),
      latency: scenario.disk.latency,
    });
    this.#stateMachine = new StateMachineFaults(
      this.random.stream('state machine'),
      rangeUs(scenario.cluster.applyLatency ?? { fromMs: 0, toMs: 0 }),
    );
    this.#faults = new ActiveFaults(new ReplicaFaults(this.#disk, this.#stateMachine), (faultId) =>
      send({ kind: 'fault-fired', id: faultId }),
    );
    this.#routing = new Routing(routes, (address) => send({ kind: 'no-route', address }));
  }

  get disk(): ReturnType<DiskFaults['door']> {
    return this.#disk.door();
  }

  get stateMachine(): StateMachine<KvCommand, KvResult, KvQuery, KvResult> {
    return this.#stateMachine.wrap(this.kv, {
      name: this.#id,
      schedule: (delayUs, _label, _kind, callback) => setTimeout(callback, delayUs / 1000),
    });
  }

  wrapTransport(transport: Transport): Transport {
    return this.#routing.wrap(transport);
  }

  /**
   * Handles a message about faults, the clock or routes, and returns whether it was such a message. This also
   * works while the replica is opening, which may be waiting for a fault to end.
   */
  handle(message: RunnerMessage): boolean {
    switch (message.kind) {
      case 'inject':
        this.#faults.begin(message);
        return true;
      case 'heal':
        this.#faults.end(message.id);
        return true;
      case 'clock-changed':
        this.clock.changed();
        return true;
      case 'routes':
        this.#routing.change(message.routes);
        return true;
      default:
        return false;
    }
  }
}
