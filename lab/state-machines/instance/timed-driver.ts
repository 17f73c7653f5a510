import { StateMachineFailed } from '../../../src/common/errors.ts';
import { type ApplyMeta, hooks } from '../../../src/node/state-machine.ts';
import type { Row } from '../../../src/node/tables/library-table.ts';
import { TimedState } from '../../../src/node/time/timed-state.ts';
import type { Position } from '../../../src/raft/log/entry.ts';
import { initialVersions, TIME_FORMAT } from '../../../src/storage/library-format.ts';
import type { TimeRecord } from '../../../src/storage/time-record.ts';
import { fail } from '../fault.ts';
import type { UntypedStateMachine } from './subject.ts';

/**
 * The time that passes after each command of a standalone run, in rotation. Timers of any length then both
 * survive some commands and fire. The number of steps is prime, so that they do not line up with a pattern of commands.
 */
const STEPS_MS = [0, 20, 0, 2_000, 0, 0, 200_000, 20, 0, 2_000, 3_000_000_000];

/** The rows of the timer and event tables that belong to a snapshot of the state machine. */
const savedTables = new WeakMap<Uint8Array, readonly (readonly Row[])[]>();

/** Gives an instance without a cluster the `meta`, timers and events that it would have on a replica. */
export class TimedDriver {
  readonly #machine: UntypedStateMachine;
  readonly #state: TimedState;

  /** @param metaOf - Returns the `meta` of an entry without time, timers and events. */
  constructor(machine: UntypedStateMachine, metaOf: (position: Position) => ApplyMeta) {
    // The first time record of a log directly follows the activation of its format.
    const isStarted = (): boolean => this.#isStarted;
    this.#machine = machine;
    this.#state = new TimedState(machine[hooks], {
      metaOf,
      get active() {
        return isStarted() ? { ...initialVersions, format: TIME_FORMAT } : initialVersions;
      },
    });
  }

  get #isStarted(): boolean {
    return this.#state.timers.cluster !== null;
  }

  apply(command: unknown, position: Position): unknown {
    return this.#state.apply(this.#machine, command, position);
  }

  /** @throws FaultFound if a hook throws. */
  async applyRecord(position: Position, record: TimeRecord): Promise<void> {
    try {
      await this.#state.applyRecord(position, record);
    } catch (error) {
      if (!(error instanceof StateMachineFailed)) throw error;
      fail('throws', `timers.fire() threw ${String(error.cause)}`);
    }
  }

  /** Starts the time of a standalone run, if the state machine uses it in that version. */
  startIfUsed(version: number): void {
    if (!this.#state.isDeclared || this.#isStarted || version < (this.#machine[hooks]?.timedSince ?? 1))
      return;
    const settings = { cluster: 'standalone', streams: this.#state.events.declared };
    this.#state.applyRecord({ index: 0, term: 1 }, { elapsedMs: 0, settings });
  }

  /** Returns the time record that follows the command at `index` in a standalone run, if any. */
  recordAfter(index: number): TimeRecord | null {
    const elapsedMs = STEPS_MS[index % STEPS_MS.length] ?? 0;
    return this.#isStarted && elapsedMs > 0 ? { elapsedMs, settings: null } : null;
  }

  /** Copies the tables now, and returns a function that attaches them to the content of a snapshot. */
  freeze(): (content: Buffer) => Buffer {
    const tables = [[...this.#state.timers.freeze()], [...this.#state.events.freeze()]];
    return (content) => {
      savedTables.set(content, tables);
      return content;
    };
  }

  load(content: Uint8Array): void {
    const [timers, events] = savedTables.get(content) ?? [];
    this.#state.timers.load(new Map(timers));
    this.#state.events.load(new Map(events));
  }
}
