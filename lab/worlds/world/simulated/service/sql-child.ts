import { encodeMessage, MessageReader } from '../../../../../src/platform/message-stream.ts';
import type {
  Child,
  ChildExit,
  ChildOwner,
  DialChild,
  DirectConnection,
  Parent,
  WorkLimits,
} from '../../../../../src/platform/processes.ts';
import type { SimulatedThread } from './thread.ts';

/** Sees each message between a child and its parent as it is sent. */
export interface ChildTap {
  toChild(message: never): void;
  toParent?(message: never): void;
  /** Called when the child has spent the time that a message costs, and the message leaves. */
  left?(): void;
  /** Called when the child reads a message of its parent. */
  read?(message: never): void;
  /** Called when the child has served a direct connection, before its reply is sent. */
  direct?(request: never, reply: never, sentAtMs: number): void;
}

/** A real process reports this often that it uses the processor. */
const BUSY_INTERVAL_MS = 500;
const watchers = new WeakMap<SimulatedThread, ((child: SimulatedChild) => void)[]>();

/** Calls `watcher` with each child that the thread starts from now on. */
export function watchChildren(parent: SimulatedThread, watcher: (child: SimulatedChild) => void): void {
  watchers.set(parent, [...(watchers.get(parent) ?? []), watcher]);
}

/** A simulated child process. It pauses and dies with its parent, and can also hang or die alone. */
export class SimulatedChild implements Child {
  readonly parent: Parent;
  /** If set, the next limited work exceeds this limit. Real time cannot decide that, because a run must repeat. */
  exceedsNext: ChildExit['exceeded'];
  hasExceeded = false;
  /** The limits under which the latest limited work has run. */
  latestLimits: WorkLimits | undefined;
  readonly taps: ChildTap[] = [];
  readonly #own: SimulatedThread;
  readonly #owner: ChildOwner;
  readonly #toChild: Pipe;
  readonly #toParent: Pipe;
  #listener: (message: never) => void = () => {};
  #replyDirectly: (message: never) => readonly unknown[] = () => [];
  #connections = 0;
  /** The simulated time that the work for the next message takes, and its limit. */
  #costMs = 0;
  #limitMs = Number.POSITIVE_INFINITY;
  #hangs = 0;
  #unreadSinceUs: number | null = null;

  constructor(parent: SimulatedThread, own: SimulatedThread, owner: ChildOwner) {
    this.#own = own;
    this.#owner = owner;
    this.#toChild = new Pipe(own, own);
    this.#toParent = new Pipe(parent, own);
    this.parent = {
      send: (message) => {
        // The microtasks of a process outlast its simulated death, and must get no further.
        if (!own.alive) return new Promise(() => {});
        const clone = cloneOf(message);
        for (const tap of this.taps) tap.toParent?.(clone);
        const [costMs, limitMs] = [this.#costMs, this.#limitMs];
        [this.#costMs, this.#limitMs] = [0, Number.POSITIVE_INFINITY];
        return new Promise((resolve) =>
          this.#work(Math.min(costMs, limitMs), () => {
            if (costMs > limitMs) return this.kill('timeMs');
            for (const tap of this.taps) tap.left?.();
            this.#toParent.push(() => owner.onMessage(clone));
            own.schedule(10, 'child', 'input', resolve);
          }),
        );
      },
      listen: (listener) => {
        this.#listener = listener;
      },
      acceptDirect: async (reply) => {
        this.#replyDirectly = reply;
        return own.name;
      },
      limited: (limits, work) => {
        this.latestLimits = limits;
        const result = work();
        this.#limitMs = limits.timeMs;
        // A migration has no limit on memory, and its limit on time is the operator's.
        if (this.exceedsNext !== undefined && Number.isFinite(limits.memoryBytes))
          this.kill(this.exceedsNext);
        return result;
      },
    };
    for (const watcher of watchers.get(parent) ?? []) watcher(this);
  }

  get isAlive(): boolean {
    return this.#own.alive;
  }

  get isHung(): boolean {
    return this.isAlive && this.#hangs > 0;
  }

