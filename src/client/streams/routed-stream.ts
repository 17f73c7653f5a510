import { errorOf, type Failure } from '../../common/client-protocol/client-failure.ts';
import type { StreamRequest } from '../../common/client-protocol/client-request.ts';
import { Closed, NotLeader, ReadFailed } from '../../common/errors.ts';
import { describeStarting, describeStuck } from '../../common/subscriptions/describe-unserved.ts';
import type { ReaderTurns } from '../../common/subscriptions/reader-turns.ts';
import type { ClusterId } from '../../raft/identity.ts';
import type { Dispatcher } from '../dispatcher.ts';
import type { Outcome, ReplicaLink, ResponseHandler } from '../replica-link.ts';

/** The parts of a client that all its subscriptions and watches share. */
export interface StreamParts {
  readonly dispatcher: Dispatcher;
  /** Paces the moves to another replica, which a leader change causes for all streams at once. */
  readonly moves: ReaderTurns;
  onReleased(stream: RoutedStream): void;
}

/** The reader's end of a stream. */
interface StreamReader {
  setServed(isServed: boolean): void;
  fail(error: unknown): void;
}

/** Keeps one subscription or watch attached to a replica. */
export abstract class RoutedStream implements ResponseHandler {
  protected readonly dispatcher: Dispatcher;
  /** Names the stream in errors. */
  protected abstract readonly noun: string;
  readonly #parts: StreamParts;
  readonly #reader: StreamReader;
  #attempt: { readonly link: ReplicaLink; readonly id: number } | null = null;
  /** The time since which no replica has served the stream. */
  #unservedSince: number | null;
  #failures = 0;
  /** The replicas that have refused the stream for lack of space since it was last served. */
  #refusedBy: Set<ReplicaLink> | null = null;
  /** Set during a backoff, and while the stream waits for its turn to move. */
  #isRouteDue = false;
  #isReleased = false;
  /** The value that the reader was last given with `setServed`. */
  #isReportedServed = false;
  /** Set from leaving a stuck replica until another serves the stream. It could have waited there, so a lack of space must not end it. */
  #hasLeftStuckReplica = false;

  constructor(parts: StreamParts, reader: StreamReader) {
    this.dispatcher = parts.dispatcher;
    this.#parts = parts;
    this.#reader = reader;
    this.#unservedSince = parts.dispatcher.clock.now();
  }

  /** Ends the stream at once, because the client is closing. */
  abstract interrupt(error: Closed): void;

  /** Moves the stream to the client's current replica, unless it is there already. */
  route(): void {
    this.#reportServed();
    if (!this.#mustMove) return;
    this.#hasLeftStuckReplica ||= this.#unservedSince === null && !this.#isServed;
    const link = this.dispatcher.cluster.routeToLeader;
    const unservedSince = this.#detach();
    if (link !== null) {
      this.#attach(link);
      return;
    }
    const failure = this.dispatcher.failureSince(unservedSince);
    if (failure !== null) this.fail(failure.why, failure.reason);
  }

  /** Calls `route` now or, if other streams have used up this turn's slice, in a later one. */
  routeSoon(): void {
    if (this.#isRouteDue || (!this.#mustMove && this.#isServed === this.#isReportedServed)) return;
    if (this.#parts.moves.admit()) {
      this.route();
      return;
    }
    this.#isRouteDue = true;
    this.#parts.moves.wait(() => {
      this.#isRouteDue = false;
      this.route();
    });
  }

  onSent(link: ReplicaLink, id: number): void {
    this.#attempt = { link, id };
  }

