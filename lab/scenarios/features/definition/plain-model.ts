import { isDeepStrictEqual } from 'node:util';
import { CommandFailed, CommandRefused } from '../../../../src/common/errors.ts';
import type { Envelope } from '../../../../src/definition/base/envelope.ts';
import type { Handler, Options } from '../../../../src/definition/declaration/plan.ts';
import type { Declaration } from '../../../../src/definition/declaration/tables.ts';
import { uniqueFunctionOf } from '../../../../src/definition/declaration/tables.ts';
import type { TimedMeta } from '../../../../src/node/base/state-machine.ts';
import { TIME_STEP_MS } from '../../../../src/storage/time-record.ts';
import { commandsOf } from './ledger.ts';

/** A result or a refusal. A failure, or a refusal of Kontiki's own, has only its reason. */
export type Outcome = { readonly result?: unknown } | { readonly refusal: unknown };

/** The log's time at which a pending timer is due, or its date. */
export type DueTime = number | { readonly dateMs: number };

/** All that the model knows, as JSON. */
export interface ModelState {
  /** The rows of each table, in no order. A cell has at most one. */
  tables: Record<string, unknown[]>;
  timers: Record<string, DueTime>;
  /** The last sequences of the streams `moved` and `audited`. */
  sequence: number;
  audited?: number;
  calls: Record<string, { readonly call: unknown; readonly until: number; readonly outcome: Outcome }>;
}

export type Emitted = readonly [stream: string, sequence: number, event: unknown];

/** The error that a handler throws when it imitates a bug. Its message is the reason that the caller must get. */
export class PlannedFailure extends Error {}

const isFailure = (outcome: Outcome): boolean =>
  ['handler-failed', 'too-large'].includes(Object(outcome).refusal);
/** The least delay before a timer that has failed runs again. */
const RETRY_MS_MIN = 1000;

type Range = { index?: string; prefix?: readonly unknown[]; reverse?: boolean; limit?: number };

const copy = <Value>(value: Value): Value => JSON.parse(JSON.stringify([value]))[0];

const keyOfTimer = (name: string, due: DueTime): string => JSON.stringify([name, due]);

export function outcomeOf(call: () => unknown): Outcome {
  try {
    return copy({ result: call() });
  } catch (error) {
    if (error instanceof PlannedFailure) return { refusal: error.message };
    if (error instanceof CommandFailed) return { refusal: error.reason };
    if (!(error instanceof CommandRefused)) throw error;
    return { refusal: Object(error.details).reason ?? copy([error.message, error.details]) };
  }
}

/**
 * Runs the handlers of a definition in the most obvious way: on arrays, with a copy of the whole state as its undo. It
 * shares no logic with `src/definition`, and has only the features that the ledger uses.
 */
export class PlainModel {
  state: ModelState = { tables: {}, timers: {}, sequence: 0, calls: {} };
  /** The events of the latest handler. */
  emitted: Emitted[] = [];
  /** Whether the leader's code has the unique indexes. */
  checksUnique = true;
  readonly db: Record<string, Record<string, (argument?: unknown) => unknown>>;
  readonly #options: Options;
  readonly #retries: Map<string, number>;

