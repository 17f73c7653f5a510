import { SimulatedProcess } from '../../lab/worlds/world/simulated/engine/process.ts';
import { Simulation } from '../../lab/worlds/world/simulated/engine/simulation.ts';
import { Hardware } from '../../lab/worlds/world/simulated/hardware.ts';
import { SimulatedNetwork } from '../../lab/worlds/world/simulated/network/network.ts';
import { simulatedTransport } from '../../lab/worlds/world/simulated/network/transport.ts';
import { type GroupOptions, RaftHost, type RaftHostOptions, type RaftNode } from '../../src/index.ts';
import { type FileStorageOptions, fileStorage, type StoragePlatform } from '../../src/storage/index.ts';
import { decodeEnvelope, encodeEnvelope } from '../../src/transport/wire.ts';
import { Total } from '../node/nodes.ts';

export type Node = RaftNode<number, number, string, number>;
export type Options = GroupOptions<number, number, string, number>;

/** One minute of simulated time. */
const TIMEOUT_US = 60_000_000;

/** Runs hosts in virtual time, one per simulated machine, with the production storage on simulated disks. */
export class SimulatedHosts {
  readonly simulation: Simulation;
  readonly network: SimulatedNetwork;
  readonly #machines = new Map<string, Machine>();

  constructor(seed = 1) {
    this.simulation = new Simulation({ seed });
    this.network = new SimulatedNetwork({
      simulation: this.simulation,
      random: this.simulation.random.stream('network'),
      codec: { encode: encodeEnvelope, decode: decodeEnvelope },
      quality: { latency: { fromUs: 200, toUs: 600 }, lossPerMille: 0, duplicatePerMille: 0 },
    });
  }

  get nowMs(): number {
    return this.simulation.nowUs / 1000;
  }

  machine(id: string): Machine {
    const machine = this.#machines.get(id) ?? new Machine(this, id);
    this.#machines.set(id, machine);
    return machine;
  }

  /** Opens a host in a new process on a machine. */
  host(id: string, options: Partial<RaftHostOptions> = {}): Promise<RaftHost> {
    return this.settle(this.machine(id).open(options));
  }

  /**
   * Opens a group, by default of `Total`, on these hosts with all of them in its bootstrap list. Resolves once every replica knows
   * the leader.
   */
  async bootstrap(
    group: string,
    hosts: readonly RaftHost[],
    options: Partial<Options> = {},
  ): Promise<Node[]> {
    const members = hosts.map(({ id }) => ({ id, address: id }));
    const nodes = await this.settle(
      Promise.all(
        hosts.map((host) =>
          host.open<number, number, string, number>(group, {
            stateMachine: new Total(),
            bootstrap: { members },
            ...options,
          }),
        ),
      ),
    );
    await this.until(() => nodes.every((node) => node.status().leader !== null));
    return nodes;
  }

  /** Runs the simulation until the promise has settled. */
  async settle<T>(promise: Promise<T>): Promise<T> {
    let isSettled = false;
    const onSettled = (): void => {
      isSettled = true;
    };
    promise.then(onSettled, onSettled);
    const atUs = this.simulation.nowUs + TIMEOUT_US;
    if ((await this.simulation.run({ atUs, when: () => isSettled })) !== 'condition')
      throw new Error('the promise did not settle within a minute of simulated time');
    return promise;
  }

  /**
   * Runs the simulation until the condition holds. It polls only every 10 ms, because querying a node is
   * itself an event.
   *
   * @throws Error if the condition does not hold in time.
   */
  async until(isTrue: () => boolean): Promise<void> {
    const untilUs = this.simulation.nowUs + TIMEOUT_US;
    while (!isTrue()) {
      if (this.simulation.nowUs >= untilUs)
        throw new Error('the condition did not hold within a minute of simulated time');
      await this.advance(10);
    }
  }

  async advance(ms: number): Promise<void> {
    await this.simulation.run({ atUs: this.simulation.nowUs + ms * 1000 });
  }
}

class Machine extends Hardware {
  readonly #world: SimulatedHosts;
  readonly #id: string;
  /** The scrub interval that the storage gets from the next start on. */
  scrubIntervalMs = 3_600_000;
  /** The backend and the shards of the storage. Set them before the first start. */
  layout: Pick<FileStorageOptions, 'backend' | 'shards'> = {};
  #process: SimulatedProcess | null = null;
  #starts = 0;
  #busyUntilMs = 0;

  constructor(world: SimulatedHosts, id: string) {
    const { simulation } = world;
    const latency = { fromUs: 100, toUs: 300 };
    super({ simulation, name: id, random: simulation.random.stream(`disk of ${id}`), latency });
    this.#world = world;
    this.#id = id;
  }

  open(options: Partial<RaftHostOptions>): Promise<RaftHost> {
    const process = this.#start();
    const platform = this.platformFor(process);
    const aheadMs = (): number => Math.max(0, this.#busyUntilMs - this.#world.nowMs);
    const clock = {
      ...platform.clock,
      now: () => platform.clock.now() + aheadMs(),
      wall: () => platform.clock.wall() + aheadMs(),
    };
    return RaftHost.open({
      id: this.#id,
      platform: { clock, random: this.#world.simulation.random.stream(process.name) },
      storage: fileStorage({
        directory: '/data',
        scrubIntervalMs: this.scrubIntervalMs,
        ...this.layout,
        platform,
      }),
      transport: simulatedTransport(this.#world.network, process, this.#id),
      ...options,
    });
  }

  /** Returns the platform interfaces for an operator's tool, which runs as a separate process. */
  platform(): StoragePlatform {
    return this.platformFor(this.#start());
  }

  #start(): SimulatedProcess {
    this.#starts += 1;
    this.#process = new SimulatedProcess(this.#world.simulation, `${this.#id}#${this.#starts}`);
    return this.#process;
  }

  /** Kills the process like SIGKILL, or simulates a power loss if `power` is set. */
  kill({ power = false } = {}): void {
    this.#process?.kill();
    this.crashDisk({ power });
  }

  /** Makes the running code take `ms`: the host's clock shows that time at once, and its event loop waits for it. */
  block(ms: number): void {
    const { nowMs, simulation } = this.#world;
    this.#busyUntilMs = Math.max(this.#busyUntilMs, nowMs) + ms;
    simulation.schedule(Math.ceil((this.#busyUntilMs - nowMs) * 1000), 'a block ends', this.pause());
  }

  pause(): () => void {
    return this.#process?.holdPaused() ?? (() => {});
  }
}
