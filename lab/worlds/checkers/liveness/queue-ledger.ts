import type { OverloadReason } from '../../../../src/common/errors.ts';
import type { Observation } from '../../../../src/node/base/observation.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Index } from '../../../../src/raft/log/entry.ts';
import { entryMemoryBytes, MEMORY_OVERHEAD_BYTES } from '../../../../src/raft/log/entry-size.ts';
import { hasFault } from '../../../model/scenario/fault-traits.ts';
import type { Scenario } from '../../../model/scenario/scenario.ts';

/** A call of a workload, from its start until the replicas have certainly let go of it. */
export interface LedgerCall {
  /** The replica on which the call was made, or the external client. */
  readonly caller: NodeId | object;
  readonly beganAtMs: number;
  readonly timeoutMs: number;
  /** The size of the command, or null for a read. */
  readonly bytes: number | null;
}

interface ReplicaQueues {
  appliedIndex: Index;
  /** The entries that the replica has written as a leader, and not committed yet. */
  uncommitted: { readonly index: Index; readonly bytes: number }[];
  /** The size of each write that is not durable yet, oldest first. */
  unpersisted: number[];
  /** When the pending requests last may have been at their limit. */
  crowdedAtMs: number;
}

/** The byte limits count as reached at half their value, because the replicas add records and session headers. */
const BYTES_MARGIN = 2;
/** A call may be dropped from a backlog after half of its timeout. Its clock and the lab's start a little apart. */
const BACKLOG_SHARE = 0.45;
const NEVER = Number.NEGATIVE_INFINITY;

/**
 * The lab's own account of what waits in the queues of one group: the calls that it has made, and the entries that it has seen
 * written, committed and applied. Each figure is an upper bound. `whyNotOverloaded` compares them with the limits in
 * docs/reference/bounds.md.
 */
export class QueueLedger {
  readonly #scenario: Scenario;
  readonly #nowMs: () => number;
  /** A replica that is frozen receives a client's call late, and its timeout begins only then. */
  readonly #frozenMs: number;
  readonly #calls = new Set<LedgerCall>();
  /** A replica works on a client's call until its timeout, even if another replica has answered it. */
  #abandoned: LedgerCall[] = [];
  readonly #replicas = new Map<NodeId, ReplicaQueues>();
  /** The highest index ever written. A proposal counts as pending until its replica has applied its index. */
  #highestIndex: Index = 0;
  /** When each limit on bytes last may have been reached. */
  readonly #reachedAtMs = { 'queued-bytes': NEVER, 'uncommitted-bytes': NEVER, 'disk-backlog': NEVER };

  constructor(scenario: Scenario, nowMs: () => number) {
    this.#scenario = scenario;
    this.#nowMs = nowMs;
    const freezes = scenario.timeline.filter(
      ({ fault }) => fault.kind === 'pause' || fault.kind === 'suspend',
    );
    this.#frozenMs = Math.max(0, ...freezes.map(({ forMs }) => forMs ?? scenario.durationMs));
  }

  onCallBegan(call: LedgerCall): void {
    this.#calls.add(call);
    this.#compareWithLimits();
  }

  onCallEnded(call: LedgerCall, wasRefused: boolean): void {
    this.#calls.delete(call);
    if (typeof call.caller !== 'string' && !wasRefused) this.#abandoned.push(call);
  }

