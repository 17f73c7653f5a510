import type { SimulatedClock } from '../../lab/worlds/world/simulated/engine/clock.ts';
import type { SimulatedProcess } from '../../lab/worlds/world/simulated/engine/process.ts';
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
import { hooks, type RaftHost, type StateMachineHooks } from '../../src/index.ts';
import { bytesOf } from '../support/chunks.ts';
import { rejectionOf } from '../support/failures.ts';
import { clientProcess, HostedCluster } from '../support/hosted-cluster.ts';
import { rebuild } from '../support/rebuilding.ts';

/** A process with a coordinator. Its name is also that of its machine, whose links a test can cut. */
export interface User {
  readonly name: string;
  readonly coordinator: Coordinator;
  /** The node or client that the coordinator uses. */
  readonly target: CoordinationCluster & { close(): Promise<void> };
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
export class Cluster extends HostedCluster<CoordinationCommand, unknown, CoordinationQuery, unknown> {
  /** The commands that the latest replica has applied since it was opened. */
  applied: CoordinationCommand[] = [];

  /** Replaces hooks of the state machines that are created from now on. */
  stateMachineHooks: StateMachineHooks = {};

  constructor(ids: readonly string[], options: CoordinationOptions = {}) {
    super('coordination', () => this.#recording(coordination(options).stateMachine));
    this.ids = ids;
    this.options = { snapshots: coordination(options).snapshots, serveClients: true };
  }

  static ready(ids = ['n1', 'n2', 'n3'], options: CoordinationOptions = {}): Promise<Cluster> {
    return new Cluster(ids, options).startAll();
  }

  #recording(stateMachine: ReturnType<typeof coordination>['stateMachine']): typeof stateMachine {
    Object.assign(stateMachine[hooks], this.stateMachineHooks);
    const apply = stateMachine.apply.bind(stateMachine);
    const applied: CoordinationCommand[] = [];
    this.applied = applied;
    stateMachine.apply = (command, meta) => {
      applied.push(command);
      return apply(command, meta);
    };
    return stateMachine;
  }

  /** Removes the group of a cluster of one, and creates an empty one in its place. */
  async recreate(): Promise<void> {
    await this.settle((this.hosts.get('n1') as RaftHost).remove('coordination'));
    this.remove(this.node('n1'));
    await this.start('n1');
  }

  backup(): Promise<Uint8Array> {
    return this.settle(bytesOf(this.leader.backup()));
  }

  /** Replaces a cluster of one with one that is restored from the backup. */
  async restore(backup: Uint8Array): Promise<void> {
    this.kill('n1');
    const out = `/new-${this.nowMs}`;
    const platform = await rebuild(this.world, 'n1', backup, out);
    await this.settle(adoptGroup({ made: `${out}/n1`, into: '/data', replace: true, platform }));
    this.kill('n1');
    await this.start('n1');
  }

  /** Returns the clock, randomness and network of a client on the given machine. */
  clientPlatform(name: string) {
    return clientProcess(this.world, name, `client on ${name} at ${this.nowMs}`).platform;
  }

  /** Returns a user with a client of its own or, if `name` is a member, with that member's node. */
  user(
    name: string,
    options: CoordinatorOptions = {},
    whenClusterChanges: 'follow' | 'fail' = 'follow',
  ): User {
    const { process, platform } = clientProcess(this.world, name, `user on ${name}`);
    const { clock } = platform;
    const target: User['target'] =
      this.node(name) ??
      connect({ members: this.members, group: 'coordination', whenClusterChanges, platform });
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
      target,
      coordinator: new Coordinator(observed, { ttlMs: 3000, platform: { clock }, ...options }),
      process,
      clock: this.world.machine(name).clock,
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
    const ended = rejectionOf(request);
    await this.sleep(100);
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
