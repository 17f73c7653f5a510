import { Closed, InvalidOptions, Overloaded, ProposalDropped, ReadFailed } from '../node/errors.ts';
import {
  type Anything,
  consistencyMistakes,
  type ReadOptions,
  stalenessMistake,
} from '../node/requests/read-options.ts';
import { type GiveUp, type RequestLimits, type RequestOptions, refusalOf } from '../node/requests/request.ts';
import type { NodeId } from '../raft/identity.ts';
import { Courier } from './courier.ts';
import { type ClientOptions, type ClientSettings, clientSettings } from './options.ts';
import { OwnSession } from './own-session.ts';
import { type Asking, Question } from './question.ts';

/**
 * Uses a cluster from a process that is no member of it. It returns at once, connects by itself, and goes on doing so until it is
 * closed.
 *
 * ```ts
 * await using client = connect({ members: [{ id: 'n1', address: '10.0.0.1:7001' }] });
 * const result = await client.propose(command);
 * const answer = await client.read(query);
 * ```
 *
 * The nodes have to be opened with `serveClients: true`.
 *
 * @throws InvalidOptions with every mistake in the options.
 */
export function connect<Command, Result = unknown, Query = Anything, Answer = unknown>(
  options: ClientOptions<Command, Result, Query, Answer>,
): Client<Command, Result, Query, Answer> {
  return new Client(clientSettings(options));
}

/** See `connect`. Types are those of the nodes' state machine. */
export class Client<Command, Result, Query, Answer> implements AsyncDisposable {
  readonly #settings: ClientSettings<Command, Result, Query, Answer>;
  readonly #reading: Asking<Answer>;
  readonly #courier: Courier;
  readonly #session: OwnSession<Result>;
  #underWay = 0;
  #closing: Promise<void> | null = null;

  constructor(settings: ClientSettings<Command, Result, Query, Answer>) {
    const { codecs, requestTimeoutMs: timeoutMs } = settings;
    const courier = new Courier(settings.members, settings, timeoutMs);
    const onEnded = this.#onEnded;
    this.#settings = settings;
    this.#courier = courier;
    this.#session = new OwnSession({ courier, results: codecs.result, timeoutMs, onEnded });
    this.#reading = {
      carrier: courier,
      answerOf: (outcome) => {
        if (outcome.kind !== 'answered') throw new Error(`a read was answered with ${outcome.kind}`);
        return codecs.answer.decode(outcome.payload);
      },
      onEnded,
    };
  }

  /**
   * Has a command applied, exactly once, and resolves with what the state machine returned for it. It is sent again, to whoever
   * leads, until there is an answer or time is up.
   *
   * @throws OutcomeUnknown: timeout, abort or `close` came first; it may still be applied.
   * @throws ProposalDropped, Overloaded, ValueRefused, Closed: it never will be.
   * @throws CommandRefused when the state machine refused it.
   * @throws SessionExpired when the cluster forgot this client while an answer was missing.
   */
  propose(command: Command, options: RequestOptions = {}): Promise<Result> {
    // Not `async`, nor is `read`: that makes two promises more for each call.
    try {
      const limits = this.#limitsOf(options, notProposed);
      const encoded = this.#settings.codecs.command.encode(command);
      this.#underWay += 1;
      return this.#session.propose(encoded, limits);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /**
   * Reads. Unless told otherwise the answer reflects everything acknowledged anywhere before the call.
   *
   * @throws ReadFailed, TooStale, Overloaded, Closed; InvalidOptions for an unknown consistency, or a lease read that the nodes do not
   *   allow.
   */
  read(query: Query, options: ReadOptions = {}): Promise<Answer> {
    const { codecs, readConsistency } = this.#settings;
    try {
      const limits = this.#limitsOf(options, notRead);
      const consistency = options.consistency ?? readConsistency;
      const { maxStalenessMs } = options;
      const mistakes = consistency === null ? [] : consistencyMistakes(consistency);
      if (mistakes.length > 0) throw new InvalidOptions(mistakes);
      const mistake = stalenessMistake(consistency ?? 'linearizable', maxStalenessMs);
      if (mistake !== null) throw mistake;
      const request = {
        kind: 'read',
        consistency,
        maxStalenessMs: maxStalenessMs ?? null,
        query: codecs.query.encode(query),
      } as const;
      const question = new Question(this.#reading, request, limits);
      this.#underWay += 1;
      this.#courier.carry(question);
      return question.promise;
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /**
   * Resolves with who leads, once that is known.
   *
   * @throws ReadFailed when nobody is within the time, or when aborted; Closed.
   */
  async waitForLeader(options: RequestOptions = {}): Promise<{ id: NodeId; address: string }> {
    const limits = this.#limitsOf(options, notRead);
    this.#underWay += 1;
    return this.#courier.waitForLeader(limits).finally(this.#onEnded);
  }

  /** Ends what is under way, and lets the cluster forget this client, for which it waits a second at most. Idempotent. */
  close(): Promise<void> {
    this.#courier.isClosing = true;
    this.#closing ??= this.#session.close(CLOSE_WITHIN_MS).finally(() => this.#courier.close());
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /**
   * @param neverBegan - makes the error of what nobody waits for any more.
   * @throws why the call is not begun.
   */
  #limitsOf(options: RequestOptions, neverBegan: GiveUp): RequestLimits {
    const refused = this.#refusal(options, neverBegan);
    if (refused !== null) throw refused;
    return { timeoutMs: options.timeoutMs ?? this.#settings.requestTimeoutMs, signal: options.signal };
  }

  readonly #onEnded = (): void => {
    this.#underWay -= 1;
  };

  #refusal(options: RequestOptions, neverBegan: GiveUp): Error | null {
    if (this.#closing !== null) return new Closed(null, 'client');
    const mistake = refusalOf(options, neverBegan);
    if (mistake !== null || this.#underWay < this.#settings.pendingRequestsMax) return mistake;
    return new Overloaded(
      'pending-requests',
      `${this.#underWay} calls are under way; wait for some to finish`,
    );
  }
}

const CLOSE_WITHIN_MS = 1000;

const notRead: GiveUp = (_isSent, why, cause) => new ReadFailed(`nothing was begun: ${why}`, { cause });
const notProposed: GiveUp = (_isSent, why, cause) =>
  new ProposalDropped(`nothing was begun: ${why}`, { cause });
