import { isOutOfSpaceError } from '../../../../src/platform/files/free-space.ts';
import { describeState } from '../../../../src/raft/describe.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Term } from '../../../../src/raft/log/entry.ts';
import type { RaftState } from '../../../../src/raft/state.ts';
import type { WorldObservation } from '../../../worlds/checkers/checker.ts';
import { describeCall, describeEnding } from '../../../worlds/workload/describe-operation.ts';
import type { Operation } from '../../../worlds/workload/history.ts';
import { describeShownCall, operationOf, type ShownCall } from '../../../worlds/world/results/shown-call.ts';
import { RecordedSteps } from './recorded-steps.ts';
import type { Impairment, ImpairmentKind, Lane, RoleInterval } from './timeline.ts';

type Extendable<Part extends { readonly toMs: number }> = Omit<Part, 'toMs'> & { toMs: number };

interface MutableLane {
  readonly replica: NodeId;
  readonly roles: Extendable<RoleInterval>[];
  readonly impairments: Extendable<Impairment>[];
  readonly indexes: { readonly atMs: number; readonly commit: number; readonly applied: number }[];
}

/**
 * The minimum interval between samples of a replica's commit and applied indexes for the chart in the HTML
 * report. More points would not be visible.
 */
const INDEXES_EVERY_MS = 50;

/** Records the observations of one run for the HTML report. */
export class RunRecording {
  readonly steps: RecordedSteps;
  /**
   * The latest state of each replica. These are the live state objects, so after the run they hold its final
   * state.
   */
  readonly states = new Map<NodeId, RaftState>();
  readonly #lanes = new Map<NodeId, MutableLane>();
  readonly #hasFullState: boolean;
  operations: readonly Operation[] = [];
  /** The calls to a user's state machine, or null if the run has none. */
  calls: readonly ShownCall[] | null = null;
  /** For a user's application: the HTML that precedes the timeline, and the group that the timeline shows, or null without nodes. */
  application: { markup(): string; readonly group: string | null } | null = null;
  describeOperation = (operation: Operation): string =>
    `client ${operation.client} ${describeCall(operation)}${describeEnding(operation)}`;

  /**
   * @param hasFullState - Whether replicas report their complete Raft state, as they do in the simulator.
   *   Pass false for a run on real processes, which report only part of it.
   */
  constructor({ hasFullState = true }: { readonly hasFullState?: boolean } = {}) {
    this.#hasFullState = hasFullState;
    this.steps = new RecordedSteps(hasFullState ? describeState : describeRole);
  }

  /**
   * Returns each replica's row (lane) of the report's timeline, sorted by replica id. Periods that have not
   * ended, such as the current role, end at `endMs`.
   */
  lanesUntil(endMs: number): readonly Lane[] {
    for (const lane of this.#lanes.values()) {
      const last = lane.roles.at(-1);
      if (last !== undefined) last.toMs = endMs;
      for (const impairment of lane.impairments) impairment.toMs = Math.min(impairment.toMs, endMs);
    }
    return [...this.#lanes.values()].sort((a, b) =>
      a.replica.localeCompare(b.replica, 'en', { numeric: true }),
    );
  }

  /** Puts the calls to a user's state machine on the timeline, in place of any probes. */
  showCalls(calls: readonly ShownCall[]): void {
    this.calls = calls;
    this.operations = calls.map((call, id) => operationOf(call, id, 0));
    this.describeOperation = ({ id }) => describeShownCall(calls[id] as ShownCall);
  }

  observe(world: WorldObservation): void {
    this.steps.observe(world);
    const { atMs, replica } = world;
    if (world.kind === 'crashed') this.#recordRole(replica, { atMs, role: 'down', term: 0 });
    if (world.kind !== 'replica') return;
    const { observation } = world;
    if (observation.kind === 'opened') {
      this.#recordRole(replica, { atMs, role: 'follower', term: observation.recovered.hardState.term });
    } else if (observation.kind === 'write-failed' && isOutOfSpace(observation.error)) {
      updateImpairment(this.#laneOf(replica).impairments, 'disk full', true, atMs);
    } else if (observation.kind === 'stopped') this.#recordRole(replica, { atMs, role: 'stopped', term: 0 });
    else if (observation.kind === 'step') {
      const { state } = observation;
      if (this.#hasFullState) this.states.set(replica, state);
      this.#recordRole(replica, { atMs, role: state.role, term: state.hardState.term });
      this.#recordImpairments(replica, atMs, state);
      if (this.#hasFullState) this.#recordIndexes(replica, atMs, state);
    }
  }

  #recordRole(
    replica: NodeId,
    { atMs, role, term }: { atMs: number; role: RoleInterval['role']; term: Term },
  ): void {
    const { roles, impairments } = this.#laneOf(replica);
    const last = roles.at(-1);
    if (last?.role === role && last.term === term) return;
    if (last !== undefined) last.toMs = atMs;
    roles.push({ fromMs: atMs, toMs: atMs, role, term });
    if (role === 'down' || role === 'stopped')
      for (const impairment of impairments) endImpairment(impairment, atMs);
  }

  #recordImpairments(replica: NodeId, atMs: number, { stall, hardState }: RaftState): void {
    const { impairments } = this.#laneOf(replica);
    updateImpairment(impairments, 'disk full', stall.diskNearlyFull, atMs);
    updateImpairment(impairments, 'disk hangs', stall.storageStalled, atMs);
    updateImpairment(impairments, 'damaged', hardState.missing !== undefined, atMs);
  }

  #recordIndexes(replica: NodeId, atMs: number, { commitIndex, appliedIndex }: RaftState): void {
    const { indexes } = this.#laneOf(replica);
    const last = indexes.at(-1);
    if (last !== undefined && atMs - last.atMs < INDEXES_EVERY_MS) return;
    if (last?.commit === commitIndex && last.applied === appliedIndex) return;
    indexes.push({ atMs, commit: commitIndex, applied: appliedIndex });
  }

  #laneOf(replica: NodeId): MutableLane {
    const lane = this.#lanes.get(replica) ?? { replica, roles: [], impairments: [], indexes: [] };
    this.#lanes.set(replica, lane);
    return lane;
  }
}

/** Whether a storage error, or any error in its chain of causes, means that the disk is full. */
function isOutOfSpace(error: unknown): boolean {
  return isOutOfSpaceError(error) || (error instanceof Error && isOutOfSpace(error.cause));
}

/**
 * Describes only a replica's role and term, for runs on real processes. A process reports its state only when
 * its role or term changes, so anything else in that report, such as its log indexes, would be out of date.
 */
function describeRole({ self, role, hardState }: RaftState): string {
  return `${self.id} ${role} term=${hardState.term}`;
}

function updateImpairment(
  impairments: Extendable<Impairment>[],
  kind: ImpairmentKind,
  isActive: boolean,
  atMs: number,
): void {
  const open = impairments.findLast((one) => one.kind === kind && one.toMs === Number.POSITIVE_INFINITY);
  if (isActive && open === undefined)
    impairments.push({ kind, fromMs: atMs, toMs: Number.POSITIVE_INFINITY });
  else if (!isActive && open !== undefined) open.toMs = atMs;
}

function endImpairment(impairment: Extendable<Impairment>, atMs: number): void {
  impairment.toMs = Math.min(impairment.toMs, atMs);
}
