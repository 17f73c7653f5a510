import { PlacementChecker } from '../../../lab/scenarios/features/placement/placement-checker.ts';
import { SimulatedClock } from '../../../lab/worlds/world/simulated/engine/clock.ts';
import { SimulatedProcess } from '../../../lab/worlds/world/simulated/engine/process.ts';
import { simulatedDial } from '../../../lab/worlds/world/simulated/network/dial.ts';
import { type Admin, type Client, connect, connectAdmin } from '../../../src/client/index.ts';
import { type RaftHost, type StateMachine, snapshotPolicy } from '../../../src/index.ts';
import type { GroupId, NodeId } from '../../../src/raft/identity.ts';
import type { RaftOptions } from '../../../src/raft/options.ts';
import { SimulatedHosts } from '../../support/simulated-hosts.ts';

const VOTERS = 3;

/** Hosts with a `groups` factory, whose groups start on the first three, with the clients that write to them. */
export class PlacementCluster {
  readonly world: SimulatedHosts;
  readonly ids: readonly NodeId[];
  readonly groups: readonly GroupId[];
  readonly #violations = new Set<string>();
  readonly checker = new PlacementChecker(VOTERS, (message) => this.#violations.add(message));
  /** The hosts that are running. */
  readonly hosts = new Map<NodeId, RaftHost>();
  readonly writes = { acknowledged: 0, failed: 0, pending: 0 };
  /** Whether a host's factory declines a group. */
  declines: (host: NodeId, group: GroupId) => boolean = () => false;
  readonly #acknowledged = new Map<GroupId, number[]>();
  readonly #clients = new Map<GroupId, Client<number, void, void, number[]>>();
  readonly #starts = new Map<NodeId, object>();
  readonly #raft: Partial<RaftOptions>;
  #lastValue = 0;

  constructor(
    seed: number,
    ids: readonly NodeId[],
    groupCount: number,
    raft: Partial<RaftOptions> = {},
    readonly zones: Record<NodeId, string> = {},
  ) {
    this.#raft = raft;
    this.world = new SimulatedHosts(seed);
    this.ids = ids;
    this.groups = Array.from({ length: groupCount }, (_, at) => `g${at}`);
    for (const id of ids) this.start(id);
  }

  /** Resolves once every group has been bootstrapped, and all its members have its log. */
  bootstrapped(): Promise<void> {
    return this.world.until(() =>
      this.ids
        .slice(0, VOTERS)
        .every((id) =>
          this.groups.every((group) => this.hosts.get(id)?.nodes.get(group)?.status().notReady === null),
        ),
    );
  }

  /** Starts a host, unless it is running or starting. */
  start(id: NodeId): void {
    if (this.#starts.has(id)) return;
    const start = {};
    this.#starts.set(id, start);
    const initialMembers = this.ids.slice(0, VOTERS).map((one) => ({ id: one, address: one }));
    const opening = this.world.machine(id).open({
      zone: this.zones[id],
      serveAdmin: { insecure: true },
      groups: (group) =>
        this.declines(id, group)
          ? null
          : {
              stateMachine: listMachine(),
              serveClients: true,
              raft: this.#raft,
              snapshots: snapshotPolicy({ entries: 12, keepEntries: 3 }),
              metadata: { host: id },
              observer: this.checker.observer(id, group),
            },
      initialGroups: this.groups.map((name) => ({ name, members: initialMembers })),
      onGroupRemoved: (group) => this.checker.onDeleted(id, group),
    });
    opening.then(
      (host) => this.#starts.get(id) === start && this.hosts.set(id, host),
      (error: unknown) => this.world.simulation.fail(error, `the start of ${id}`),
    );
  }

  kill(id: NodeId, { power = false, wipe = false } = {}): void {
    const machine = this.world.machine(id);
    machine.kill({ power });
    if (wipe) machine.disk.wipe();
    this.hosts.delete(id);
    this.#starts.delete(id);
  }

  /** Connects an operator, whose links to the hosts have `name` as their other end. */
  operator(name: string, process?: SimulatedProcess): Admin {
    return connectAdmin(this.connection(name, process));
  }

  /** Returns the options with which a process connects to the hosts. */
  connection(name: string, process = new SimulatedProcess(this.world.simulation, name)) {
    const { simulation, network } = this.world;
    const clock = new SimulatedClock({ simulation, name }).forProcess(process);
    const random = simulation.random.stream(`client ${name}`);
    const dial = simulatedDial({ network, process, clock, sharesLinksOf: name, random, breaksPerMille: 0 });
    return { members: this.ids.map((id) => ({ id, address: id })), platform: { clock, random, dial } };
  }

  /** Appends a new value to a group's list. */
  write(group: GroupId): void {
    const client = this.#clients.get(group) ?? connect({ ...this.connection(`client of ${group}`), group });
    this.#clients.set(group, client);
    this.#lastValue += 1;
    const value = this.#lastValue;
    this.writes.pending += 1;
    client
      .propose(value)
      .then(
        () => {
          this.writes.acknowledged += 1;
          this.#acknowledged.set(group, [...(this.#acknowledged.get(group) ?? []), value]);
        },
        () => {
          this.writes.failed += 1;
        },
      )
      .then(() => {
        this.writes.pending -= 1;
      });
  }

  /**
   * Checks that the groups are spread evenly over these hosts, that nothing is left of any move, and that every
   * voter has every acknowledged write. Returns all violations, including those that the checker found earlier.
   */
  async violations(ids = this.ids): Promise<string[]> {
    const open = new Map([...this.hosts].map(([id, host]) => [id, [...host.nodes.keys()]]));
    this.checker.checkLayout(this.groups, open, ids);
    const found: string[] = [];
    for (const group of this.groups) {
      const { voters } = this.checker.committedConfiguration(group);
      for (const [id, host] of this.hosts) {
        if (!voters.some((one) => one.id === id)) continue;
        const node = host.nodes.get(group);
        const acknowledged = this.#acknowledged.get(group) ?? [];
        const values =
          node && (await this.world.settle(node.read(undefined as never)).catch(() => undefined));
        if (!Array.isArray(values)) found.push(`${group} cannot be read on its voter ${id}`);
        else if (!acknowledged.every((value) => values.includes(value)))
          found.push(`${id} lacks an acknowledged write to ${group}`);
      }
    }
    return [...this.#violations, ...found];
  }
}

function listMachine(): StateMachine<number, void, void, number[]> {
  let values: number[] = [];
  return {
    apply: (value) => void values.push(value),
    query: () => [...values],
    snapshot: () => [Buffer.from(JSON.stringify(values))],
    restore: async (chunks) => {
      const parts: Uint8Array[] = [];
      for await (const chunk of chunks) parts.push(chunk);
      values = JSON.parse(Buffer.concat(parts).toString());
    },
  };
}
