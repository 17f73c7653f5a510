import { asRefusal, blameValue } from '../../common/apply-outcome.ts';
import { eventCodec } from '../../common/codec/command-codec.ts';
import { type CommandRefused, messageOf, StateMachineFailed, ValueRefused } from '../../common/errors.ts';
import type { TimerStatus } from '../../common/status/node-status.ts';
import { isPromiseLike } from '../../platform/promise-like.ts';
import type { ClusterId } from '../../raft/identity.ts';
import type { Index, Position } from '../../raft/log/entry.ts';
import { formatValue } from '../../raft/option-validation.ts';
import { TIME_FORMAT } from '../../storage/library-format.ts';
import { FIRINGS_MAX, type TimeRecord } from '../../storage/time-record.ts';
import { remedyOf } from '../base/remedy.ts';
import type { ApplyMeta, StateMachine, StateMachineHooks, TimedMeta } from '../base/state-machine.ts';
import type { EmitOptions, TimerRefused, Timers } from '../base/timed-hooks.ts';
import type { EventHistory, StoredEvent } from '../events/event-history.ts';
import { EventTable } from '../events/event-table.ts';
import { hasTimedHooks } from './hook-validation.ts';
import { TimerTable } from './timer-table.ts';

/** A change that the state machine has requested. It takes effect only if the call succeeds. */
type Change =
  | { readonly kind: 'set'; readonly name: string; readonly delayMs: number }
  | { readonly kind: 'cancel'; readonly name: string }
  | { readonly kind: 'emit'; readonly stream: string; readonly event: StoredEvent };

/** The result that the applier reports for a time record. */
export interface TimeAdvanced {
  readonly kind: 'time-advanced';
  /** Whether `timers.fire` refused a timer. Consistency checks then count the record as a refused entry. */
  readonly isRefused?: true;
}

/** Called between two timers. Returns a promise if the next one must wait for the event loop. */
export type Pause = () => Promise<void> | undefined;

const TIME_ADVANCED: TimeAdvanced = Object.freeze({ kind: 'time-advanced' });
const TIMER_REFUSED: TimeAdvanced = Object.freeze({ kind: 'time-advanced', isRefused: true });
const NO_KEYS: readonly string[] = [];

type VersionSource = { readonly active: { readonly format: number }; metaOf(position: Position): ApplyMeta };

/** The part of a `NodePlugin` that concerns timers. */
export interface TimerHooks {
  /** Called for each pending timer of a snapshot. @throws StateMachineFailed if this code lacks its handler. */
  readonly check?: (name: string) => void;
  readonly onLeader?: LeaderTimers | undefined;
}

/** Present if the plugin's stage can run the timers, so that the log holds their writes and events. */
export interface LeaderTimers {
  /** Whether the applied state is in that mode. */
  isActive(): boolean;
  /** The timers that wait for the leader's wall clock. `nextDateMs` is infinite if there is none. */
  readonly dates: { readonly size: number; nextDateMs(): number };
  /** Whether a deposed leader has left the parts of a migration, which the first timer of a new leader deletes. */
  hasParts(): boolean;
  /** @param hasDelay - Whether a timer of the applied state is pending with a delay. A migration cannot replace that. */
  watchDelays(hasDelay: (timer: string) => boolean): void;
}

/**
 * Gives the state machine its `TimedMeta`, and keeps the tables of timers and events in step with it. Timers fire
 * only when a time record is applied; see `TimeKeeper` for why they are never early.
 *
 * Commands that precede the activation of `TIME_FORMAT` may have been applied by replicas without these tables.
 * Their timers and events are therefore ignored, also when they are replayed.
 */
export class TimedState {
  /** Whether the state machine has any of the `TimedHooks`. If not, the tables stay empty. */
  readonly isDeclared: boolean;
  readonly timers: TimerTable;
  readonly events: EventTable;
  /** Counts what this replica has applied since it was opened. */
  readonly counts = { fired: 0, emitted: 0 };
  /** The refusals that have not been reported yet. No event listener may run between two entries of a batch. */
  readonly refused: TimerRefused[] = [];
  readonly #hooks: StateMachineHooks;
  readonly #onLeader: LeaderTimers | undefined;
  readonly #versions: VersionSource;
  /** The history of the event that is being encoded. */
  #emitting: EventHistory | null = null;
  readonly #codec = eventCodec((length) => (this.#emitting as EventHistory).allocate(length));
  /** The changes of the call in progress, or null between calls. */
  #changes: Change[] | null = null;
  /** The result of the time record that is being applied. */
  #advanced = TIME_ADVANCED;

