import { nodeDisk } from '../../../src/doors/node-disk.ts';
import type { StateMachine } from '../../../src/node/state-machine.ts';
import type { Transport } from '../../../src/transport/contract.ts';
import type { KvResult } from '../../workload/history.ts';
import { type KvCommand, type KvQuery, KvStateMachine } from '../../workload/kv.ts';
import { rangeUs } from '../simulated/machine.ts';
import { SimulatedRandom } from '../simulated/random.ts';
import { StateMachineTroubles } from '../simulated/state-machine-troubles.ts';
import type { Order, ReplicaSetup, Report } from './control.ts';
import { DiskTroubles } from './disk-troubles.ts';
import { MachineClock } from './machine-clock.ts';
import { ActiveTroubles, Troubles } from './replica-troubles.ts';
import { Routing } from './routed-transport.ts';
import { UndoLog } from './undo-log.ts';

/**
 * The platform interfaces and state machine of a replica process, wrapped so that faults can be injected into
 * them.
 */
export class ReplicaDoors {
  readonly random: SimulatedRandom;
  readonly clock: MachineClock;
  readonly kv = new KvStateMachine();
  readonly #id: string;
  readonly #disk: DiskTroubles;
  readonly #stateMachine: StateMachineTroubles;
  readonly #troubles: ActiveTroubles;
  readonly #routing: Routing;

  constructor(
    { id, scenario, paths, chance, routes }: ReplicaSetup,
    trueNow: () => number,
    tell: (report: Report) => void,
  ) {
    this.#id = id;
    this.random = SimulatedRandom.fromSeed(chance.seed).stream(chance.stream);
    this.clock = new MachineClock(paths.clock, trueNow);
    this.#disk = new DiskTroubles({
      disk: paths.undo === null ? nodeDisk() : new UndoLog(paths.undo).around(nodeDisk()),
      directory: paths.storage,
      random: this.random.stream('disk'),
      latency: scenario.disk.latency,
    });
    this.#stateMachine = new StateMachineTroubles(
      this.random.stream('state machine'),
      rangeUs(scenario.cluster.applyLatency ?? { fromMs: 0, toMs: 0 }),
    );
    this.#troubles = new ActiveTroubles(new Troubles(this.#disk, this.#stateMachine), (trouble) =>
      tell({ kind: 'struck', id: trouble }),
    );
    this.#routing = new Routing(routes, (address) => tell({ kind: 'no-route', address }));
  }

  get disk(): ReturnType<DiskTroubles['door']> {
    return this.#disk.door();
  }

  get stateMachine(): StateMachine<KvCommand, KvResult, KvQuery, KvResult> {
    return this.#stateMachine.around(this.kv, {
      name: this.#id,
      schedule: (delayUs, _label, _kind, callback) => setTimeout(callback, delayUs / 1000),
    });
  }

  around(transport: Transport): Transport {
    return this.#routing.around(transport);
  }

  /**
   * Handles a message about faults, the clock or routes, and returns whether it was such a message. This also
   * works while the replica is opening, which may be waiting for a fault to end.
   */
  obey(order: Order): boolean {
    switch (order.kind) {
      case 'trouble':
        this.#troubles.begin(order);
        return true;
      case 'heal':
        this.#troubles.end(order.id);
        return true;
      case 'clock-changed':
        this.clock.changed();
        return true;
      case 'routes':
        this.#routing.change(order.routes);
        return true;
      default:
        return false;
    }
  }
}
