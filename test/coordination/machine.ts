import { CoordinationMachine, type CoordinationOptions } from '../../src/coordination/index.ts';
import {
  type Commands,
  KEY_STREAM,
  LOCK_STREAM,
  type Queries,
  type Step,
  type Stored,
} from '../../src/coordination/protocol.ts';
import { CommandRefused, hooks, type TimedMeta } from '../../src/index.ts';

/** Drives the coordination state machine without a node. The test sets the time and fires the timers. */
export class Machine {
  readonly machine: CoordinationMachine;
  time = 0;
  readonly timers = new Map<string, number>();
  readonly events = { [KEY_STREAM]: [] as unknown[], [LOCK_STREAM]: [] as unknown[] };

  #index = 0;

  constructor(
    options?: CoordinationOptions,
    readonly version = 1,
  ) {
    this.machine = new CoordinationMachine(options);
  }

  /** The `meta` of a new entry. */
  get meta(): TimedMeta {
    this.#index += 1;
    return {
      index: this.#index,
      version: this.version,
      term: 1,
      time: this.time,
      timers: {
        set: (name, delayMs) => void this.timers.set(name, this.time + delayMs),
        cancel: (name) => void this.timers.delete(name),
      },
      emit: (stream, event, options) => {
        const count = this.events[stream as typeof KEY_STREAM].push(event);
        return options?.sequence ?? count;
      },
    };
  }

  get digest(): unknown {
    return this.machine[hooks].digest?.();
  }

  apply<Name extends keyof Commands>(
    name: Name,
    ...args: Parameters<Commands[Name]>
  ): ReturnType<Commands[Name]> {
    return this.machine.apply([name, ...args] as never, this.meta) as never;
  }

  query<Name extends keyof Queries>(
    name: Name,
    ...args: Parameters<Queries[Name]>
  ): ReturnType<Queries[Name]> {
    return this.machine.query([name, ...args] as never) as never;
  }

  run(...steps: Step[]): ReturnType<Commands['transaction']> {
    return this.apply('transaction', [], steps, []);
  }

  /** Returns the revision. */
  put(key: string, value: Stored = 'v', lease = 0): number {
    return this.run(put(key, value, lease))[0];
  }

  acquire(
    lease: number,
    id: number,
    { name = 'lock', isShared = false, ifAvailable = false, epoch = 0 } = {},
  ) {
    return this.apply('acquire', lease, epoch, id, name, isShared, ifAvailable, null);
  }

  /** Returns the keys in order. */
  keys(at = 0): string[] | undefined {
    return this.query('range', '', null, 10_000, at)[2]?.[1].map(([key]) => key);
  }

  advanceTo(time: number): void {
    this.time = time;
    const { meta } = this;
    for (const [name, dueAt] of this.timers) {
      if (dueAt <= time && this.timers.delete(name)) this.machine[hooks].timers?.fire({ name, dueAt }, meta);
    }
  }

  /** Returns the reason for which the action is refused, after checking that it changed nothing. */
  refusal(action: () => unknown): unknown {
    const observe = (): string =>
      JSON.stringify([this.digest, [...this.timers], this.events[KEY_STREAM].length]);
    const before = observe();
    try {
      action();
    } catch (error) {
      if (!(error instanceof CommandRefused)) throw error;
      if (observe() !== before) throw new Error(`a refused command changed the state: ${error.message}`);
      return (error.details as { coordination: string }).coordination;
    }
    return 'accepted';
  }

  /** Returns a machine restored from these chunks, which it receives with other boundaries. */
  async restored(chunks = this.machine.snapshot()): Promise<Machine> {
    const bytes = Buffer.concat([...chunks]);
    const copy = new Machine({}, this.version);
    await copy.machine.restore(
      (async function* () {
        for (let at = 0; at < bytes.length; at += 1021) yield bytes.subarray(at, at + 1021);
      })(),
    );
    copy.time = this.time;
    for (const [name, dueAt] of this.timers) copy.timers.set(name, dueAt);
    copy.events[LOCK_STREAM].push(...this.events[LOCK_STREAM]);
    return copy;
  }
}

export const put = (key: string, value: Stored = 'v', lease = 0): Step => ['put', key, value, lease, false];
