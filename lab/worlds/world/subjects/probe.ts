import { messageOf } from '../../../../src/platform/thrown-value.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import { History, type Operation } from '../../workload/history.ts';
import type { GroupView } from '../group-view.ts';
import type { Answer, Question } from './questions.ts';

/** The replicas of a subject. */
export interface ProbedCluster {
  /** A service's groups are known only once its instances have started. */
  readonly groups: ReadonlyMap<string, GroupView>;
  /** The group that `leader` and `when` refer to, and that the report shows. */
  readonly mainGroup: string;
  /** Whether the instance must run a replica of the group. By default, each instance runs every group. */
  needsReplica?(id: NodeId, group: string): boolean;
  /** Rejects if the replica is down. While it is paused, the promise stays pending. */
  ask<Name extends Question>(id: NodeId, group: string, question: Name): Promise<Answer<Name>>;
  /** Describes why the program around the replicas is not ready, or resolves with null. */
  whyNotServing?(id: NodeId): Promise<string | null>;
}

/** Measures a subject's outages and its recovery, whatever the pace of the subject's own calls. */
export class Probe {
  /** Each group counts as one client, and each commit as a write to the key that names the group. */
  readonly history = new History();
  /** The finding of the latest check of readiness that failed. */
  whyNotReady = 'an instance did not answer';
  readonly #cluster: ProbedCluster;
  readonly #nowMs: () => number;
  /** The checks that found all instances ready. */
  readonly #ready: { readonly fromMs: number; readonly toMs: number }[] = [];

  constructor(cluster: ProbedCluster, nowMs: () => number) {
    this.#cluster = cluster;
    this.#nowMs = nowMs;
  }

  operationsOf(group: string): Operation[] {
    return this.history.operations.filter(({ call }) => call.key === group);
  }

  /** Asks each group's leader for a commit. It does not wait, so that no timeout adds to an outage. */
  commit(): void {
    const { history } = this;
    for (const [client, [group, view]] of [...this.#cluster.groups].entries()) {
      const operation = history.call(client, { kind: 'write', key: group, value: 0 }, this.#nowMs());
      const leader = view.leader();
      if (leader !== null) operation.replica = leader;
      if (leader === null) history.failed(operation, 'there is no leader', this.#nowMs());
      else
        this.#cluster.ask(leader, group, 'commit').then(
          () => history.ok(operation, { kind: 'write' }, this.#nowMs()),
          (error) => history.unknown(operation, messageOf(error), this.#nowMs()),
        );
    }
  }

  async checkReadiness(ids: readonly NodeId[]): Promise<void> {
    const fromMs = this.#nowMs();
    const why = (await Promise.all(ids.map((id) => this.#check(id)))).find((one) => one !== null);
    if (why === undefined) this.#ready.push({ fromMs, toMs: this.#nowMs() });
    else this.whyNotReady = why;
  }

  wasReadyBetween(fromMs: number, toMs: number): boolean {
    return this.#ready.some((check) => check.fromMs >= fromMs && check.toMs <= toMs);
  }

  async #check(id: NodeId): Promise<string | null> {
    const cluster = this.#cluster;
    const ofProgram = await cluster.whyNotServing?.(id);
    for (const group of cluster.groups.keys()) {
      if (cluster.needsReplica?.(id, group) === false) continue;
      const why = await cluster.ask(id, group, 'whyNotReady').catch(messageOf);
      if (why !== null) return `${id}, in group ${group}: ${why}`;
    }
    if (ofProgram) return `${id}: ${ofProgram}`;
    return cluster.groups.size === 0 ? `${id}: it has opened no replica` : null;
  }
}
