import type { SimulatedClock } from '../../lab/world/simulated/engine/clock.ts';
import { SimulatedProcess } from '../../lab/world/simulated/engine/process.ts';
import { simulatedDial } from '../../lab/world/simulated/network/dial.ts';
import { connect } from '../../src/client/index.ts';
import type {
  CoordinationCluster,
  CoordinationCommand,
  CoordinationOptions,
  CoordinationQuery,
  CoordinatorOptions,
  Lock,
  LockOptions,
} from '../../src/coordination/index.ts';
import { Coordinator, coordination } from '../../src/coordination/index.ts';
import { adoptGroup } from '../../src/host/adopt-group.ts';
import type { RaftHost, RaftNode } from '../../src/index.ts';
import { restoreBackup } from '../../src/storage/index.ts';
import { HostWorld } from '../host/world.ts';

type Node = RaftNode<CoordinationCommand, unknown, CoordinationQuery, unknown>;

/** A process with a coordinator. Its name is also that of its machine, whose links a test can cut. */
export interface User {
  readonly name: string;
  readonly coordinator: Coordinator;
  readonly process: SimulatedProcess;
  readonly clock: SimulatedClock;
  /** The commands that the coordinator has proposed. */
  readonly proposed: CoordinationCommand[];
  /** The `clusterId` of the wrapper through which the coordinator reaches its node or client. */
  clusterId: () => CoordinationCluster['clusterId'];
  /** If it is set when a read begins, the answer is held back until it resolves. */
  afterRead: Promise<void> | null;
  /** Replaces the proposing of commands. `send` does what would otherwise happen. */
  intercept: (command: CoordinationCommand, send: () => Promise<unknown>) => Promise<unknown>;
}

/** A lock request, with the true times of its grant and of the abort of its signal. */
export interface Holding {
  lock?: Lock;
  grantedAt?: number;
  abortedAt?: number;
  release(): void;
  /** Resolves with the request's error, or with null. */
  readonly ended: Promise<unknown>;
}

/** A coordination group on simulated hosts. All times are simulated, so bounds on them are exact. */
export class Cluster extends HostWorld {
  readonly nodes = new Map<string, Node>();
  /** The commands that the latest replica has applied since it was opened. */
  applied: CoordinationCommand[] = [];
  readonly #hosts = new Map<string, RaftHost>();
  ids: readonly string[] = [];
  options: CoordinationOptions = {};

  static async ready(ids = ['n1', 'n2', 'n3'], options: CoordinationOptions = {}): Promise<Cluster> {
    const cluster = Object.assign(new Cluster(), { ids, options });
    for (const id of ids) await cluster.start(id);
    await cluster.until(() => [...cluster.nodes.values()].every((node) => node.status().notReady === null));
    return cluster;
  }

  get leader(): Node {
    const leaders = [...this.nodes.values()].filter((node) => node.status().role === 'leader');
    return leaders.sort((a, b) => b.status().term - a.status().term)[0] as Node;
  }

  get follower(): Node {
    return [...this.nodes.values()].find((node) => node.status().role !== 'leader') as Node;
  }

  async start(id: string): Promise<void> {
    this.#hosts.set(id, await this.host(id));
    await this.#open(id);
  }