  onOutcome(outcome: Outcome): void {
    if (this.dispatcher.isClosing) return;
    const link = this.#attempt?.link;
    this.#detach();
    if (outcome.kind === 'lost') this.retry();
    else if (outcome.kind !== 'failed') this.#reader.fail(this.errorOf(outcome));
    else if (mayOtherReplicaServe(outcome.failure)) this.retry();
    else if (outcome.failure.reason === 'disk-nearly-full' && this.#passOver(link)) this.routeSoon();
    else if (outcome.failure.reason === 'disk-nearly-full' && this.#hasLeftStuckReplica) this.retry();
    else this.#reader.fail(errorOf(outcome.failure));
  }

  grant(credit = 1): void {
    this.#attempt?.link.grant(this.#attempt.id, credit);
  }

  release(): void {
    this.#isReleased = true;
    this.#detach();
    this.#parts.onReleased(this);
  }

  whyUnserved(): string {
    const { routeToLeader: link, whyNoLeader } = this.dispatcher.cluster;
    if (link?.notice.isStuck === true) return describeStuck(link.id);
    const isStarting = link !== null && link === this.link && !link.isSilent;
    return isStarting ? `${describeStarting(link.id)}; ${whyNoLeader}` : whyNoLeader;
  }

  /** Returns the request that attaches the stream to a replica of this cluster, or null if the stream has failed instead. */
  protected abstract requestFor(clusterId: ClusterId): StreamRequest | null;

  /** Returns the error for an outcome that is no failure, but ends the stream. */
  protected errorOf({ kind }: Outcome): Error {
    return new Error(`unexpected answer to a ${this.noun}: ${kind}`);
  }

  /** Called for each message that shows that the replica serves the stream. */
  protected onServed(): void {
    if (this.#unservedSince === null) return;
    this.#unservedSince = null;
    this.#failures = 0;
    this.#refusedBy = null;
    this.#hasLeftStuckReplica = false;
    this.#reportServed();
  }

  /** Sends a new request in the place of the current one. Unless it must move, the stream counts as served meanwhile. */
  protected attachAgain(): void {
    const attempt = this.#attempt;
    if (attempt === null || this.#mustMove) {
      // If the route led back before the stream's turn to move, a stream that is still attached would send nothing.
      this.#detach();
      this.routeSoon();
      return;
    }
    this.#attempt = null;
    attempt.link.cancel(attempt.id);
    this.#attach(attempt.link);
  }

  protected fail(why: string, reason: ReadFailed['reason']): void {
    this.#reader.fail(new ReadFailed(`the ${this.noun} cannot be served: ${why}`, { reason }));
  }

  /** The connection to the replica that the stream is attached to. */
  protected get link(): ReplicaLink | null {
    return this.#attempt?.link ?? null;
  }

  get #isServed(): boolean {
    return this.#unservedSince === null && this.#attempt?.link.notice.isStuck !== true;
  }

  #reportServed(): void {
    this.#isReportedServed = this.#isServed;
    this.#reader.setServed(this.#isReportedServed);
  }

  get #mustMove(): boolean {
    const { cluster, isClosing } = this.dispatcher;
    const link = cluster.routeToLeader;
    return !this.#isReleased && !isClosing && (link === null || link !== this.#attempt?.link);
  }

  #attach(link: ReplicaLink): void {
    // A link that has just been closed remains the route until the view has handled that.
    const clusterId = link.topology?.clusterId ?? null;
    if (clusterId === null) return;
    const request = this.requestFor(clusterId);
    if (request === null) return;
    this.dispatcher.cluster.isUsed = true;
    const tooLarge = link.send(request, 1, this);
    if (tooLarge !== null) this.fail(`the request was not sent: ${tooLarge}`, 'too-large');
  }

  /** Routes around a follower without space, as a call does. Returns false if only replicas that have refused remain. */
  #passOver(link: ReplicaLink | undefined): boolean {
    const { cluster } = this.dispatcher;
    this.#refusedBy ??= new Set();
    if (link === undefined || this.#refusedBy.has(link)) return false;
    this.#refusedBy.add(link);
    cluster.passOverFollower(link);
    return cluster.routeToLeader === null || !this.#refusedBy.has(cluster.routeToLeader);
  }

  /** Leaves the current replica, and returns the time since which the stream has been without one. */
  #detach(): number {
    this.#attempt?.link.cancel(this.#attempt.id);
    this.#attempt = null;
    this.#unservedSince ??= this.dispatcher.clock.now();
    this.#reportServed();
    return this.#unservedSince;
  }

  /** Leaves the current replica, and routes the stream again after a backoff for this many failures. */
  protected retry(failures = this.#failures + 1): void {
    this.#detach();
    this.#failures = failures;
    if (this.#isRouteDue) return;
    this.#isRouteDue = true;
    const backOff = (): void =>
      this.dispatcher.afterBackoff(this.#failures, () => {
        this.#isRouteDue = false;
        this.routeSoon();
      });
    // A lost connection ends all streams in one turn, and their timers would be most of its work.
    if (this.#parts.moves.admit()) backOff();
    else this.#parts.moves.wait(backOff);
  }
}

const [NOT_LEADER, CLOSED, READ_FAILED] = [new NotLeader(null), new Closed(), new ReadFailed('')].map(
  ({ code }) => code,
);

/** Creates no error, because an election can end thousands of subscriptions in one turn. */
function mayOtherReplicaServe({ code, reason }: Failure): boolean {
  return code === NOT_LEADER || code === CLOSED || (code === READ_FAILED && reason === 'isolated');
}
