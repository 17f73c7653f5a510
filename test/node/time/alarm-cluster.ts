import type { GroupOptions, RaftHost, RaftNode, StateMachineHooks } from '../../../src/index.ts';
import { HostWorld } from '../../host/world.ts';
import { type AlarmCommand, Alarms } from './alarms.ts';

export type AlarmNode = RaftNode<AlarmCommand, number, null, string[]>;
type Options = Partial<GroupOptions<AlarmCommand, number, null, string[]>>;

/** One group of `Alarms` on simulated hosts that can be killed and restarted. */
export class AlarmCluster extends HostWorld {
  readonly running = new Map<string, { host: RaftHost; node: AlarmNode; alarms: Alarms }>();
  ids: readonly string[] = ['n1', 'n2', 'n3'];
  options: Options = {};

  static async ready(options: Options = {}, ids?: readonly string[]): Promise<AlarmCluster> {
    const cluster = new AlarmCluster();
    cluster.options = options;
    cluster.ids = ids ?? cluster.ids;
    for (const id of cluster.ids) await cluster.start(id);
    await cluster.elected();
    await cluster.settle(cluster.leader.propose({}));
    await cluster.advance(200);
    return cluster;
  }

  get nodes(): AlarmNode[] {
    return Array.from(this.running.values(), ({ node }) => node);
  }

  get machines(): Alarms[] {
    return Array.from(this.running.values(), ({ alarms }) => alarms);
  }

  get leader(): AlarmNode {
    return this.nodes.find((node) => node.status().role === 'leader') as AlarmNode;
  }

  get follower(): AlarmNode {
    return this.nodes.find((node) => node.status().role !== 'leader') as AlarmNode;
  }

  elected(): Promise<void> {
    return this.until(() => this.leader !== undefined);
  }

  /** Starts a replica, after killing its earlier process. */
  async start(id: string, hooks: StateMachineHooks = {}, options: Options = {}): Promise<AlarmNode> {
    if (this.running.has(id)) this.kill(id);
    const host = await this.host(id);
    const alarms = new Alarms(() => this.nowMs, hooks);
    const members = this.ids.map((id) => ({ id, address: id }));
    const entry = this.ids.includes(id) ? { bootstrap: { members } } : { join: { seeds: members } };
    const node = await this.settle(
      host.open<AlarmCommand, number, null, string[]>('alarms', {
        stateMachine: alarms,
        forwardProposals: true,
        ...entry,
        ...this.options,
        ...options,
      }),
    );
    this.running.set(id, { host, node, alarms });
    return node;
  }

  kill(id: string): void {
    this.machine(id).kill();
    this.running.delete(id);
  }

  /** Waits until every running replica has fired the timer, and returns the true time at which the first did. */
  async fired(name: string): Promise<number> {
    await this.until(() => this.machines.every((alarms) => alarms.query().includes(name)));
    return Math.min(...this.machines.map(({ firedAt }) => firedAt.get(name) ?? Number.POSITIVE_INFINITY));
  }
}
