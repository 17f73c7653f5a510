import type { SimulatedRandom } from '../../lab/worlds/world/simulated/engine/random.ts';
import type { RaftHost } from '../../src/index.ts';
import { Total } from '../node/nodes.ts';
import type { Node, Options, SimulatedHosts } from '../support/simulated-hosts.ts';

/** Tracks the proposals to one group, and checks reads against them. */
class GroupLedger {
  /** The sum of all acknowledged proposals. */
  acknowledged = 0;
  /** The sum of all proposals that may have been applied. */
  possible = 0;
  readonly violations: string[] = [];

  propose(node: Node, amount: number): void {
    this.possible += amount;
    node.propose(amount, { forward: true, timeoutMs: 4000 }).then(
      () => {
        this.acknowledged += amount;
      },
      (error: { code?: string }) => {
        if (error.code === 'KONTIKI_NOT_LEADER') this.possible -= amount;
      },
    );
  }

  read(node: Node, consistency: 'linearizable' | 'lease'): void {
    const min = this.acknowledged;
    const before = this.possible;
    node.read('total', { consistency, timeoutMs: 4000 }).then(
      (total) => {
        const max = Math.max(before, this.possible);
        if (total < min || total > max)
          this.violations.push(`${node.id} read ${total}, not ${min} to ${max}`);
      },
      () => {},
    );
  }
}

/** Runs several groups on several hosts, any of which may be killed and restarted at any time. */
export class HostedGroups {
  readonly world: SimulatedHosts;
  readonly ids: readonly string[];
  readonly ledgers = new Map<string, GroupLedger>();
  readonly #options: ReadonlyMap<string, Partial<Options>>;
  readonly #hosts = new Map<string, RaftHost>();
  readonly #nodes = new Map<string, Node>();
  readonly #starts = new Map<string, number>();

  constructor(world: SimulatedHosts, ids: readonly string[], groups: ReadonlyMap<string, Partial<Options>>) {
    this.world = world;
    this.ids = ids;
    this.#options = groups;
    for (const group of groups.keys()) this.ledgers.set(group, new GroupLedger());
    for (const id of ids) this.start(id);
  }

  start(id: string): void {
    const start = (this.#starts.get(id) ?? 0) + 1;
    this.#starts.set(id, start);
    this.world
      .machine(id)
      .open({})
      .then((host) => {
        if (this.#starts.get(id) !== start) return;
        this.#hosts.set(id, host);
        for (const group of this.#options.keys()) this.open(id, group);
      })
      // The disk failed while the host was opening.
      .catch(() => {
        if (this.#starts.get(id) === start) this.kill(id, { power: false })();
      });
  }

  /** @returns A function that restarts the host, unless it has been started or killed again since. */
  kill(id: string, options: { readonly power: boolean }): () => void {
    const start = (this.#starts.get(id) ?? 0) + 1;
    this.#starts.set(id, start);
    this.world.machine(id).kill(options);
    this.#hosts.delete(id);
    for (const group of this.#options.keys()) this.#nodes.delete(`${group} ${id}`);
    return () => {
      if (this.#starts.get(id) === start) this.start(id);
    };
  }

  open(id: string, group: string): void {
    const host = this.#hosts.get(id);
    const members = this.ids.map((one) => ({ id: one, address: one }));
    const options = { stateMachine: new Total(), bootstrap: { members }, ...this.#options.get(group) };
    host?.open<number, number, string, number>(group, options).then(
      (node) => {
        if (this.#hosts.get(id) === host) this.#nodes.set(`${group} ${id}`, node);
      },
      // Retry later, because the group is being opened or closed, or the disk has just failed.
      () => {
        const again = (): void => {
          if (this.#hosts.get(id) === host && !this.#nodes.has(`${group} ${id}`)) this.open(id, group);
        };
        this.world.simulation.schedule(100_000, 'open again', again);
      },
    );
  }

  close(id: string, group: string): void {
    void this.#nodes.get(`${group} ${id}`)?.close();
    this.#nodes.delete(`${group} ${id}`);
  }

  nodesOf(group: string): Node[] {
    return this.ids.flatMap((id) => this.#nodes.get(`${group} ${id}`) ?? []);
  }

  /** Sends a random proposal or read to a random replica of a random group. */
  sendRandomRequest(random: SimulatedRandom): void {
    const group = [...this.ledgers.keys()][random.integer(0, this.ledgers.size)] ?? '';
    const nodes = this.nodesOf(group);
    const node = nodes[random.integer(0, nodes.length + 1)];
    const ledger = this.ledgers.get(group);
    if (node === undefined) return;
    if (random.chance(400)) ledger?.propose(node, random.integer(1, 100));
    else ledger?.read(node, random.chance(500) ? 'lease' : 'linearizable');
  }

  /** Whether all replicas of the group are ready and follow the same leader. */
  isHealthy(group: string): boolean {
    const all = this.nodesOf(group).map((node) => node.status());
    const leaders = all.filter(({ role }) => role === 'leader');
    return (
      all.length === this.ids.length &&
      leaders.length === 1 &&
      all.every(({ notReady, leader }) => notReady === null && leader?.id === leaders[0]?.id)
    );
  }
}
