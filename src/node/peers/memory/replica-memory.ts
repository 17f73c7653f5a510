import {
  capacityOf,
  type Heap,
  type MemoryHooks,
  memoryHooks,
  simulatedHeap,
} from '../../../common/memory-hooks.ts';
import { oldGeneration, recentHeapLimit } from '../../../platform/system/node-heap.ts';
import { type DefinedHooks, definedHooksOf } from '../../base/defined-hooks.ts';
import type { StateMachineHooks } from '../../base/state-machine.ts';
import type { TimedState } from '../../state/time/timed-state.ts';
import { definitionRemedy } from './definition-remedy.ts';
import { type MigratingReplica, MigrationTurn } from './migration-turn.ts';
import { type ThreadMemory, threadMemory } from './thread-memory.ts';

type Platform = { readonly clock?: unknown } | undefined;

/** A capacity leaves room for two copies, but V8 bears so full a heap only briefly. This many may last. */
const LASTING_COPIES_MAX = 1.6;

/** The memory of one replica's state, and its part in the sum of its thread. It lives as long as the node. */
export class ReplicaMemory {
  readonly hooks: MemoryHooks;
  readonly #thread: ThreadMemory | null;
  readonly #recentHeap: (() => Heap) | undefined;
  #turn: MigrationTurn | null = null;
  #isReleased = false;

  /** Returns null unless the state machine estimates its memory. */
  static of(
    given: StateMachineHooks | undefined,
    timed: TimedState,
    platform: Platform,
  ): ReplicaMemory | null {
    const heap: typeof oldGeneration | undefined = Object(platform)[simulatedHeap];
    const isReal = heap === undefined && platform?.clock === undefined;
    const defined = definedHooksOf(given);
    // A simulation must not depend on the real heap.
    const hooks: MemoryHooks | undefined =
      defined === undefined
        ? Reflect.get(given ?? {}, memoryHooks)
        : definedMemory(defined, timed, isReal ? oldGeneration : heap);
    if (hooks === undefined) return null;
    return isReal
      ? new ReplicaMemory(hooks, threadMemory, () => ({ limit: recentHeapLimit(), used: 0 }))
      : new ReplicaMemory(hooks, null, heap);
  }

  constructor(hooks: MemoryHooks, thread: ThreadMemory | null, recentHeap?: () => Heap) {
    this.hooks = hooks;
    this.#thread = thread;
    this.#recentHeap = recentHeap;
  }

  /** Like `MemoryHooks.capacity`, from a reading that all groups share. It is infinite in a simulation that has no heap. */
  get recentCapacity(): number {
    return this.#recentHeap ? this.hooks.capacity(this.#recentHeap()) : Number.POSITIVE_INFINITY;
  }

  /** The size to which the other groups of this thread let the state grow, as of the latest `measure` of each. */
  get sharedCapacity(): number {
    return this.#thread?.capacityOf(this) ?? Number.POSITIVE_INFINITY;
  }

  /** The memory of all states on this thread, or 0 in a simulation. */
  get threadBytes(): number {
    return this.#thread?.heldBytes ?? 0;
  }

  /** Null in a simulation, and unless the state machine is a definition. */
  get turn(): MigrationTurn | null {
    return this.#turn;
  }

  takeTurns(replica: Omit<MigratingReplica, 'measure'>): void {
    if (this.#thread !== null)
      this.#turn = new MigrationTurn(this.#thread.turns, { ...replica, measure: () => this.measure() });
  }

  /** See `ThreadMemory.limitDraft`. */
  limitDraft(bytes: number): number {
    return this.#thread?.limitDraft(this, this.#isReleased ? 0 : bytes) ?? Number.POSITIVE_INFINITY;
  }

  /** Returns the size of the state, and enters it in the sum of the thread. */
  measure(): number {
    const size = this.hooks.size();
    const doubled = (this.hooks.doubledSize?.() ?? 0) + (this.#turn?.stalledBytes ?? 0);
    if (!this.#isReleased) this.#thread?.set(this, { size, doubled });
    return size;
  }

  /** Counts a change in the memory of the replica's watches. Returns false if those of the thread now take too much. */
  holdForWatches(bytes: number): boolean {
    return this.#thread?.holdForWatches(bytes) ?? true;
  }

  release(): void {
    this.#isReleased = true;
    this.#thread?.delete(this);
    this.#turn?.close();
  }
}

/** The hooks of a definition have no `grows`, because only the leader's draft shows whether a command enlarges the state. */
function definedMemory(
  defined: DefinedHooks,
  { timers }: TimedState,
  heap: typeof oldGeneration | undefined,
): MemoryHooks | undefined {
  if (heap === undefined) return undefined;
  const size = (): number => defined.memoryBytes() + timers.memoryBytes;
  // A draft shares the rows, but has timers of its own.
  const doubledSize = (): number => (defined.evaluation?.isActive() ? timers.memoryBytes : 0);
  return {
    size,
    doubledSize,
    capacity(reading = heap()) {
      const copies = 1 + doubledSize() / Math.max(1, size());
      return capacityOf(reading, size(), 0) * Math.min(1, LASTING_COPIES_MAX / copies);
    },
    remedy: () => definitionRemedy(defined, timers.memoryBytes),
  };
}
