import { Buffer } from 'node:buffer';
import { type Pin, unpinned } from '../common/requests/pin.ts';
import type { ReadOptions, RequestOptions } from '../index.ts';
import { onAbort } from '../platform/on-abort.ts';
import { checkedText, checkOptions, READ_OPTIONS, REQUEST_OPTIONS } from './arguments.ts';
import { abortingOnReturn, type Connection, cursorOf, isTransient, wasForeign } from './connection.ts';
import { CoordinationRefused } from './errors.ts';
import { successor } from './key-order.ts';
import type { HoldOptions, Lock, LockRunner } from './lock-runner.ts';
import { identifiers } from './origins.ts';
import { electionTopic, type LeaderRow, LOCK_STREAM, type LockEvent, type Stored } from './protocol.ts';
import type { Fence } from './transactions.ts';
import { decodeValue, encodeValue } from './values.ts';

/** The winner of an election. `value` is what it campaigned with or last proclaimed, such as its address. */
export interface Leader<Value> {
  readonly value: Value;
  readonly token: number;
}

/** This process's tenure as the leader. Disposing of it resigns. */
export interface Leadership extends Fence, AsyncDisposable {
  /** The cluster that elected this process. Kontiki always sets it. */
  readonly clusterId?: string | null | undefined;
  /** Aborts when the lease is lost, and on resignation. */
  readonly signal: AbortSignal;
  /**
   * Replaces the value that `leader` and `observe` show, and keeps the token. It needs version 2 of the state machine.
   *
   * @throws CoordinationRefused with the reason `condition-failed` if this tenure has ended.
   */
  proclaim(value: unknown, options?: RequestOptions): Promise<void>;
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
      checkOptions(options, ['signal', 'timeoutMs', 'ttlMs', 'lease']);
      const request = {
        name: checkedText('name', name),
        isShared: false,
        ifAvailable: false,
        value: encodeValue(value),
      };
      const tenure: Promise<void> = this.#runner.run(request, options, (lock) => {
        const { token, clusterId, signal } = lock as Lock;
        return new Promise<void>((end) => {
          const resign = (): Promise<void> => {
            end();
            return tenure;
          };
          onAbort(signal, () => end());
          const proclaim: Leadership['proclaim'] = (next, limits = {}) =>
            this.#proclaim(lock as Lock, next, limits);
          resolve({ name, token, clusterId, signal, proclaim, resign, [Symbol.asyncDispose]: resign });
        });
      });
      tenure.catch(reject);
    });
  }

  /** Resolves with the current leader, or with null if there is none. */
  async leader<Value = unknown>(name: string, options: ReadOptions = {}): Promise<Leader<Value> | null> {
    checkOptions(options, READ_OPTIONS);
    this.#connection.refuseWhenClosed();
    const [holds, pin] = [this.#runner.holds.of(name), unpinned()];
    const [, leader] = await this.#connection.read(['leader', checkedText('name', name)], options, pin);
    this.#runner.holds.lose(
      holds.filter((hold) => (leader === null ? hold.isCandidacy : leader[1] !== hold.token)),
    );
    return this.#leaderOf(name, leader, pin);
  }

  /**
   * Yields the current leader, and then each new leader or value, with null while there is none. It waits through outages. An
   * observer that falls far behind skips to the current leader. Aborting `signal` throws its reason.
   */
  observe<Value = unknown>(
    name: string,
    options: { readonly signal?: AbortSignal | undefined } = {},
  ): AsyncGenerator<Leader<Value> | null, void> {
    const returned = new AbortController();
    return abortingOnReturn(returned, this.#observe<Value>(name, options, returned.signal));
  }

  async #proclaim(
    { name, token, clusterId = null, signal }: Lock,
    value: unknown,
    options: RequestOptions,
  ): Promise<void> {
    checkOptions(options, REQUEST_OPTIONS);
    const connection = this.#connection;
    connection.refuseWhenClosed();
    const command = ['proclaim', name, token, encodeValue(value)] as const;
    const send = async (remaining: RequestOptions): Promise<boolean> => {
      await connection.requireVersion2('proclaim', remaining);
      return connection.propose(command, remaining, { clusterId });
    };
    if (!signal.aborted) {
      // A client retries its commands in any order, so each value waits for the earlier ones, and a resignation for all.
      const answer = connection.writes.after(options, send);
      connection.writes.add(answer);
      if (await answer.catch((error: unknown) => (wasForeign(error) ? false : Promise.reject(error)))) return;
      this.#runner.holds.lose(
        this.#runner.holds
          .of(name)
          .filter((hold) => hold.token === token && hold.lease.clusterId === clusterId),
      );
    }
    const why = `the leadership of ${JSON.stringify(name)} with token ${token} has ended`;
    throw new CoordinationRefused('condition-failed', why);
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
      let last:
        | { readonly token: number; readonly clusterId: string | null; readonly value?: Stored | undefined }
        | undefined;
      for await (const [leader, pin] of this.#leaders(checkedText('name', name), open.signal)) {
        if (this.#connection.isClosed) break;
        const [token, { clusterId }] = [leader?.[1] ?? 0, pin];
        const before = token === 0 || last?.clusterId === clusterId ? last?.token : undefined;
        const isRepeated = token === before && isSameValue(last?.value, leader?.[0]);
        last = { token, clusterId, value: leader?.[0] };
        if (isRepeated) continue;
        // An observer can lag, so only the end of a tenure that it has seen, or a later token, shows a loss.
        const holds = this.#runner.holds.of(name).filter(({ lease }) => lease.clusterId === clusterId);
        this.#runner.holds.lose(
          holds.filter((hold) => (hold.token === before && token !== before) || hold.token < token),
        );
        yield this.#leaderOf(name, leader, pin);
      }
    } finally {
      open.abort();
    }
    options.signal?.throwIfAborted();
  }

  async *#leaders(name: string, signal: AbortSignal): AsyncGenerator<readonly [LeaderRow | null, Pin]> {
    const keys = { from: electionTopic(name), to: successor(electionTopic(name)) };
    while (!signal.aborted) {
      try {
        const pin = unpinned();
        const options = { signal, consistency: 'linearizable' } as const;
        const [sequence, leader] = await this.#connection.read(['leader', name], options, pin);
        yield [leader, pin];
        const after = cursorOf(pin, sequence);
        const events = this.#connection.cluster.subscribe<LockEvent>(LOCK_STREAM, { after, keys, signal });
        for await (const { event } of events) yield [event[1], pin];
      } catch (error) {
        if (this.#connection.isClosed) return;
        if (!signal.aborted && !isTransient(error)) throw error;
      }
      await this.#connection.pause(signal);
    }
  }

  #leaderOf<Value>(name: string, row: LeaderRow | null, { clusterId }: Pin): Leader<Value> | null {
    if (row === null) return null;
    this.#connection.origins.note(identifiers.token(name, row[1]), clusterId);
    return { value: decodeValue(row[0]), token: row[1] };
  }
}

function isSameValue(one: Stored | undefined, other: Stored | undefined): boolean {
  return typeof one === 'object' && typeof other === 'object'
    ? Buffer.compare(one, other) === 0
    : one === other;
}
