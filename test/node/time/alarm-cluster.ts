import type { GroupOptions, RaftNode, StateMachineHooks } from '../../../src/index.ts';
import { HostedCluster } from '../../support/hosted-cluster.ts';
import { type AlarmCommand, Alarms } from './alarms.ts';

export type AlarmNode = RaftNode<AlarmCommand, number, null, string[]>;
type Options = Partial<GroupOptions<AlarmCommand, number, null, string[]>>;

/** One group of `Alarms` on simulated hosts that can be killed and restarted. */
export class AlarmCluster extends HostedCluster<AlarmCommand, number, null, string[], Alarms> {
  constructor() {
    super('alarms', () => new Alarms(() => this.nowMs, {}));
    this.options = { forwardProposals: true };
  }

  static async ready(options: Options = {}, ids?: readonly string[]): Promise<AlarmCluster> {
    const cluster = new AlarmCluster();
    Object.assign(cluster.options, options);
    cluster.ids = ids ?? cluster.ids;
    for (const id of cluster.ids) await cluster.start(id);
    await cluster.elected();
    await cluster.settle(cluster.leader.propose({}));
    await cluster.sleep(200);
    return cluster;
  }

  /** The state machines of the running replicas. */
  get alarms(): Alarms[] {
    return this.nodes.map(({ id }) => this.machines.get(id) as Alarms);
  }

  /** Starts or restarts a replica whose state machine has these hooks. */
  deploy(id: string, hooks: StateMachineHooks, options: Options = {}): Promise<AlarmNode> {
    return this.start(id, { stateMachine: new Alarms(() => this.nowMs, hooks), ...options });
  }

  /** Waits until every running replica has fired the timer, and returns the true time at which the first did. */
  async fired(name: string): Promise<number> {
    await this.until(() => this.alarms.every((alarms) => alarms.query().includes(name)));
    return Math.min(...this.alarms.map(({ firedAt }) => firedAt.get(name) ?? Number.POSITIVE_INFINITY));
  }
}
