import { isForWantOfSpace } from '../../src/doors/free-space.ts';
import { describeState } from '../../src/raft/describe.ts';
import type { NodeId } from '../../src/raft/identity.ts';
import type { Term } from '../../src/raft/log/entry.ts';
import type { RaftState } from '../../src/raft/state.ts';
import type { WorldObservation } from '../checkers/checker.ts';
import type { Operation } from '../workload/history.ts';
import type { Lane, Stretch, Trouble, TroubleKind } from './drawing.ts';
import { RecordedSteps } from './recorded-steps.ts';

type Growing<Part extends { readonly toMs: number }> = Omit<Part, 'toMs'> & { toMs: number };

interface GrowingLane {
  readonly replica: NodeId;
  readonly stretches: Growing<Stretch>[];
  readonly troubles: Growing<Trouble>[];
  readonly indexes: { readonly atMs: number; readonly commit: number; readonly applied: number }[];
}

/**
 * The minimum interval between samples of the commit and applied indexes. More points would not be visible.
 */
const INDEXES_EVERY_MS = 50;

/** Records the observations of one run for the HTML report. */
export class RunPicture {
  readonly steps: RecordedSteps;
  /**
   * The latest state of each replica. These are the live state objects, so after the run they hold its final
   * state.
   */
  readonly states = new Map<NodeId, RaftState>();
  readonly #lanes = new Map<NodeId, GrowingLane>();
  readonly #seesAll: boolean;
  operations: readonly Operation[] = [];

  /** @param hasFullState - False on real processes, which report only part of their state. */
  constructor({ seesAll = true }: { readonly seesAll?: boolean } = {}) {
    this.#seesAll = seesAll;
    this.steps = new RecordedSteps(seesAll ? describeState : describeRole);
  }

  /** Returns the timeline lane of each replica, sorted by id, with open intervals ending at `endMs`. */
  lanesUntil(endMs: number): readonly Lane[] {
    for (const lane of this.#lanes.values()) {
      const last = lane.stretches.at(-1);
      if (last !== undefined) last.toMs = endMs;
      for (const trouble of lane.troubles) trouble.toMs = Math.min(trouble.toMs, endMs);
    }
    return [...this.#lanes.values()].sort((a, b) =>
      a.replica.localeCompare(b.replica, 'en', { numeric: true }),
    );
  }

  observe(world: WorldObservation): void {
    this.steps.observe(world);
    const { atMs, replica } = world;
    if (world.kind === 'crashed') this.#become(replica, { atMs, role: 'down', term: 0 });
    if (world.kind !== 'replica') return;
    const { observation } = world;
    if (observation.kind === 'opened') {
      this.#become(replica, { atMs, role: 'follower', term: observation.recovered.hardState.term });
    } else if (observation.kind === 'write-failed' && lacksRoom(observation.error)) {
      note(this.#laneOf(replica).troubles, 'disk full', true, atMs);
    } else if (observation.kind === 'stopped') this.#become(replica, { atMs, role: 'stopped', term: 0 });
    else if (observation.kind === 'step') {
      const { state } = observation;
      if (this.#seesAll) this.states.set(replica, state);
      this.#become(replica, { atMs, role: state.role, term: state.hardState.term });
      this.#noteTroubles(replica, atMs, state);
      if (this.#seesAll) this.#noteIndexes(replica, atMs, state);
    }
  }

  #become(replica: NodeId, { atMs, role, term }: { atMs: number; role: Stretch['role']; term: Term }): void {
    const { stretches, troubles } = this.#laneOf(replica);
    const last = stretches.at(-1);
    if (last?.role === role && last.term === term) return;
    if (last !== undefined) last.toMs = atMs;
    stretches.push({ fromMs: atMs, toMs: atMs, role, term });
    if (role === 'down' || role === 'stopped') for (const trouble of troubles) end(trouble, atMs);
  }

  #noteTroubles(replica: NodeId, atMs: number, { stall, hardState }: RaftState): void {
    const { troubles } = this.#laneOf(replica);
    note(troubles, 'disk full', stall.diskNearlyFull, atMs);
    note(troubles, 'disk hangs', stall.storageStalled, atMs);
    note(troubles, 'damaged', hardState.missing !== undefined, atMs);
  }

  #noteIndexes(replica: NodeId, atMs: number, { commitIndex, appliedIndex }: RaftState): void {
    const { indexes } = this.#laneOf(replica);
    const last = indexes.at(-1);
    if (last !== undefined && atMs - last.atMs < INDEXES_EVERY_MS) return;
    if (last?.commit === commitIndex && last.applied === appliedIndex) return;
    indexes.push({ atMs, commit: commitIndex, applied: appliedIndex });
  }

  #laneOf(replica: NodeId): GrowingLane {
    const lane = this.#lanes.get(replica) ?? { replica, stretches: [], troubles: [], indexes: [] };
    this.#lanes.set(replica, lane);
    return lane;
  }
}

/** Whether a storage error, or any error in its chain of causes, means that the disk is full. */
function lacksRoom(error: unknown): boolean {
  return isForWantOfSpace(error) || (error instanceof Error && lacksRoom(error.cause));
}

/**
 * Describes only the role and term, which real processes report on every change. Their log state would be out
 * of date, since it is only reported along with such a change.
 */
function describeRole({ self, role, hardState }: RaftState): string {
  return `${self.id} ${role} term=${hardState.term}`;
}

function note(troubles: Growing<Trouble>[], kind: TroubleKind, is: boolean, atMs: number): void {
  const there = troubles.findLast((one) => one.kind === kind && one.toMs === Number.POSITIVE_INFINITY);
  if (is && there === undefined) troubles.push({ kind, fromMs: atMs, toMs: Number.POSITIVE_INFINITY });
  else if (!is && there !== undefined) there.toMs = atMs;
}

function end(trouble: Growing<Trouble>, atMs: number): void {
  trouble.toMs = Math.min(trouble.toMs, atMs);
}
