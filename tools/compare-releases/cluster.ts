import { SimulatedClock } from '../../lab/worlds/world/simulated/engine/clock.ts';
import { SimulatedProcess } from '../../lab/worlds/world/simulated/engine/process.ts';
import type { SimulatedRandom } from '../../lab/worlds/world/simulated/engine/random.ts';
import type { Simulation } from '../../lab/worlds/world/simulated/engine/simulation.ts';
import type { Client } from '../../src/client/index.ts';
import type { RaftNode, StateMachine, StateMachineHooks } from '../../src/index.ts';
import type { Clock } from '../../src/platform/clock.ts';
import type { Random } from '../../src/platform/random.ts';
import type { Storage } from '../../src/storage/index.ts';
import type { MemoryNetwork } from '../../src/transport/index.ts';
import type { Build } from './build.ts';
import type { Member, Outage, Workload } from './workload.ts';

/** A command has a serial number, its cost in milliseconds, and padding. A query is its cost. */
export type Command = readonly [serial: number, costMs: number, padding: Uint8Array];
export type Node = RaftNode<Command, void, number, void>;

/** The members of a workload, in virtual time. Each runs the build that `buildOf` gives it. */
export class Cluster {
  /** The members that have led since the start, in order. */
  leaderIds: string[] = [];
  readonly clock: Clock;
  readonly #simulation: Simulation;
  readonly #workload: Workload;
  readonly #builds: readonly Build[];
  readonly #network: MemoryNetwork;
  readonly #nodes = new Map<string, Node>();
  readonly #storages = new Map<string, Storage>();
  /** The commands that each member has applied. Its replay after a restart is free, as if it had a snapshot. */
  readonly #applied = new Map<string, Set<number>>();
  #leader = { id: '', term: 0 };
  #isStarted = false;

  /** @param builds - The build of each member. The list is repeated if it is too short, and clients use the first. */
  constructor(simulation: Simulation, workload: Workload, builds: readonly Build[]) {
    const process = new SimulatedProcess(simulation, 'all');
    this.clock = new SimulatedClock({ simulation, name: 'everywhere' }).forProcess(process);
    this.#simulation = simulation;
    this.#workload = workload;
    this.#builds = builds;
    this.#network = this.#buildAt(0).memoryNetwork({ clock: this.clock, latencyMs: workload.latencyMs });
  }

  /** The member that was elected last. */
  get leaderId(): string {
    return this.#leader.id;
  }

