import { isDeepStrictEqual } from 'node:util';
import type { Leadership, Lease, Lock } from '../../../../../src/coordination/index.ts';
import { onAbort } from '../../../../../src/platform/on-abort.ts';
import { WITHDRAWN } from '../participant.ts';
import { type Episode, LINEARIZABLE } from './episode.ts';

interface Request {
  readonly lease: Lease;
  readonly mode: Lock['mode'];
  readonly withdrawal: AbortController;
  /** The candidate's value, or undefined if the request is not a candidacy. */
  value: unknown;
  grant?: Lock | Leadership;
  error?: unknown;
}

/** Together, the reads outlast the faults of a generated scenario, which may hold up writes and events but not reads. */
const READS_MAX = 24;
/** No run lasts this long, so the limit must not withdraw a request. */
const WAIT_MS_MAX = 3_600_000;

/** The model of an episode's lock, which is also an election: a queue that is served in order. */
export class LockQueue {
  readonly #episode: Episode;
  #queue: Request[] = [];

  constructor(episode: Episode) {
    this.#episode = episode;
  }

  async request(lease: Lease): Promise<void> {
    const { participant } = this.#episode;
    const mode = participant.pick(['shared', 'exclusive'] as const);
    const value = mode === 'exclusive' && participant.chance(600) ? this.#episode.anyValue() : undefined;
    const request: Request = { lease, mode, value, withdrawal: new AbortController() };
    this.#queue.push(request);
    this.#hold(request).catch((error: unknown) => {
      request.error = error;
    });
    await this.#settle();
  }

  async requestIfAvailable(lease: Lease): Promise<void> {
    const { participant, coordinator, name } = this.#episode;
    const mode = participant.pick(['shared', 'exclusive'] as const);
    const isGranted = await coordinator.locks.request(
      name,
      {
        ...(participant.chance(300) ? { ttlMs: participant.spec.ttlMs } : { lease }),
        mode,
        ifAvailable: true,
      },
      (lock) => lock !== null,
    );
    const isAvailable = this.#queue.every((other) => other.mode === 'shared' && mode === 'shared');
    this.#episode.expect(['request with ifAvailable', mode], isGranted, isAvailable);
    await this.#settle();
  }

  /** Releases or withdraws any request. */
  async endOne(): Promise<void> {
    if (this.#queue.length === 0) return;
    const request = this.#episode.participant.pick(this.#queue);
    this.#end((one) => one === request);
    await this.#settle();
  }

  async proclaim(): Promise<void> {
    const { coordinator, name } = this.#episode;
    const [first] = this.#queue;
    let expected: object | null = null;
    if (first?.grant !== undefined && 'proclaim' in first.grant) {
      if (this.#episode.participant.chance(500)) {
        first.value = this.#episode.anyValue();
        await first.grant.proclaim(first.value);
      }
      expected = { value: first.value, token: first.grant.token };
    }
    this.#episode.expect(['leader'], await coordinator.elections.leader(name, LINEARIZABLE), expected);
  }

  async onRevoked(id: number): Promise<void> {
    this.#end(({ lease }) => lease.id === id);
    await this.#settle();
  }

  close(): void {
    this.#end(() => true);
  }

  #end(isMeant: (request: Request) => boolean): void {
    for (const { withdrawal } of this.#queue.filter(isMeant)) withdrawal.abort(WITHDRAWN);
    this.#queue = this.#queue.filter((one) => !isMeant(one));
  }

  async #hold(request: Request): Promise<void> {
    const { coordinator, name } = this.#episode;
    const {
      lease,
      mode,
      value,
      withdrawal: { signal },
    } = request;
    if (value !== undefined)
      request.grant = await coordinator.elections.campaign(name, value, { lease, signal });
    else
      await coordinator.locks.request(name, { lease, mode, signal, timeoutMs: WAIT_MS_MAX }, (lock) => {
        request.grant = lock;
        return signal.aborted || new Promise((resolve) => onAbort(signal, () => resolve(true)));
      });
  }

  /** Waits until the cluster has the model's queue, and exactly its holders have been given their tokens. */
  async #settle(): Promise<void> {
    const episode = this.#episode;
    const queue = this.#queue;
    const holders = queue.filter(
      (_, at) => at === 0 || queue.slice(0, at + 1).every(({ mode }) => mode === 'shared'),
    );
    for (let reads = 1; ; reads += 1) {
      const actual = await this.#read();
      const expected = queue.map((one) => [one.lease.id, one.mode, holders.includes(one), one.grant?.token]);
      for (const { lease, error } of queue) {
        lease.signal.throwIfAborted();
        if (error !== undefined) throw error;
      }
      if (reads === READS_MAX || isDeepStrictEqual(actual, expected)) {
        episode.expect(['the queue of the lock'], actual, expected);
        break;
      }
      await episode.participant.thread.sleep(3 * reads ** 2);
    }
    episode.heldTokens = holders.flatMap(({ grant }) => grant?.token ?? []);
    episode.allTokens.push(...episode.heldTokens);
  }

  async #read(): Promise<unknown[]> {
    const {
      participant,
      coordinator: { locks },
      name,
    } = this.#episode;
    const queues = participant.chance(500)
      ? [await locks.query(name, LINEARIZABLE)]
      : await locks.list({ prefix: name, ...LINEARIZABLE });
    return queues.flatMap(({ held, pending }) => [
      ...held.map(({ lease, mode, token }) => [lease, mode, true, token]),
      ...pending.map(({ lease, mode }) => [lease, mode, false, undefined]),
    ]);
  }
}
