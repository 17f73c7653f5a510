import type { ConsistencyCheck } from '../../../../src/common/status/consistency.ts';
import type { NodeStatus } from '../../../../src/common/status/node-status.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import { isVoter, members } from '../../../../src/raft/membership/configuration.ts';
import { describeUnexcused, isExcused } from '../../../worlds/workload/excused-errors.ts';
import type { KvNode } from '../../../worlds/world/simulated/checked-group.ts';
import type { SimulatedRun } from '../../../worlds/world/simulated/extension.ts';
import { TrueVerdicts } from './checkers/true-verdicts.ts';
import { persist } from './persist.ts';
import { type Corruption, intact, probeCommand } from './versioned-kv.ts';

const OWN_ERRORS = ['KONTIKI_BACKUP_FAILED', 'KONTIKI_COMMAND_REFUSED', 'KONTIKI_REPAIR_FAILED'];
/** The number of commands that may precede the entry of a final check. */
const BACKLOG_COMMANDS = 20;

type StateMachineOf = (machine: NodeId) => { corruption: Corruption } | null;

/** Makes replicas of the first group diverge, and checks and repairs them as an operator would. */
export class Divergence {
  readonly checker: TrueVerdicts;
  readonly #run: SimulatedRun;
  readonly #stateMachineOf: StateMachineOf;
  readonly #timeoutMs: number;
  #corruptions = 0;
  #probes = 0;
  #rounds = 0;

  constructor(run: SimulatedRun, stateMachineOf: StateMachineOf) {
    const { cluster, scenario } = run;
    const { isolate = true } = scenario.cluster.hooks ?? {};
    this.#run = run;
    this.#stateMachineOf = stateMachineOf;
    this.#timeoutMs = 2 * scenario.cluster.electionTimeout.toMs;
    this.checker = new TrueVerdicts({
      corruptionOf: (machine) => this.#corruptionOf(machine).id,
      statusOf: (machine) => cluster.machine(machine).node?.status() ?? null,
      isolates: isolate,
    });
  }

  corrupt(on: readonly NodeId[], acceptsProbes: boolean): void {
    this.#corruptions += 1;
    for (const id of on) {
      const stateMachine = this.#stateMachineOf(id);
      if (stateMachine === null || this.#run.cluster.machine(id).node === null) continue;
      stateMachine.corruption = { id: this.#corruptions, acceptsProbes };
      this.checker.onCorrupted(id);
    }
    if (acceptsProbes) void this.#probe();
  }

  /** Resolves with null if the call fails. */
  check(machine: NodeId, timeoutMs = this.#timeoutMs): Promise<ConsistencyCheck | null> {
    return this.#call(machine, async (node) => {
      const result = await node.checkConsistency({ timeoutMs });
      this.report(this.checker.checkResult(machine, result, node.status().configuration));
      return result;
    });
  }

