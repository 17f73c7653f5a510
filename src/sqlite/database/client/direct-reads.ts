import type { DialChild, DirectConnection } from '../../../platform/processes.ts';
import { Timer } from '../../../platform/timer.ts';
import type { Index } from '../../../raft/log/entry.ts';
import type { EachAnswer, WireStatement } from '../protocol/protocol.ts';
import type { DirectReply, DirectRequest } from '../queries/messages.ts';
import type { ClusterLink } from './cluster-link.ts';

/** The means by which the client of a replica in the same process reaches its query processes. */
export interface DirectAccess {
  readonly dial: DialChild;
  /** The client's record of the highest index that its calls have seen. */
  readonly progress: { seenIndex: Index };
}

/** For how long after the replica has answered a read others may bypass it. */
const BYPASS_MS = 50;
/** A connection that has not replied for this long is closed, because its process is running something slow. */
const STALL_MS = 50;
const REDIAL_MS = 1000;

/**
 * Sends quick `local` queries from the application's thread straight to a query process, which takes a third of the time
 * that the way through the replica's thread does. The replica still owns the process, and kills it before it replaces
 * or closes the database. A query that gets no answer here takes the ordinary way, so nothing fails here.
 *
 * **Why a direct read keeps the guarantees of a local one.** The process sees only what the writer has committed, which is
 * the state after an applied entry, and it reads that entry's index in the same transaction. It answers only if the index is
 * at least the highest that the client has seen, and the client then counts it as seen. So a client reads its own writes, and
 * never goes back in time, on either way (dissertation 6.4.1). If the replica refuses reads or holds them back, for example
 * because it has diverged, direct reads stop within `BYPASS_MS`.
 */
export class DirectReads {
  readonly #link: ClusterLink;
  readonly #access: DirectAccess;
  readonly #stallTimer: Timer;
  #connection: DirectConnection | null = null;
  /** The callers that wait for a reply, in the order of their requests. */
  readonly #waiting: ((answer: EachAnswer | null) => void)[] = [];
  #bypassesUntil = Number.NEGATIVE_INFINITY;
  #dialsFrom = Number.NEGATIVE_INFINITY;
  /** Counts the calls of `close`, so that the callbacks of an earlier connection do nothing. */
  #generation = 0;

  constructor(link: ClusterLink, access: DirectAccess) {
    this.#link = link;
    this.#access = access;
    this.#stallTimer = new Timer(link.clock);
  }

  /** Called when the replica has answered a read that was sent at this time. */
  onServed(sentAt: number): void {
    this.#bypassesUntil = sentAt + BYPASS_MS;
  }

  /** Gives null if the statements must take the ordinary way. */
  read(statements: readonly WireStatement[]): Promise<EachAnswer | null> | null {
    const now = this.#link.clock.now();
    const connection = this.#connection;
    if (now >= this.#bypassesUntil) return null;
    if (connection === null) {
      if (now >= this.#dialsFrom) void this.#dial();
      return null;
    }
    const reads = statements.map((statement) => [statement]);
    connection.send([reads, this.#access.progress.seenIndex] satisfies DirectRequest);
    return new Promise((resolve) => {
      this.#waiting.push(resolve);
      if (!this.#stallTimer.isRunning) this.#watchOldest();
    });
  }

  close(): void {
    this.#generation += 1;
    this.#dialsFrom = this.#link.clock.now() + REDIAL_MS;
    this.#stallTimer.stop();
    this.#connection?.close();
    this.#connection = null;
    for (const resolve of this.#waiting.splice(0)) resolve(null);
  }

  async #dial(): Promise<void> {
    const generation = this.#generation;
    const isCurrent = (): boolean => generation === this.#generation;
    this.#dialsFrom = Number.POSITIVE_INFINITY;
    // The read that caused this call meets the same error, and reports it.
    const address = await this.#link
      .read<string | null>(['direct'], { consistency: 'local' })
      .catch(() => null);
    if (!isCurrent()) return;
    if (address === null) return this.close();
    this.#connection = this.#access.dial(address, {
      onMessage: (reply: DirectReply) => isCurrent() && this.#onReply(reply),
      onClosed: () => isCurrent() && this.close(),
    });
  }

  #onReply([answers, slow, index]: DirectReply): void {
    const { progress } = this.#access;
    progress.seenIndex = Math.max(progress.seenIndex, index);
    this.#waiting.shift()?.(answers.length === 0 ? null : { answers, slow });
  }

  #watchOldest(): void {
    const [oldest] = this.#waiting;
    if (oldest === undefined) return;
    const check = (): void => (this.#waiting[0] === oldest ? this.close() : this.#watchOldest());
    // If this thread was the one that stalled, the reply is waiting behind the timer.
    this.#stallTimer.start(STALL_MS, () => this.#link.clock.endOfTurn(check));
  }
}