  /** @param retries - The delay of each retry, by `keyOfTimer`. All replicas of a run share it, because snapshots lack it. */
  constructor(options: Options, retries: Map<string, number> = new Map()) {
    this.#retries = retries;
    this.#options = options;
    const handles = Object.entries(options.tables).map(([name, one]) => [name, this.#handleOf(name, one)]);
    this.db = Object.fromEntries(handles);
  }

  /**
   * @param ofLeader - The leader's active commands, if the cluster replicates writes. Any other then fails, without a record.
   * @returns the outcome, and whether it is that of an earlier attempt.
   */
  apply(
    envelope: Envelope,
    meta: TimedMeta,
    ofLeader?: readonly string[],
    isOutdated = false,
  ): [Outcome, boolean] {
    const { name, input, key, keepMs } = fieldsOf(envelope);
    const { calls } = this.state;
    for (const [old, { until }] of Object.entries(calls)) if (until <= meta.time) delete calls[old];
    const earlier = key === undefined ? undefined : calls[key];
    if (earlier !== undefined)
      return [
        isDeepStrictEqual(earlier.call, [name, input]) ? earlier.outcome : { refusal: 'key-reused' },
        true,
      ];
    const active: readonly string[] = ofLeader ?? commandsOf(meta.version as number);
    const isActive = active.includes(name);
    if (isActive && isOutdated) return [{ refusal: 'outdated-caller' }, false];
    const outcome = isActive
      ? this.#run(this.#options.commands[name] as Handler, copy(input), meta)
      : { refusal: 'unknown-command' };
    const hasFailed = isFailure(outcome) || (!isActive && ofLeader !== undefined);
    if (key !== undefined && !hasFailed)
      this.state.calls[key] = {
        call: copy([name, input]),
        until: meta.time + keepMs + TIME_STEP_MS,
        outcome,
      };
    return [outcome, false];
  }

  /** Returns null if no such timer is due. */
  fire(name: string, meta: TimedMeta): Outcome | null {
    const due = this.state.timers[name] ?? Infinity;
    if (typeof due === 'number' ? meta.time < due : (meta.stamp?.time ?? 0) < due.dateMs) return null;
    delete this.state.timers[name];
    const [timer = '', id] = name.split(':');
    const outcome = this.#run(this.#options.timers?.[timer] as Handler, id, meta, true);
    if (!isFailure(outcome)) return outcome;
    const retryAt = meta.time + RETRY_MS_MIN;
    const lastDelayMs = this.#retries.get(keyOfTimer(name, due)) ?? 0;
    this.state.timers[name] = retryAt;
    this.#retries.set(keyOfTimer(name, retryAt), Math.max(RETRY_MS_MIN, 2 * lastDelayMs));
    return outcome;
  }

  /** Returns the pending timers, each with the time from which it counts as overdue. The delay of a retry doubles each time. */
  latestDueTimes(): [name: string, due: DueTime][] {
    return Object.entries(this.state.timers).map(([name, due]) => {
      const delayMs = this.#retries.get(keyOfTimer(name, due));
      return [name, delayMs === undefined ? due : Number(due) - RETRY_MS_MIN + delayMs];
    });
  }

  query(envelope: Envelope): Outcome {
    const { name, input } = fieldsOf(envelope);
    return outcomeOf(() => this.#options.queries?.[name]?.(this.db, input));
  }

  async migrate(to: number): Promise<void> {
    const set = (timer: string, id: string, date: Date): void => {
      this.state.timers[`${timer}:${id}`] = { dateMs: date.getTime() };
    };
    await this.#options.versions?.[to]?.migrate?.(this.db, { timers: { set } });
  }

  #run(
    handler: Handler,
    input: unknown,
    { index, version, time, stamp }: TimedMeta,
    isTimer = false,
  ): Outcome {
    const before = copy(this.state);
    const timers = {
      set: (timer: string, id: string, when: number | Date) => {
        const isPast = isTimer && when instanceof Date && when.getTime() <= (stamp?.time ?? 0);
        const due = when instanceof Date ? { dateMs: when.getTime() } : time + when;
        this.state.timers[`${timer}:${id}`] = isPast ? time : due;
      },
      cancel: (timer: string, id: string) => delete this.state.timers[`${timer}:${id}`],
    };
    const emitted: Emitted[] = [];
    const emit = (stream: string, event: unknown): number => {
      const counter = stream === 'audited' ? stream : 'sequence';
      const sequence = (this.state[counter] ?? 0) + 1;
      this.state[counter] = sequence;
      emitted.push([stream, sequence, copy(event)]);
      return sequence;
    };
    const outcome = outcomeOf(() => handler(this.db, input, { index, version, time, stamp, timers, emit }));
    if ('refusal' in outcome) this.state = before;
    this.emitted = 'refusal' in outcome ? [] : emitted;
    return outcome;
  }

  #handleOf(name: string, declared: Declaration): object {
    const rows = (): unknown[] => copy(this.state.tables[name] ?? []);
    const store = (all: unknown[]): void => {
      this.state.tables[name] = copy(all);
    };
    const clear = (): void => store([]);
    if (declared.kind === 'cell') {
      const set = (value: unknown): unknown => {
        store([value]);
        return value;
      };
      const initial = copy(declared.initial);
      return { get: () => rows()[0] ?? copy(initial), set, clear };
    }
    const keyOf = (row: unknown, index?: string): unknown[] =>
      [index === undefined ? declared.key(row as never) : declared.indexes[index]?.(row as never)].flat();
    const others = (key: unknown): unknown[] => rows().filter((row) => keyOf(row)[0] !== key);
    const list = ({ index, prefix = [], reverse, limit }: Range = {}) => {
      const found = rows()
        .filter((row) => prefix.every((part, at) => keyOf(row, index)[at] === part))
        .sort((a, b) => compare([...keyOf(a, index), ...keyOf(a)], [...keyOf(b, index), ...keyOf(b)]));
      return (reverse ? found.reverse() : found).slice(0, limit);
    };
    const gainsTakenKey = (row: unknown, index: string): boolean => {
      const holders = list({ index, prefix: keyOf(row, index) }).map((holder) => keyOf(holder)[0]);
      return holders.length > 0 && !holders.includes(keyOf(row)[0]);
    };
    const uniques = Object.keys(declared.indexes).filter((index) =>
      uniqueFunctionOf(declared.indexes[index]),
    );
    return {
      get: (key: unknown) => rows().find((row) => keyOf(row)[0] === key),
      put: (row: unknown) => {
        if (this.checksUnique && uniques.some((index) => gainsTakenKey(row, index)))
          throw new CommandRefused('taken', { reason: 'duplicate-key' });
        store([...others(keyOf(row)[0]), row]);
      },
      count: (range: Range) => list(range).length,
      page: ({ limit, cursor, ...range }: Range & { limit: number; cursor?: unknown[] | null }) => {
        const positionOf = (row: unknown): unknown[] => [...keyOf(row, range.index), ...keyOf(row)];
        const direction = range.reverse ? -1 : 1;
        const rest = list(range).filter((row) => !cursor || compare(positionOf(row), cursor) === direction);
        return {
          rows: rest.slice(0, limit),
          cursor: rest.length > limit ? positionOf(rest[limit - 1]) : null,
        };
      },
      delete: (key: unknown) => store(others(key)),
      clear,
      list,
      scan: (range: Range) => list(range).values(),
      async *[Symbol.asyncIterator]() {
        yield* list();
      },
    };
  }
}

/** The ledger's keys have only ASCII text. */
function compare(a: readonly unknown[], b: readonly unknown[]): number {
  const at = a.findIndex((part, position) => part !== b[position]);
  if (at < 0) return 0;
  if (typeof a[at] !== typeof b[at]) return typeof a[at] === 'number' ? -1 : 1;
  return (a[at] as number) < (b[at] as number) ? -1 : 1;
}

interface CallFields {
  readonly name: string;
  readonly input: unknown;
  /** The idempotency key, if the call has one. */
  readonly key: string | undefined;
  /** The time for which that key is kept. */
  readonly keepMs: number;
}

/** Leaves out the hash of the call, because the model compares the name and the input themselves. */
function fieldsOf(envelope: Envelope): CallFields {
  const [_format, name, input, key, _hash, keepMs = 0] = envelope;
  return { name, input, key, keepMs };
}