  /** The source may be corrupted itself, because an operator can be wrong. */
  async repair(machine: NodeId, from: NodeId): Promise<void> {
    await this.#call(machine, (node) =>
      node.repairState({ from, save: readAll, timeoutMs: this.#timeoutMs }).catch((error: unknown) => {
        // A replica whose configuration is outdated may not know the source.
        if (!String(error).includes('from: expected the id of another member')) throw error;
      }),
    );
  }

  /**
   * Call this when `leader` has failed to send its snapshot to `peer`. An isolated leader sends none. If no other
   * voter can take over, the cluster waits for its operator to copy the leader's state (docs/reference/consistency.md).
   * Otherwise the operator does nothing, so that a leader that fails to hand over is still found.
   */
  onSnapshotNotSent(leader: NodeId, peer: NodeId): void {
    const statusOf = (id: NodeId): NodeStatus | undefined => this.#run.cluster.machine(id).node?.status();
    const status = this.#corruptions === 0 ? undefined : statusOf(leader);
    if (status?.consistency.isolated !== true) return;
    const { configuration, floorIndex } = status;
    const hasSuccessor = members(configuration).some(({ id }) => {
      const other = statusOf(id);
      if (other === undefined || !isVoter(configuration, other)) return false;
      return !other.consistency.isolated && other.damage === null && other.commitIndex >= floorIndex;
    });
    if (!hasSuccessor) void this.repair(peer, leader);
  }

  /** Asks a replica for every kind of service, if it is isolated. The state machine reports a query itself. */
  tryIsolated(machine: NodeId): void {
    const timeoutMs = this.#timeoutMs;
    const requests: Record<string, (node: KvNode) => Promise<unknown>> = {
      'answered a read': (node) => node.read({ kind: 'read', key: '' }, { consistency: 'local', timeoutMs }),
      'made a backup': (node) => readAll(node.backup()),
      'accepted a proposal': (node) =>
        node.propose(probeCommand(this.#probes++), { forward: true, timeoutMs }).catch((error: unknown) => {
          if (Object(error).code !== 'KONTIKI_COMMAND_REFUSED') throw error;
        }),
    };
    for (const [what, request] of Object.entries(requests)) {
      void this.#call(machine, async (node) => {
        if (!node.status().consistency.isolated) return;
        await request(node);
        this.report(this.checker.checkServing(machine, what));
      });
    }
  }

  /** Checks and repairs until all members agree. Any difference that is left must be found on the way. */
  finish(): Promise<void> {
    return persist(this.#run, this.checker.name, () => this.#round());
  }

  report(message: string | null): void {
    this.#run.report(this.checker.name, message);
  }

  /** Returns null once the members agree, and otherwise the reason why another round is needed. */
  async #round(): Promise<string | null> {
    const { cluster } = this.#run;
    const configuration = cluster.settled();
    if (configuration === null) return 'there is no leader, or a membership change is in progress';
    const ids = members(configuration).map(({ id }) => id);
    const asked = ids[this.#rounds++ % ids.length];
    if (asked === undefined || ids.length === 1) return null;
    await this.#probe();
    // The clients keep a slow state machine busy, and the check entry waits behind their commands (docs/reference/overload.md).
    const backlogMs = BACKLOG_COMMANDS * (this.#run.scenario.cluster.applyLatency?.toMs ?? 0);
    const result = await this.check(asked, this.#timeoutMs + backlogMs);
    if (result === null) return `${asked} cannot run a check`;
    const source = ids.find((id) => this.#corruptionOf(id).id === 0) ?? asked;
    const differing = ids.filter((id) => this.#corruptionOf(id).id !== this.#corruptionOf(source).id);
    const verdict = `the verdict of ${asked} is ${result.verdict}: ${result.reason}`;
    if (differing.length === 0) {
      const isolated = ids.find((id) => cluster.machine(id).node?.status().consistency.isolated !== false);
      // Without a digest, a check fails to compare a member that is still writing an earlier snapshot. Under load
      // that can happen every time, but the regular snapshots are then compared.
      const hasDigest = this.#run.scenario.cluster.hooks?.digest === true;
      const judged = hasDigest ? result : cluster.machine(asked).node?.status().consistency;
      if (judged?.verdict !== 'agreed') return `all members have the same state, but ${verdict}`;
      return isolated === undefined ? null : `all members agree, but ${isolated} is isolated or down`;
    }
    const differ = `${differing.join(', ')} and ${source} have different states`;
    if (!this.#isFound(result, ids, configuration.voters.length)) return `${differ}, but ${verdict}`;
    await Promise.all(differing.map((id) => this.repair(id, source)));
    return `${differ}, also after a repair`;
  }

  /** Whether the result says all that the replicas can know about their difference. */
  #isFound({ verdict, minority }: ConsistencyCheck, ids: readonly NodeId[], voters: number): boolean {
    const { hooks, persistence } = this.#run.scenario.cluster;
    const treatsProbesAlike = new Set(ids.map((id) => this.#corruptionOf(id).acceptsProbes)).size === 1;
    // Snapshot bytes alone prove nothing.
    if (hooks?.digest !== true && treatsProbesAlike) return true;
    const { corrupted, hasAnyRestored, hasAnyResumed } = this.checker;
    const mayHaveCopied = hasAnyRestored || (hasAnyResumed && Boolean(persistence));
    const hasMajority = corrupted.size === 1 && !mayHaveCopied && voters >= 3;
    return verdict === 'diverged' && (!hasMajority || minority.some((id) => corrupted.has(id)));
  }

  async #probe(): Promise<void> {
    const leader = this.#run.cluster.leader();
    const command = probeCommand(this.#probes++);
    if (leader !== null)
      await this.#call(leader, (node) => node.propose(command, { timeoutMs: this.#timeoutMs }));
  }

  #corruptionOf(machine: NodeId): Corruption {
    return this.#stateMachineOf(machine)?.corruption ?? intact;
  }

  /** Resolves with null if the replica is down, or if the call fails with an error that a fault explains. */
  async #call<T>(machine: NodeId, make: (node: KvNode) => Promise<T>): Promise<T | null> {
    try {
      return await this.#run.cluster.machine(machine).call(make);
    } catch (error) {
      if (!isExcused(this.#run.scenario, error, OWN_ERRORS))
        this.report(`a call on ${machine} threw ${describeUnexcused(error)}`);
      return null;
    }
  }
}

async function readAll(chunks: AsyncIterable<Uint8Array>): Promise<void> {
  for await (const _ of chunks);
}
