import type { StateMachine } from '../../../../src/node/base/state-machine.ts';
import type { Disk } from '../../../../src/platform/disk.ts';
import { nodeDisk } from '../../../../src/platform/files/node-disk.ts';
import type { KvResult } from '../../workload/history.ts';
import { type KvCommand, type KvQuery, KvStateMachine } from '../../workload/kv.ts';
import { SimulatedRandom } from '../simulated/engine/random.ts';
import { rangeUs } from '../simulated/machine.ts';
import { StateMachineFaults } from '../simulated/state-machine-faults.ts';
import { DiskFaults } from './faults/disk-faults.ts';
import { MachineClock } from './faults/machine-clock.ts';
import { Routing } from './faults/routed-transport.ts';
import { UndoLog } from './faults/undo-log.ts';
import type { FaultRequest, ReplicaMessage, ReplicaSetup, RunnerMessage } from './ipc/messages.ts';

/**
 * The clock, disk, network routing and state machine of a replica process, wrapped so that faults can be
 * injected into them.
 */
export class ReplicaPlatform {
  readonly random: SimulatedRandom;
  readonly clock: MachineClock;
  readonly kv: KvStateMachine;
  readonly #id: string;
  readonly #realDisk: Disk;
  readonly #disk: DiskFaults;
  readonly #stateMachine: StateMachineFaults;
  /** The functions that end the active faults, by fault id. */
  readonly #heals = new Map<number, () => void>();
  readonly #send: (report: ReplicaMessage) => void;
  readonly routing: Routing;

  constructor(
    { id, scenario, paths, random, routes }: ReplicaSetup,
    trueNow: () => number,
    send: (report: ReplicaMessage) => void,
    kv = new KvStateMachine(),
  ) {
    this.kv = kv;
    this.#id = id;
    this.random = SimulatedRandom.fromSeed(random.seed).stream(random.stream);
    this.clock = new MachineClock(paths.clock, trueNow);
    this.#realDisk = paths.undo === null ? nodeDisk() : new UndoLog(paths.undo).wrap(nodeDisk());
    this.#disk = new DiskFaults({
      directory: paths.storage,
      random: this.random.stream('disk'),
      latency: scenario.disk.latency,
    });
    this.#stateMachine = new StateMachineFaults(
      this.random.stream('state machine'),
      rangeUs(scenario.cluster.applyLatency ?? { fromMs: 0, toMs: 0 }),
    );
    this.#send = send;
    for (const faults of [this.#disk, this.#stateMachine])
      faults.onEffect = (effect) => send({ kind: 'effect', effect });
    this.routing = new Routing(routes, (address) => send({ kind: 'no-route', address }));
  }

  get disk(): Disk {
    return this.#disk.wrap(this.#realDisk);
  }

  get stateMachine(): StateMachine<KvCommand, KvResult, KvQuery, KvResult> {
    return this.#stateMachine.wrap(this.kv, {
      name: this.#id,
      schedule: (delayUs, _label, _kind, callback) => setTimeout(callback, delayUs / 1000),
    });
  }

  /**
   * Handles a message from the test runner about faults, the clock or proxy routes, and returns false for any
   * other message. It must also work while the replica is still opening, because opening may be blocked until
   * a fault ends.
   */
  handle(message: RunnerMessage): boolean {
    switch (message.kind) {
      case 'inject':
        this.#heals.set(message.id, this.#inject(message));
        return true;
      case 'heal':
        this.#heals.get(message.id)?.();
        this.#heals.delete(message.id);
        return true;
      case 'clock-changed':
        this.clock.changed();
        return true;
      case 'routes':
        this.routing.change(message.routes);
        return true;
      default:
        return false;
    }
  }

  /** Injects a fault, and returns the function that ends it. */
  #inject({ id, fault }: FaultRequest): () => void {
    const onFailure = (): void => this.#send({ kind: 'fault-fired', id });
    switch (fault.kind) {
      case 'failDisk':
        return this.#disk.failNext(fault.operation, fault.times, onFailure);
      case 'hangDisk':
        return this.#disk.hang();
      case 'slowDisk':
        return this.#disk.slow(fault.latency);
      case 'fillDisk':
        return this.#disk.fill(fault.capacityBytes, onFailure);
      case 'hangStateMachine':
        return this.#stateMachine.hang();
      case 'slowStateMachine':
        return this.#stateMachine.slow(rangeUs(fault.latency));
      case 'failStateMachine':
        // The runner counts a throw down when it sees the replica stop.
        return this.#stateMachine.throwNext(fault.times);
    }
  }
}