  /** The calls of a process that has died never end. */
  onProcessEnded(replica: NodeId): void {
    for (const call of this.#calls) if (call.caller === replica) this.#calls.delete(call);
  }

  observe(replica: NodeId, observation: Observation): void {
    const queues = this.#replicas.get(replica) ?? { ...emptyQueues(), crowdedAtMs: NEVER };
    this.#replicas.set(replica, queues);
    if (observation.kind === 'opened') Object.assign(queues, emptyQueues());
    else if (observation.kind === 'persisted') queues.unpersisted.shift();
    else if (observation.kind === 'step') {
      const { role, commitIndex, appliedIndex } = observation.state;
      queues.appliedIndex = appliedIndex;
      if (queues.uncommitted.length > 0)
        queues.uncommitted = queues.uncommitted.filter(
          ({ index }) => role === 'leader' && index > commitIndex,
        );
    } else if (observation.kind === 'write') {
      const entries = observation.write.entries.map((one) => ({
        index: one.index,
        bytes: entryMemoryBytes(one),
      }));
      queues.uncommitted.push(...entries);
      queues.unpersisted.push(sumOf(entries.map(({ bytes }) => bytes)));
      this.#highestIndex = Math.max(this.#highestIndex, entries.at(-1)?.index ?? 0);
      this.#compareWithLimits();
    }
  }

  /**
   * Describes why a call that is just being refused had no reason to be, or returns null. It knows nothing of disks, sessions
   * and subscriptions, and so returns null for those reasons.
   */
  whyNotOverloaded(call: LedgerCall, reason: OverloadReason): string | null {
    this.#compareWithLimits();
    if (reason === 'pending-requests') return this.#whyNotCrowded(call);
    if (!(reason in this.#reachedAtMs) || Reflect.get(this.#reachedAtMs, reason) >= call.beganAtMs)
      return null;
    return `the calls and entries that waited during the call never took half of that limit; ${this.#calls.size} calls are pending`;
  }

  #whyNotCrowded({ caller, beganAtMs, timeoutMs }: LedgerCall): string | null {
    const waitedMs = this.#nowMs() - beganAtMs;
    const isLate = hasFault(this.#scenario, 'clock') ? waitedMs > 0 : waitedMs >= BACKLOG_SHARE * timeoutMs;
    const isCrowded = [...this.#replicas].some(
      ([id, { crowdedAtMs }]) => (typeof caller !== 'string' || caller === id) && crowdedAtMs >= beganAtMs,
    );
    const own = [...this.#calls].filter((call) => call.caller === caller).length;
    const clientMax = this.#scenario.cluster.options?.client?.pendingRequestsMax ?? Number.POSITIVE_INFINITY;
    if (isLate || isCrowded || (typeof caller !== 'string' && own >= clientMax)) return null;
    return `its caller had only ${own} calls pending, and it had waited for only ${Math.round(waitedMs)} ms of its ${timeoutMs}`;
  }

  /** The refused call counts itself, which leaves a margin of one request that the replica has made by itself. */
  #compareWithLimits(): void {
    const { limits } = this.#scenario.cluster;
    const nowMs = this.#nowMs();
    this.#abandoned = this.#abandoned.filter(
      ({ beganAtMs, timeoutMs }) => nowMs < beganAtMs + timeoutMs + this.#frozenMs,
    );
    const calls = [...this.#calls, ...this.#abandoned];
    const sizes = calls.flatMap(({ bytes }) => bytes ?? []);
    const callBytes = sumOf(sizes);
    const asEntries = callBytes + sizes.length * MEMORY_OVERHEAD_BYTES;
    const note = (
      reason: 'queued-bytes' | 'uncommitted-bytes' | 'disk-backlog',
      bytes: number,
      limit: number,
    ): void => {
      if (BYTES_MARGIN * bytes >= limit) this.#reachedAtMs[reason] = nowMs;
    };
    note('queued-bytes', callBytes, limits.uncommittedBytes);
    for (const [id, queues] of this.#replicas) {
      const pending = calls.filter(({ caller }) => typeof caller !== 'string' || caller === id).length;
      if (pending + this.#highestIndex - queues.appliedIndex >= limits.pendingRequests)
        queues.crowdedAtMs = nowMs;
      const uncommittedBytes = sumOf(queues.uncommitted.map(({ bytes }) => bytes));
      // Every limit admits one command of any size.
      if (uncommittedBytes > 0 || sizes.length > 1)
        note('uncommitted-bytes', uncommittedBytes + asEntries, limits.uncommittedBytes);
      note('disk-backlog', sumOf(queues.unpersisted) + asEntries, limits.diskBacklogBytes);
    }
  }
}

const emptyQueues = (): Omit<ReplicaQueues, 'crowdedAtMs'> => ({
  appliedIndex: 0,
  uncommitted: [],
  unpersisted: [],
});

const sumOf = (values: readonly number[]): number => values.reduce((sum, value) => sum + value, 0);
