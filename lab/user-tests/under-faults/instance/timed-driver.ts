import { StateMachineFailed } from '../../../../src/common/errors.ts';
import { definedHooksOf } from '../../../../src/definition/replica/plugin/internals.ts';
import type { Row } from '../../../../src/node/base/library-table.ts';
import {
  type ApplyMeta,
  hooks,
  type StateMachineHooks,
  type TimedMeta,
} from '../../../../src/node/base/state-machine.ts';
import type { TimedHooks, TimerRefused } from '../../../../src/node/base/timed-hooks.ts';
import { TimedState } from '../../../../src/node/time/timed-state.ts';
import { runAtOnce } from '../../../../src/platform/steps.ts';
import type { Position } from '../../../../src/raft/log/entry.ts';
import { initialVersions, TIME_FORMAT } from '../../../../src/storage/library-format.ts';
import type { TimeRecord } from '../../../../src/storage/time-record.ts';
import { everyHook } from '../../../worlds/world/simulated/every-hook.ts';
import { atSiteOf } from '../../sandbox/call-site.ts';
import { fail } from '../fault.ts';
import type { UntypedStateMachine } from './untyped-machine.ts';

/** Every so many commands of a standalone run, the cluster is restored from a backup. */
const CLUSTER_CHANGES_EVERY = 7;

/** The rows of the timer table and of the event table. */
export type Tables = readonly (readonly Row[])[];

/** Gives an instance without a cluster the `meta`, timers and events that it would have on a replica. */
export class TimedDriver {
  /** The refusals to repeat without calling `timers.fire`. */
  skipped: readonly TimerRefused[] = [];
  /** Called before each timer fires. */
  onTimer: ((name: string) => void) | undefined;
  readonly #machine: UntypedStateMachine;
  readonly #state: TimedState;
  readonly #changesCluster: boolean;

  /**
   * @param mayChangeCluster - Whether a standalone run calls the hook `clusterChanged`.
   * @param metaOf - Returns the `meta` of an entry without time, timers and events.
   */
  constructor(
    machine: UntypedStateMachine,
    mayChangeCluster: boolean,
    metaOf: (position: Position) => ApplyMeta,
  ) {
    // The first time record of a log directly follows the activation of its format.
    const isStarted = (): boolean => this.#isStarted;
    this.#machine = machine;
    this.#changesCluster = mayChangeCluster && machine[hooks]?.clusterChanged !== undefined;
    this.#state = new TimedState(
      this.#withSkipping(machine[hooks] ?? {}),
      {
        metaOf,
        get active() {
          return isStarted() ? { ...initialVersions, format: TIME_FORMAT } : initialVersions;
        },
      },
      // A time record must leave the timers to the leader if the log holds their writes.
      { onLeader: definedHooksOf(machine[hooks])?.evaluation },
    );
  }

  get tables(): Pick<TimedState, 'timers' | 'events'> {
    return this.#state;
  }

  get refused(): readonly TimerRefused[] {
    return this.#state.refused;
  }

  #withSkipping(given: StateMachineHooks): StateMachineHooks {
    const { timers } = given;
    if (timers === undefined) return given;
    const skipping: typeof timers = {
      fire: (timer, meta) => {
        const skipped = this.skipped.find(({ name, index }) => name === timer.name && index === meta.index);
        if (skipped !== undefined) throw skipped.error;
        this.onTimer?.(timer.name);
        return timers.fire(timer, meta);
      },
    };
    return everyHook<TimedHooks<TimedMeta>>({
      events: given.events,
      timedSince: given.timedSince,
      clusterChanged: given.clusterChanged?.bind(given),
      timers: skipping,
    });
  }

  get #isStarted(): boolean {
    return this.#state.timers.cluster !== null;
  }

  apply(command: unknown, position: Position): unknown {
    return this.#state.apply(this.#machine, command, position);
  }

  /** @throws FaultFound if a hook throws anything but the refusal of a timer. */
  async applyRecord(position: Position, record: TimeRecord): Promise<void> {
    try {
      await this.#state.applyRecord(position, record);
    } catch (error) {
      if (!(error instanceof StateMachineFailed)) throw error;
      const hook = error.message.includes('clusterChanged() failed') ? 'clusterChanged()' : 'timers.fire()';
      fail('throws', `${hook} threw ${String(error.cause)}${atSiteOf(error.cause)}`);
    }
  }

  /** Starts the time of a standalone run, if the state machine uses it in that version. */
  startIfUsed(version: number): void {
    if (!this.#state.isDeclared || this.#isStarted || version < (this.#machine[hooks]?.timedSince ?? 1))
      return;
    const settings = { cluster: 'standalone', streams: this.#state.events.declared };
    this.#state.applyRecord({ index: 0, term: 1 }, { elapsedMs: 0, settings });
  }

  /**
   * Returns the time record that follows the command at `index` in a standalone run, if any.
   *
   * @param mayChangeCluster - False if the run repeats a cluster's commands.
   */
  recordAfter(index: number, elapsedMs: number, mayChangeCluster: boolean): TimeRecord | null {
    if (!this.#isStarted) return null;
    if (this.#changesCluster && mayChangeCluster && index % CLUSTER_CHANGES_EVERY === 3)
      return {
        elapsedMs,
        settings: { cluster: `restored at ${index}`, streams: this.#state.events.declared },
      };
    return elapsedMs > 0 ? { elapsedMs, settings: null } : null;
  }

  /** Returns the tables as text, by the words that name them in a failure. */
  describe(): ReadonlyMap<string, string> {
    if (!this.#isStarted) return new Map();
    const [timers = [], events = []] = this.freeze();
    return new Map([
      ['the set of pending timers', textOf(timers)],
      // The other rows hold the limits of each declared stream, which a cluster takes from its leader's code.
      ['the history of events', textOf(events.filter(([key]) => key.includes('/')))],
    ]);
  }

  freeze(): Tables {
    return [[...this.#state.timers.freeze()], [...this.#state.events.freeze()]];
  }

  load([timers = [], events = []]: Tables): void {
    runAtOnce(this.#state.timers.load(timers));
    runAtOnce(this.#state.events.load(events));
  }
}

function textOf(rows: readonly Row[]): string {
  return rows
    .map(([key, bytes]) => `${key} ${Buffer.from(bytes).toString('hex')}`)
    .sort()
    .join();
}
