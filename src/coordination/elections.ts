import type { ReadOptions } from '../index.ts';
import { checkedText, checkOptions, READ_OPTIONS } from './arguments.ts';
import { abortingOnReturn, type Connection, isTransient, onAbort } from './connection.ts';
import { successor } from './key-order.ts';
import type { HoldOptions, Lock, LockRunner } from './lock-runner.ts';
import { electionTopic, type LeaderRow, LOCK_STREAM, type LockEvent } from './protocol.ts';
import type { Fence } from './transactions.ts';
import { decodeValue, encodeValue } from './values.ts';

/** The winner of an election. `value` is what it campaigned with, such as its address. */
export interface Leader<Value> {
  readonly value: Value;
  readonly token: number;
}

/** This process's tenure as the leader. Disposing of it resigns. */
export interface Leadership extends Fence, AsyncDisposable {
  /** Aborts when the lease is lost, and on resignation. */
  readonly signal: AbortSignal;
  /** Aborts `signal`, and lets the next candidate lead. Idempotent. */
  resign(): Promise<void>;
}

/** Leader elections. An election is an exclusive lock whose holder publishes a value, and shares the locks' names. */
export class Elections {
  readonly #connection: Connection;
  readonly #runner: LockRunner;

  constructor(connection: Connection, runner: LockRunner) {
    this.#connection = connection;
    this.#runner = runner;
  }

  /**
   * Resolves once this candidate is the leader. Candidates lead in the order of their campaigns. Aborting `signal`
   * withdraws the candidate, or resigns.
   *
   * @throws The same errors as `locks.request`.
   */
  campaign<Value>(name: string, value: Value, options: HoldOptions = {}): Promise<Leadership> {
    return new Promise((resolve, reject) => {
      checkOptions(options, ['signal', 'ttlMs', 'lease']);
      const request = {
        name: checkedText('name', name),
        isShared: false,
        ifAvailable: false,
        value: encodeValue(value),
      };
      const tenure: Promise<void> = this.#runner.run(request, options, (lock) => {
        const { token, signal } = lock as Lock;
        return new Promise<void>((end) => {
          const resign = (): Promise<void> => {
            end();
            return tenure;
          };
          onAbort(signal, end);
          resolve({ name, token, signal, resign, [Symbol.asyncDispose]: resign });
        });
      });
      tenure.catch(reject);
    });
  }

  /** Resolves with the current leader, or with null if there is none. */
  async leader<Value = unknown>(name: string, options: ReadOptions = {}): Promise<Leader<Value> | null> {
    checkOptions(options, READ_OPTIONS);
    this.#connection.refuseWhenClosed();
    return leaderOf((await this.#connection.read(['leader', checkedText('name', name)], options))[1]);
  }

  /**
   * Yields the current leader, and then each new one, with null while there is none. It waits through outages. An
   * observer that falls far behind skips to the current leader. Aborting `signal` throws its reason.
   */
  observe<Value = unknown>(
    name: string,
    options: { readonly signal?: AbortSignal | undefined } = {},
  ): AsyncGenerator<Leader<Value> | null, void> {
    const returned = new AbortController();
    return abortingOnReturn(returned, this.#observe<Value>(name, options, returned.signal));
  }

  async *#observe<Value>(
    name: string,
    options: Pick<HoldOptions, 'signal'>,
    returned: AbortSignal,
  ): AsyncGenerator<Leader<Value> | null, void> {
    checkOptions(options, ['signal']);
    const open = this.#connection.openWatcher(options.signal);
    onAbort(returned, () => open.abort());
    try {
      let lastToken: number | undefined;
      for await (const leader of this.#leaders(checkedText('name', name), open.signal)) {
        if (lastToken !== (leader?.[1] ?? 0)) yield leaderOf(leader);
        lastToken = leader?.[1] ?? 0;
      }
    } finally {
      open.abort();
    }
    options.signal?.throwIfAborted();
  }

  async *#leaders(name: string, signal: AbortSignal): AsyncGenerator<LeaderRow | null> {
    const keys = { from: electionTopic(name), to: successor(electionTopic(name)) };
    while (!signal.aborted) {
      try {
        const [after, leader] = await this.#connection.read(['leader', name], {
          signal,
          consistency: 'linearizable',
        });
        yield leader;
        const events = this.#connection.cluster.subscribe<LockEvent>(LOCK_STREAM, { after, keys, signal });
        for await (const { event } of events) yield event[1];
      } catch (error) {
        if (!signal.aborted && !isTransient(error)) throw error;
      }
      await this.#connection.pause(signal);
    }
  }
}

function leaderOf<Value>(row: LeaderRow | null): Leader<Value> | null {
  return row === null ? null : { value: decodeValue(row[0]), token: row[1] };
}
