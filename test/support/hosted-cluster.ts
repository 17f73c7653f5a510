import { SimulatedProcess } from '../../lab/worlds/world/simulated/engine/process.ts';
import { simulatedDial } from '../../lab/worlds/world/simulated/network/dial.ts';
import type { GroupOptions, RaftHost, RaftNode, StateMachine } from '../../src/index.ts';
import { Cluster, type Link, type ReplicaOptions } from './cluster.ts';
import { SimulatedHosts } from './simulated-hosts.ts';

/**
 * A cluster on simulated hosts, which have the production storage and can be killed. The test runs outside the
 * simulation, so time passes only during `settle`, `until` and `sleep`.
 */
export class HostedCluster<
  C,
  R,
  Q,
  A,
  Machine extends StateMachine<C, R, Q, A> = StateMachine<C, R, Q, A>,
> extends Cluster<C, R, Q, A, Machine> {
  readonly world = new SimulatedHosts();
  /** The host of each running replica. */
  readonly hosts = new Map<string, RaftHost>();
  readonly #group: string;

  constructor(group: string, create: (id: string) => Machine) {
    super(create);
    this.#group = group;
  }

  get nowMs(): number {
    return this.world.nowMs;
  }

  /** Runs the simulation until the promise has settled. */
  settle<T>(promise: Promise<T>): Promise<T> {
    return this.world.settle(promise);
  }

  until(condition: () => boolean): Promise<void> {
    return this.world.until(condition);
  }

  sleep(ms: number): Promise<void> {
    return this.world.advance(ms);
  }

  kill(id: string): void {
    this.world.machine(id).kill();
    this.hosts.delete(id);
    this.remove(this.node(id));
  }

  protected async reopen(id: string, options: ReplicaOptions<C, R, Q, A>): Promise<RaftNode<C, R, Q, A>> {
    const host = this.hosts.get(id) ?? (await this.world.host(id));
    this.hosts.set(id, host);
    return this.settle(host.open(this.#group, options as GroupOptions<C, R, Q, A>));
  }

  protected end({ id }: RaftNode<C, R, Q, A>): void {
    this.kill(id);
  }

  protected cut(links: Link[]): () => void {
    return this.world.network.cut(links);
  }
}

/** Starts a process that uses the clock and links of a machine, and returns it with the platform for a client. */
export function clientProcess(world: SimulatedHosts, machine: string, name = machine, breaksPerMille = 0) {
  const { simulation, network } = world;
  const process = new SimulatedProcess(simulation, name);
  const clock = world.machine(machine).clock.forProcess(process);
  const random = simulation.random.stream(name);
  const dial = simulatedDial({ network, process, clock, random, sharesLinksOf: machine, breaksPerMille });
  return { process, platform: { clock, random, dial } };
}