  async #open(id: string): Promise<void> {
    const bootstrap = { members: this.ids.map((id) => ({ id, address: id })) };
    const { stateMachine, snapshots } = coordination(this.options);
    const apply = stateMachine.apply.bind(stateMachine);
    const applied: CoordinationCommand[] = [];
    this.applied = applied;
    stateMachine.apply = (command, meta) => {
      applied.push(command);
      return apply(command, meta);
    };
    const options = { stateMachine, snapshots, bootstrap, serveClients: true };
    this.nodes.set(id, await this.settle((this.#hosts.get(id) as RaftHost).open('coordination', options)));
  }

  /** Removes the group of a cluster of one, and creates an empty one in its place. */
  async recreate(): Promise<void> {
    await this.settle((this.#hosts.get('n1') as RaftHost).remove('coordination'));
    await this.#open('n1');
  }

  async backup(): Promise<Uint8Array> {
    const { items, ended } = collect(this.leader.backup());
    await this.settle(ended);
    return Buffer.concat(items);
  }

  /** Replaces a cluster of one with one that is restored from the backup. */
  async restore(backup: Uint8Array): Promise<void> {
    this.kill('n1');
    const machine = this.machine('n1');
    const content = machine.disk.copy();
    const [path, out] = [`/backup-${this.nowMs}`, `/new-${this.nowMs}`];
    machine.disk.replace({ ...content, files: [...content.files, [path, backup]] });
    const platform = machine.platform();
    await this.settle(restoreBackup({ backup: path, out, members: [{ id: 'n1', address: 'n1' }], platform }));
    await this.settle(adoptGroup({ made: `${out}/n1`, into: '/data', replace: true, platform }));
    machine.kill();
    await this.start('n1');
  }

  kill(id: string): void {
    this.machine(id).kill();
    this.nodes.delete(id);
  }

  /** Cuts a machine off from every replica, until the returned function is called. */
  isolate(name: string): () => void {
    const others = this.ids.filter((id) => id !== name);
    return this.network.cut(
      others.flatMap((id) => [
        { from: name, to: id },
        { from: id, to: name },
      ]),
    );
  }

  /** Returns the clock, randomness and network of a client on the given machine. */
  clientPlatform(
    name: string,
    process = new SimulatedProcess(this.simulation, `client on ${name} at ${this.nowMs}`),
  ) {
    const clock = this.machine(name).clock.forProcess(process);
    const random = this.simulation.random.stream(process.name);
    const { network } = this;
    const dial = simulatedDial({ network, process, clock, random, sharesLinksOf: name, breaksPerMille: 0 });
    return { clock, random, dial };
  }

  /** Returns a user with a client of its own or, if `name` is a member, with that member's node. */
  user(
    name: string,
    options: CoordinatorOptions = {},
    whenClusterChanges: 'follow' | 'fail' = 'follow',
  ): User {
    const process = new SimulatedProcess(this.simulation, `user on ${name}`);
    const platform = this.clientPlatform(name, process);
    const { clock } = platform;
    const members = this.ids.map((id) => ({ id, address: id }));
    const target: CoordinationCluster =
      this.nodes.get(name) ??
      connect({
        members,
        group: 'coordination',
        whenClusterChanges,
        platform,
      });
    const observed: CoordinationCluster = {
      get clusterId() {
        return user.clusterId();
      },
      propose: (command, limits) => {
        user.proposed.push(command);
        return user.intercept(command, () => target.propose(command, limits));
      },
      read: (query, limits) => {
        const { afterRead } = user;
        return target.read(query, limits).finally(() => afterRead);
      },
      subscribe: (stream, limits) => target.subscribe(stream, limits),
    };
    const user: User = {
      name,
      coordinator: new Coordinator(observed, { ttlMs: 3000, platform: { clock }, ...options }),
      process,
      clock: this.machine(name).clock,
      proposed: [],
      clusterId: () => target.clusterId,
      afterRead: null,
      intercept: (_command, send) => send(),
    };
    return user;
  }

  /** Requests the lock `job`, which is then held until `release`. Returns once the request is in the log. */
  async hold({ coordinator }: User, options: Omit<LockOptions, 'ifAvailable'> = {}): Promise<Holding> {
    const holding: Omit<Holding, 'ended'> = { release: () => {} };
    const request = coordinator.locks.request('job', options, (lock) => {
      Object.assign(holding, { lock, grantedAt: this.nowMs });
      lock.signal.addEventListener('abort', () => Object.assign(holding, { abortedAt: this.nowMs }));
      return new Promise<void>((release) => Object.assign(holding, { release }));
    });
    const ended = request.then(
      () => null,
      (error: unknown) => error,
    );
    await this.advance(100);
    return Object.assign(holding, { ended });
  }
}

/** Consumes an iterable in the background. `ended` resolves with its error, or with null. */
export function collect<Item>(iterable: AsyncIterable<Item>): { items: Item[]; ended: Promise<unknown> } {
  const items: Item[] = [];
  const consume = async (): Promise<null> => {
    for await (const item of iterable) items.push(item);
    return null;
  };
  return { items, ended: consume().catch((error: unknown) => error) };
}
