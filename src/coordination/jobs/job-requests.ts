import { RETRY_MS } from '../../common/leases/limits.ts';
import { type Pin, unpinned } from '../../common/requests/pin.ts';
import type { RequestOptions } from '../../index.ts';
import { backoffMs } from '../../platform/backoff.ts';
import { onAbort } from '../../platform/on-abort.ts';
import { sleep, Timer } from '../../platform/timer.ts';
import { boundsOf } from '../arguments.ts';
import { type Connection, isTransient } from '../connection.ts';
import { CoordinationRefused } from '../errors.ts';
import { successor } from '../key-order.ts';
import type { Locks } from '../locks.ts';
import { JOB_KEY_PREFIX, JOB_REQUEST_PREFIX, KEY_STREAM, type KeyEvent } from '../protocol.ts';
import { changesIn } from '../watches/key-events.ts';
import { JobProblem } from './job-problem.ts';
import { readingPrefixOf, readingsIn } from './job-readings.ts';
import { parseRecord } from './job-record.ts';
import { type JobOutcome, outcomeOf } from './job-status.ts';

const POLL = { fromMs: RETRY_MS, toMs: 1000 };

/**
 * The requests for manual runs. A request is a key of its own, because a write to the job's record would make the run
 * that is in progress count as interrupted. One subscription wakes all the jobs of a coordinator.
 */
export class JobRequests {
  readonly #connection: Connection;
  readonly #listeners = new Map<string, () => void>();
  #following: AbortController | null = null;

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /** Calls `wake` whenever a run of the job may have been requested, until the signal aborts. */
  listen(name: string, wake: () => void, signal: AbortSignal): void {
    this.#listeners.set(name, wake);
    if (this.#following === null) {
      this.#following = new AbortController();
      void this.#follow(this.#following.signal);
    }
    onAbort(signal, () => {
      this.#listeners.delete(name);
      if (this.#listeners.size > 0) return;
      this.#following?.abort();
      this.#following = null;
    });
  }

  /**
   * Requests a run, and resolves with its outcome.
   *
   * @param locks - Is used to check that some instance would serve the request.
   */
  async run(name: string, locks: Locks, { timeoutMs, signal: given }: RequestOptions): Promise<JobOutcome> {
    const connection = this.#connection;
    const [ended, timer, pin] = [new AbortController(), new Timer(connection.clock), unpinned()];
    const { signal } = ended;
    const listeners = [given, connection.closed].map((cause) =>
      onAbort(cause, (reason) => ended.abort(reason)),
    );
    if (timeoutMs !== undefined)
      timer.start(timeoutMs, () => {
        const why = `the run of job ${JSON.stringify(name)} has not ended within ${timeoutMs} ms, and is not canceled`;
        ended.abort(new DOMException(why, 'TimeoutError'));
      });
    try {
      if (!this.#listeners.has(name)) await requireInstance(name, locks, signal);
      const request = await this.#request(JOB_REQUEST_PREFIX + name, pin, signal);
      for (let polls = 0; ; polls += 1) {
        await sleep(connection.clock, backoffMs(POLL, polls), signal);
        signal.throwIfAborted();
        const outcome = await this.#outcomeOf(name, request, pin, signal);
        if (outcome !== null) return outcome;
      }
    } catch (error) {
      connection.refuseWhenClosed();
      signal.throwIfAborted();
      throw error;
    } finally {
      timer.stop();
      for (const stopListening of listeners) stopListening();
    }
  }

  /** Resolves with the request's revision. One that is waiting is joined, because a write would make its claim fail. */
  async #request(key: string, pin: Pin, signal: AbortSignal): Promise<number> {
    const put = ['put', key, this.#connection.owner, 0, false] as const;
    const command = [
      'transaction',
      [['modRevision', key, '=', 0]],
      [put],
      [['get', key, successor(key), 1]],
    ] as const;
    const [revision, , [waiting]] = await this.#connection.propose(command, { signal }, pin);
    return waiting?.[1][0]?.[3] ?? revision;
  }

  /** Returns null if the run is not done, or during an outage. The run of a later request serves this one too. */
  async #outcomeOf(name: string, request: number, pin: Pin, signal: AbortSignal): Promise<JobOutcome | null> {
    const options = { signal, consistency: 'linearizable' } as const;
    try {
      // A claim moves the request from its key into the record, so reading them in this order cannot miss it.
      const waiting = await this.#connection.read(['get', JOB_REQUEST_PREFIX + name], options, pin);
      const row = await this.#connection.read(['get', JOB_KEY_PREFIX + name], options, pin);
      const { manual, lastManual } = parseRecord(row?.[1]) ?? {};
      if (lastManual !== undefined && (lastManual.request ?? 0) >= request) return outcomeOf(lastManual);
      if (waiting !== null || manual !== undefined) return null;
    } catch (error) {
      if (isTransient(error)) return null;
      throw error;
    }
    throw new JobProblem(
      name,
      'record-lost',
      'has no outcome of the manual run: its keys were deleted or overwritten, or the store was full',
    );
  }

  async #follow(signal: AbortSignal): Promise<void> {
    for (let failures = 0; !signal.aborted; failures += 1) {
      // The jobs also read their requests whenever they wake by themselves, and report a lasting refusal then.
      await this.#subscribe(signal).catch(() => {});
      await sleep(this.#connection.clock, backoffMs(POLL, failures), signal);
    }
  }

  async #subscribe(signal: AbortSignal): Promise<void> {
    const bounds = boundsOf({ prefix: JOB_REQUEST_PREFIX });
    const keys = { from: bounds[0], ...(bounds[1] !== null && { to: bounds[1] }) };
    const events = this.#connection.cluster.subscribe<KeyEvent>(KEY_STREAM, { keys, signal });
    await events.ready();
    for (const wake of this.#listeners.values()) wake();
    for await (const { event, cursor } of events)
      for (const { key } of changesIn(event, bounds, cursor.sequence))
        this.#listeners.get(key.slice(JOB_REQUEST_PREFIX.length))?.();
  }
}

async function requireInstance(name: string, locks: Locks, signal: AbortSignal): Promise<void> {
  const prefix = readingPrefixOf(name);
  const readings = readingsIn(prefix, await locks.list({ prefix, signal, consistency: 'linearizable' }));
  if (readings.length > 0) return;
  const why = 'no running instance has scheduled a job of that name';
  throw new CoordinationRefused('invalid', `job ${JSON.stringify(name)} cannot be run: ${why}`);
}