  /** How long the process has been hanging with a message unread, or in the middle of its work. */
  get unreadForMs(): number {
    const { nowUs } = this.#own.simulation;
    return (nowUs - (this.#unreadSinceUs ?? nowUs)) / 1000;
  }

  send(message: readonly unknown[]): void {
    const clone = cloneOf(message);
    for (const tap of this.taps) tap.toChild(clone);
    this.#unreadSinceUs ??= this.#own.simulation.nowUs;
    this.#toChild.push(() => {
      this.#unreadSinceUs = null;
      for (const tap of this.taps) tap.read?.(clone);
      this.#listener(clone);
    });
  }

  /** Makes the work for the next message take this much longer. It counts toward the time limit. */
  spend(ms: number): void {
    this.#costMs += ms;
  }

  /** Stops the process, as SIGSTOP would, until the returned function is called. */
  hang(): () => void {
    const resume = this.#own.holdPaused();
    this.#hangs += 1;
    return () => {
      this.#hangs -= 1;
      resume();
    };
  }

  #work(ms: number, then: () => void): void {
    if (ms <= 0) {
      then();
      return;
    }
    this.#unreadSinceUs ??= this.#own.simulation.nowUs;
    this.#own.schedule(Math.ceil(1000 * Math.min(ms, BUSY_INTERVAL_MS)), 'child works', 'timer', () => {
      this.#unreadSinceUs = null;
      if (ms > BUSY_INTERVAL_MS) this.#toParent.push(() => this.#owner.onBusy?.());
      this.#work(ms - BUSY_INTERVAL_MS, then);
    });
  }

  /** Connects another thread of the parent, as `DialChild` does. */
  connect(thread: SimulatedThread, owner: Parameters<DialChild>[1]): DirectConnection {
    const own = this.#own;
    const name = `direct pipe ${++this.#connections}`;
    const [toChild, toThread] = [new Pipe(own, own, name), new Pipe(thread, own, name)];
    const close = (): void => toThread.push(owner.onClosed);
    const serve = (message: never, sentAtMs: number): void => {
      const reply = cloneOf(this.#replyDirectly(message));
      for (const tap of this.taps) tap.direct?.(message, reply, sentAtMs);
      this.#blockForCost(thread, () => own.alive && toThread.push(() => owner.onMessage(reply)));
    };
    if (own.alive) own.onKill(close);
    else close();
    return { send: (message) => toChild.push(serve.bind(null, cloneOf(message), thread.clock.now())), close };
  }

  /** The process reads nothing while it works on a direct request. */
  #blockForCost(thread: SimulatedThread, then: () => unknown): void {
    const [costMs, limitMs] = [this.#costMs, this.#limitMs];
    this.#costMs = 0;
    if (costMs === 0) return void then();
    const resume = this.#own.holdPaused();
    thread.schedule(Math.ceil(1000 * Math.min(costMs, limitMs)), 'child works', 'timer', () => {
      if (costMs > limitMs) return this.kill('timeMs');
      resume();
      then();
    });
  }

  kill(exceeded?: ChildExit['exceeded']): void {
    if (!this.#own.alive) return;
    this.#toParent.push(() => this.#owner.onExit({ cause: 'SIGKILL', exceeded }));
    this.hasExceeded = exceeded !== undefined;
    this.#own.kill();
  }
}

/** Delivers callbacks to a thread in order, after random delays. */
class Pipe {
  readonly #to: SimulatedThread;
  readonly #random: SimulatedThread['random'];
  readonly #queue: (() => void)[] = [];

  constructor(to: SimulatedThread, child: SimulatedThread, name = 'pipe') {
    this.#to = to;
    this.#random = child.random.stream(`${name} to ${to.name}`);
  }

  push(callback: () => void): void {
    this.#queue.push(callback);
    const delayUs = this.#random.integer(20, this.#random.chance(10) ? 50_000 : 300);
    this.#to.schedule(delayUs, 'child', 'input', () => this.#queue.shift()?.());
  }
}

function cloneOf(message: unknown): never {
  const clones: unknown[] = [];
  new MessageReader((clone) => clones.push(clone)).push(encodeMessage(message));
  return clones[0] as never;
}
