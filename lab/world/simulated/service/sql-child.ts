import { deserialize, serialize } from 'node:v8';
import type { Child, ChildExit, ChildOwner, Parent } from '../../../../src/platform/processes.ts';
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

  constructor(to: SimulatedThread, child: SimulatedThread) {
    this.#to = to;
    this.#random = child.random.stream(`pipe to ${to.name}`);
  }

  push(callback: () => void): void {
    this.#queue.push(callback);
    const delayUs = this.#random.integer(20, this.#random.chance(10) ? 50_000 : 300);
    this.#to.schedule(delayUs, 'child', 'input', () => this.#queue.shift()?.());
  }
}

const cloneOf = (message: unknown): never => deserialize(serialize(message)) as never;