  constructor(hooks: StateMachineHooks | undefined, versions: VersionSource, plugin: TimerHooks = {}) {
    this.#hooks = hooks ?? {};
    this.#versions = versions;
    this.#onLeader = plugin.onLeader;
    this.isDeclared = hasTimedHooks(this.#hooks);
    this.timers = new TimerTable(plugin.check);
    this.events = new EventTable(this.#hooks.events ?? {});
    this.#onLeader?.watchDelays((name) => this.timers.has(name));
  }

  get status(): TimerStatus {
    const { timeMs, size, first } = this.timers;
    return {
      time: timeMs,
      pending: size + (this.#onLeader?.dates.size ?? 0),
      nextDueAt: first?.dueAt ?? null,
    };
  }

  /** The earliest date of a definition's timers, or infinity if none has a date. */
  get nextDateMs(): number {
    return this.#onLeader?.dates.nextDateMs() ?? Infinity;
  }

  /** See `LeaderTimers.hasParts`. */
  get needsCleanup(): boolean {
    return this.#onLeader?.hasParts() === true;
  }

  /** Whether the settings in the tables are those that this replica would record as the leader. */
  hasOwnSettings(cluster: ClusterId | null): boolean {
    return this.timers.cluster === cluster && this.events.hasDeclaredLimits;
  }

  /** Calls the state machine's `apply` with the `meta` that its hooks ask for. */
  apply<Command, Result>(
    stateMachine: Pick<StateMachine<Command, Result, unknown, unknown>, 'apply'>,
    command: Command,
    position: Position,
  ): Result | Promise<Result> {
    return this.isDeclared
      ? this.#applyTimed(stateMachine, command, position)
      : stateMachine.apply(command, this.#versions.metaOf(position));
  }

  /** This is a separate method, so that other state machines do not pay for the closure. */
  #applyTimed<Command, Result>(
    stateMachine: Pick<StateMachine<Command, Result, unknown, unknown>, 'apply'>,
    command: Command,
    position: Position,
  ): Result | Promise<Result> {
    return this.#run(position, (meta) => stateMachine.apply(command, meta));
  }

  /** Calls the state machine with a `TimedMeta`, and then carries out its changes, unless it has thrown. */
  #run<Result>(
    position: Position,
    call: (meta: TimedMeta) => Result | Promise<Result>,
  ): Result | Promise<Result> {
    const meta: { -readonly [Field in keyof ApplyMeta]: ApplyMeta[Field] } = this.#versions.metaOf(position);
    meta.time = this.timers.timeMs;
    meta.timers = this.#timers;
    meta.emit = this.#emit;
    this.#changes = [];
    let result: Result | Promise<Result>;
    try {
      result = call(meta as TimedMeta);
    } catch (error) {
      return this.#onFailed(error);
    }
    return isPromiseLike(result)
      ? Promise.resolve(result).then(this.#onSucceeded, this.#onFailed)
      : this.#onSucceeded(result as Result);
  }

  /**
   * Advances the time, and calls the hooks that are due. Returns a promise only if one of them or `pause` does.
   *
   * @throws StateMachineFailed, synchronously or as a rejection.
   */
  applyRecord(
    position: Position,
    { elapsedMs, settings }: TimeRecord,
    pause?: Pause,
  ): TimeAdvanced | Promise<TimeAdvanced> {
    const before = this.timers.cluster;
    this.#advanced = TIME_ADVANCED;
    this.timers.advance(elapsedMs, settings?.cluster ?? before);
    if (settings !== null) this.events.setLimits(settings.streams);
    // The leader has run the timers that are due, and their entries follow.
    if (this.#onLeader?.isActive()) return TIME_ADVANCED;
    const changed =
      before === null || before === this.timers.cluster
        ? undefined
        : this.#runHook('clusterChanged()', position, (meta) => this.#hooks.clusterChanged?.(meta));
    return changed === undefined
      ? this.#fireDue(position, FIRINGS_MAX, pause)
      : changed.then(() => this.#fireDue(position, FIRINGS_MAX, pause));
  }

  /** Takes the timers one by one, because each call of `fire` may cancel or replace the others. */
  #fireDue(position: Position, countMax: number, pause?: Pause): TimeAdvanced | Promise<TimeAdvanced> {
    for (let left = countMax; left > 0; left -= 1) {
      const timer = this.timers.takeDue();
      if (timer === undefined) break;
      const { name, dueAt } = timer;
      this.counts.fired += 1;
      const fired = this.#runHook(
        'timers.fire()',
        position,
        (meta) => this.#hooks.timers?.fire({ name, dueAt }, meta),
        (error) => {
          this.#advanced = TIMER_REFUSED;
          this.refused.push({ name, dueAt, index: position.index, error });
        },
      );
      const pauseIfMore = (): Promise<void> | undefined =>
        left > 1 && this.timers.untilNextMs === 0 ? pause?.() : undefined;
      const waiting = fired?.then(pauseIfMore) ?? pauseIfMore();
      if (waiting !== undefined) return waiting.then(() => this.#fireDue(position, left - 1, pause));
    }
    return this.#advanced;
  }

  /** @param onRefused - Handles a refusal. Without it, a refusal stops the replica like any other error. */
  #runHook(
    hook: string,
    position: Position,
    call: (meta: TimedMeta) => unknown,
    onRefused?: (refusal: CommandRefused) => void,
  ): undefined | Promise<unknown> {
    const fail = (cause: unknown): undefined => {
      const refusal = asRefusal(cause);
      if (refusal === null || onRefused === undefined) throw hookFailed(hook, position.index, cause);
      onRefused(refusal);
    };
    try {
      const result = this.#run(position, call);
      return isPromiseLike(result) ? Promise.resolve(result).catch(fail) : undefined;
    } catch (cause) {
      return fail(cause);
    }
  }

  readonly #onSucceeded = <Result>(result: Result): Result => {
    for (const change of this.#endCall()) {
      if (change.kind === 'set') this.timers.set(change.name, change.delayMs);
      else if (change.kind === 'cancel') this.timers.cancel(change.name);
      else {
        this.counts.emitted += 1;
        this.events.append(change.stream, change.event);
      }
    }
    return result;
  };

  readonly #onFailed = (error: unknown): never => {
    for (const change of this.#endCall())
      if (change.kind === 'emit') this.events.history(change.stream)?.noteDropped();
    throw error;
  };

  #endCall(): readonly Change[] {
    const changes = this.#isActive ? this.#changes : null;
    this.#changes = null;
    return changes ?? [];
  }

  get #isActive(): boolean {
    return this.#versions.active.format >= TIME_FORMAT;
  }

