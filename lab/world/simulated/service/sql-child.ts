import { encodeMessage, MessageReader } from '../../../../src/platform/message-stream.ts';
import type {
  Child,
  ChildExit,
  ChildOwner,
  DialChild,
  DirectConnection,
  Parent,
} from '../../../../src/platform/processes.ts';
import type { SimulatedThread } from './thread.ts';

/** A simulated child process. It pauses and dies with its parent, and can also die alone. */
export class SimulatedChild implements Child {
  readonly parent: Parent;
  /** If set, the next limited work exceeds this limit. Real time cannot decide that, because a run must repeat. */
  exceedsNext: ChildExit['exceeded'];
  hasExceeded = false;
  readonly #own: SimulatedThread;
  readonly #owner: ChildOwner;
  readonly #toChild: Pipe;
  readonly #toParent: Pipe;
  #listener: (message: never) => void = () => {};
  #replyDirectly: (message: never) => readonly unknown[] = () => [];
  #connections = 0;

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
        this.#toParent.push(() => owner.onMessage(clone));
        return new Promise((resolve) => own.schedule(10, 'child', 'input', resolve));
      },
      listen: (listener) => {
        this.#listener = listener;
      },
      acceptDirect: async (reply) => {
        this.#replyDirectly = reply;
        return own.name;
      },
      limited: (limits, work) => {
        const result = work();
        // A migration has no limit on memory, and its limit on time is the operator's.
        if (this.exceedsNext !== undefined && Number.isFinite(limits.memoryBytes))
          this.kill(this.exceedsNext);
        return result;
      },
    };
  }

  get isAlive(): boolean {
    return this.#own.alive;
  }

  send(message: readonly unknown[]): void {
    const clone = cloneOf(message);
    this.#toChild.push(() => this.#listener(clone));
  }

  /** Connects another thread of the parent, as `DialChild` does. */
  connect(thread: SimulatedThread, owner: Parameters<DialChild>[1]): DirectConnection {
    const own = this.#own;
    const name = `direct pipe ${++this.#connections}`;
    const [toChild, toThread] = [new Pipe(own, own, name), new Pipe(thread, own, name)];
    const close = (): void => toThread.push(owner.onClosed);
    const serve = (message: never): void => {
      const reply = cloneOf(this.#replyDirectly(message));
      if (own.alive) toThread.push(() => owner.onMessage(reply));
    };
    if (own.alive) own.onKill(close);
    else close();
    return { send: (message) => toChild.push(serve.bind(null, cloneOf(message))), close };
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
