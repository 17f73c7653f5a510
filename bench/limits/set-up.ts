import { setTimeout as sleep, setImmediate as turn } from 'node:timers/promises';
import { hooks, RaftNode, type RaftNodeOptions, type StateMachineHooks } from '../../src/index.ts';
import { nodeClock } from '../../src/platform/system/node-clock.ts';
import { nodeRandom } from '../../src/platform/system/node-random.ts';
import { memoryStorage } from '../../src/storage/index.ts';
import { memoryNetwork } from '../../src/transport/index.ts';
import { phase } from './turns.ts';

export type LimitCases = Readonly<
  Record<string, { readonly description: string; run(directory: string): Promise<void> }>
>;

export const MEMBERS = [{ id: 'a', address: 'a' }];
export const TIMEOUT_MS = 600_000;
export const HOUR_MS = 3_600_000;

type Options<Command, Result, Query, Answer> = Partial<RaftNodeOptions<Command, Result, Query, Answer>> &
  Pick<RaftNodeOptions<Command, Result, Query, Answer>, 'stateMachine'>;

/**
 * A cluster of one replica. Its storage is in memory by default, which is the worst case: it never waits for I/O,
 * so the event loop runs only where the library yields.
 */
export class Solo<Command, Result, Query, Answer> {
  node!: RaftNode<Command, Result, Query, Answer>;
  readonly #options: () => Options<Command, Result, Query, Answer>;
  readonly #storage = memoryStorage();
  #skippedMs = 0;
  #hooks: StateMachineHooks | undefined;

  static async open<Command, Result, Query, Answer>(
    options: () => Options<Command, Result, Query, Answer>,
  ): Promise<Solo<Command, Result, Query, Answer>> {
    const solo = new Solo(options);
    await solo.#open();
    return solo;
  }

  private constructor(options: () => Options<Command, Result, Query, Answer>) {
    this.#options = options;
  }

  /** Moves the replica's clock forward. The replica notices at its next command. */
  skip(ms: number): void {
    this.#skippedMs += ms;
  }

  async restart(label: string): Promise<void> {
    await phase(label, async () => {
      await this.node.close();
      await this.#open();
    });
  }

  /** Measures a snapshot, the digest, the status and metrics, and a restart from that snapshot. */
  async measureState(): Promise<void> {
    await phase('snapshot', () => this.node.snapshot());
    if (this.#hooks?.digest !== undefined) await phase('digest', async () => this.#hooks?.digest?.());
    await phase('status and metrics', async () => [this.node.status(), this.node.metrics()]);
    await this.restart('restore');
  }

  async #open(): Promise<void> {
    const clock = {
      ...nodeClock(),
      now: () => performance.now() + this.#skippedMs,
      wall: () => Date.now() + this.#skippedMs,
    };
    const options = this.#options();
    this.#hooks = options.stateMachine[hooks];
    this.node = await RaftNode.open({
      id: 'a',
      bootstrap: { members: MEMBERS },
      storage: this.#storage,
      transport: memoryNetwork().transport('a'),
      platform: { clock, random: nodeRandom() },
      requestTimeoutMs: TIMEOUT_MS,
      ...options,
      snapshots: { due: () => false, keepEntries: 1 },
    });
    await this.node.ready({ timeoutMs: TIMEOUT_MS });
  }
}

/** Makes `count` calls, `callers` at a time. */
export async function repeat(count: number, callers: number, call: (n: number) => unknown): Promise<void> {
  let next = 0;
  const caller = async (): Promise<void> => {
    while (next < count) await call(next++);
  };
  await Promise.all(Array.from({ length: callers }, caller));
}

/** Starts `count` calls without waiting for them, a hundred per turn, so that this loop is not the longest turn. */
export async function startAll<Result>(count: number, start: (n: number) => Result): Promise<Result[]> {
  const started: Result[] = [];
  for (let n = 0; n < count; n += 1) {
    started.push(start(n));
    if (n % 100 === 99) await turn();
  }
  return started;
}

/** Waits until `isDone` holds. Rejects if that takes so long that the case cannot be working. */
export async function until(isDone: () => boolean | Promise<boolean>): Promise<void> {
  const deadline = performance.now() + TIMEOUT_MS;
  while (!(await isDone())) {
    if (performance.now() > deadline) throw new Error(`timed out waiting for ${isDone}`);
    await sleep(10);
  }
}

/** Stands for user code that takes this long. */
export function spin(ms: number): void {
  for (const end = performance.now() + ms; performance.now() < end;);
}