  #changesFor(method: string): Change[] {
    if (this.#changes !== null) return this.#changes;
    throw new TypeError(`${method} can be called only while apply(), fire() or clusterChanged() is running`);
  }

  readonly #timers: Timers = Object.freeze({
    set: (name: string, delayMs: number): void => {
      const changes = this.#changesFor('meta.timers.set');
      if (this.#hooks.timers === undefined)
        throw new TypeError('meta.timers.set needs a `timers` hook in stateMachine[hooks]');
      if (typeof delayMs !== 'number' || !(Math.abs(delayMs) <= Number.MAX_SAFE_INTEGER / 2))
        throw blameValue(
          new RangeError(`meta.timers.set: expected a delay in milliseconds, found ${formatValue(delayMs)}`),
        );
      changes.push({
        kind: 'set',
        name: textOf('a timer name', name),
        delayMs: Math.max(0, Math.ceil(delayMs)),
      });
    },
    cancel: (name: string): void => {
      this.#changesFor('meta.timers.cancel').push({ kind: 'cancel', name: textOf('a timer name', name) });
    },
  });

  readonly #emit = (stream: string, event: unknown, options?: EmitOptions): number => {
    const changes = this.#changesFor('meta.emit');
    const history = this.#onLeader?.isActive()
      ? this.events.historyOrUndeclared(stream)
      : this.events.history(stream);
    // The value is not blamed for this, because other replicas may run code that declares the stream.
    if (history === null)
      throw new TypeError(`meta.emit: stream ${formatValue(stream)} is not declared in the \`events\` hook`);
    const last = lastEmitted(changes, stream) ?? history.lastSequence;
    const { sequence = last + 1, keys: given } = options ?? {};
    if (!Number.isSafeInteger(sequence) || sequence <= last)
      throw blameValue(
        new RangeError(
          `meta.emit: expected an integer sequence above ${last}, found ${formatValue(sequence)}`,
        ),
      );
    if (given !== undefined && !Array.isArray(given))
      throw blameValue(new TypeError(`meta.emit: expected a list of keys, found ${formatValue(given)}`));
    const keys = given === undefined ? NO_KEYS : [...given].map(keyOf);
    changes.push({ kind: 'emit', stream, event: { sequence, keys, bytes: this.#encode(event, history) } });
    return sequence;
  };

  #encode(event: unknown, history: EventHistory): Uint8Array {
    this.#emitting = history;
    try {
      return this.#codec.encode(event);
    } catch (error) {
      throw error instanceof ValueRefused ? blameValue(error) : error;
    }
  }
}

/** Returns the last sequence that a call has emitted on a stream. All searches for one stream pass each change once. */
function lastEmitted(changes: readonly Change[], stream: string): number | undefined {
  for (let at = changes.length - 1; at >= 0; at -= 1) {
    const change = changes[at] as Change;
    if (change.kind === 'emit' && change.stream === stream) return change.event.sequence;
  }
  return undefined;
}

/** Replaces lone surrogates as UTF-8 does, so that a replica that restored a snapshot holds the same string. */
function textOf(what: string, value: unknown): string {
  if (typeof value === 'string') return value.toWellFormed();
  throw blameValue(new TypeError(`${what} must be a string, found ${formatValue(value)}`));
}

function keyOf(value: unknown): string {
  return textOf('an event key', value);
}

function hookFailed(hook: string, index: Index, cause: unknown): StateMachineFailed {
  const remedy =
    remedyOf(cause) ??
    'This replica has stopped, as will every replica that reaches this entry. Fix the hook and restart the replicas; ' +
      'it is then called again.';
  return new StateMachineFailed(
    `the state machine's ${hook} failed at entry ${index}: ${messageOf(cause)}. ${remedy}`,
    { reason: 'apply-failed', cause },
  );
}