  /** The number of commands that the most advanced member has applied. */
  get appliedCommands(): number {
    return Math.max(...[...this.#applied.values()].map(({ size }) => size));
  }

  /** Returns the member's latest node, which is closed during a restart. */
  node(id: string): Node {
    return this.#nodes.get(id) as Node;
  }

  /** Starts all members, and lets the first one lead. */
  async start(): Promise<void> {
    const { members } = this.#workload;
    await Promise.all(members.map((member) => this.#open(member).then((node) => node.ready())));
    const { id } = members[0] as Member;
    if (this.leaderId !== id) await this.node(this.leaderId).transferLeadership(id);
    // Every build starts its calls at the same time, and so draws the same election timeouts.
    await this.sleep(5000 - this.#simulation.nowUs / 1000);
    this.leaderIds = [this.leaderId];
    this.#isStarted = true;
  }

  connect(name: string): Client<Command, void, number, void> {
    const platform = { clock: this.clock, random: this.#randomOf(name), dial: this.#network.dial };
    return this.#buildAt(0).connect({ members: this.#addresses, platform });
  }

  /** Takes a member away, and resolves once it is back. */
  async interrupt(id: string, { kind, forMs }: Outage): Promise<void> {
    const { members } = this.#workload;
    const links = members.flatMap((other) => [
      { from: id, to: other.id },
      { from: other.id, to: id },
    ]);
    if (kind === 'cut') for (const link of links) this.#network.cut(link);
    else await this.node(id).close();
    await this.sleep(forMs);
    if (kind === 'cut') for (const link of links) this.#network.heal(link);
    else await this.#open(members.find((member) => member.id === id) as Member);
  }

  sleep(ms: number): Promise<void> {
    return this.#simulation.sleep(Math.max(0, Math.round(1000 * ms)));
  }

  get #addresses(): { id: string; address: string }[] {
    return this.#workload.members.map(({ id }) => ({ id, address: id }));
  }

  #buildAt(position: number): Build {
    return this.#builds[position % this.#builds.length] as Build;
  }

  async #open(member: Member): Promise<Node> {
    const { id } = member;
    const build = this.#buildAt(this.#workload.members.indexOf(member));
    const random = this.#randomOf(id);
    const storage = this.#storages.getOrInsertComputed(id, () => build.memoryStorage({ random }));
    const node = await build.RaftNode.open({
      id,
      bootstrap: { members: this.#addresses },
      storage,
      transport: this.#network.transport(id),
      stateMachine: this.#stateMachineOf(member, build),
      forwardProposals: this.#workload.forwards,
      serveClients: true,
      raft: { electionPriority: member.priority },
      platform: { clock: this.clock, random },
    });
    node.on('role-changed', ({ role, term }) => {
      if (role !== 'leader' || term <= this.#leader.term) return;
      this.#leader = { id, term };
      this.leaderIds.push(id);
    });
    node.on('stopped', ({ error }) => error === null || this.#simulation.fail(error, `the run of ${id}`));
    this.#nodes.set(id, node);
    return node;
  }

  #stateMachineOf({ id, slowdown }: Member, { hooks }: Build): StateMachine<Command, void, number, void> {
    const { commitMs, paysInCommit, hasTimers, hasStamps } = this.#workload;
    const applied = this.#applied.getOrInsertComputed(id, () => new Set());
    let busyUntil = 0;
    /** Occupies the member's one processor. */
    const work = (costMs: number): Promise<void> | undefined => {
      if (costMs === 0) return undefined;
      busyUntil = Math.max(busyUntil, this.clock.now()) + costMs * slowdown;
      return this.sleep(busyUntil - this.clock.now());
    };
    let unpaidMs = 0;
    const apply = ([serial, costMs]: Command): Promise<void> | undefined => {
      if (applied.has(serial)) return undefined;
      applied.add(serial);
      if (paysInCommit) unpaidMs += costMs;
      return paysInCommit ? undefined : work(costMs);
    };
    const recordHooks: StateMachineHooks = {
      ...(hasTimers && { timers: { fire() {} } }),
      ...(hasStamps && { stamps: { mode: 'required' } }),
    };
    if (commitMs === 0 && !paysInCommit) return { apply, query: work, [hooks]: recordHooks };
    const commit = (): Promise<void> | undefined => {
      const costMs = unpaidMs + (this.#isStarted ? commitMs : 0);
      unpaidMs = 0;
      return work(costMs);
    };
    const persistence = { open: () => null, commit, sync() {}, discard() {}, close() {} };
    return { apply, query: work, snapshot: () => [], restore() {}, [hooks]: { ...recordHooks, persistence } };
  }

  /**
   * Builds draw different numbers of election timeouts, so a stream of random numbers would give them different luck
   * in the same election. These integers depend only on the name and the current second.
   */
  #randomOf(name: string): Random {
    const stream: SimulatedRandom = this.#simulation.random.stream(`${name} at ${this.#simulation.nowUs}`);
    const fractions: number[] = [];
    const fractionAt = (second: number): number =>
      this.#simulation.random.stream(`${name} in ${second}`).integer(0, 2 ** 20) / 2 ** 20;
    return {
      bytes: (length) => stream.bytes(length),
      integer: (from, to) => {
        const second = Math.round(this.#simulation.nowUs / 1e6);
        fractions[second] ??= fractionAt(second);
        return from + Math.floor(fractions[second] * (to - from));
      },
    };
  }
}
