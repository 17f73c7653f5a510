import { Timer } from '../../../platform/timer.ts';
import type { EachAnswer, WireStatement } from '../protocol/protocol.ts';
import type { DirectReply, DirectRequest } from '../queries/messages.ts';
import type { ClusterLink } from './cluster-link.ts';
import { type DirectAccess, DirectLine } from './direct-line.ts';

/** For how long after the replica has answered a read others may bypass it. */
const BYPASS_MS = 50;
/** A connection that has not replied for this long is closed, because its process is running something slow. */
const STALL_MS = 50;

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
  readonly #line: DirectLine;
  /** The callers that wait for a reply, in the order of their requests. */
  readonly #waiting: ((answer: EachAnswer | null) => void)[] = [];
  #bypassesUntil = Number.NEGATIVE_INFINITY;

  constructor(link: ClusterLink, access: DirectAccess) {
    this.#link = link;
    this.#access = access;
    this.#stallTimer = new Timer(link.clock);
    this.#line = new DirectLine(link.clock, access, {
      target: 'query-process',
      onMessage: (reply: DirectReply) => this.#onReply(reply),
      onClosed: () => this.#onClosed(),
    });
  }

  /** Called when the replica has answered a read that was sent at this time. */
  onServed(sentAt: number): void {
    this.#bypassesUntil = sentAt + BYPASS_MS;
  }

  /** Gives null if the statements must take the ordinary way. */
  read(statements: readonly WireStatement[]): Promise<EachAnswer | null> | null {
    const connection = this.#link.clock.now() < this.#bypassesUntil ? this.#line.use() : null;
    if (connection === null) return null;
    const reads = statements.map((statement) => [statement]);
    connection.send([reads, this.#access.progress.seenIndex] satisfies DirectRequest);
    return new Promise((resolve) => {
      this.#waiting.push(resolve);
      if (!this.#stallTimer.isRunning) this.#watchOldest();
    });
  }

  close(): void {
    this.#line.close();
  }

  #onClosed(): void {
    this.#stallTimer.stop();
    for (const resolve of this.#waiting.splice(0)) resolve(null);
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
