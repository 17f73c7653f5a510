import { NotLeader, OutcomeUnknown, Overloaded, SessionExpired } from '../../../src/common/errors.ts';
import type { Clock } from '../../../src/platform/clock.ts';
import type { Random } from '../../../src/platform/random.ts';
import type { NodeId } from '../../../src/raft/identity.ts';
import type { WorkloadSpec } from '../../model/scenario/scenario.ts';
import type { ExternalClient } from './external-clients.ts';
import type { History, KvCall, KvResult, Operation } from './history.ts';
import type { KvCommand } from './kv.ts';
import type { Client, RunningOperation } from './kv-client.ts';
import type { ClientTarget, WriteOptions } from './kv-target.ts';

interface OperationOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly spec: WorkloadSpec;
  readonly target: ClientTarget;
  readonly onError?: (error: unknown) => void;
}

interface OperationOwner {
  /** Called before `onEnded` if the operation has succeeded. */
  onResult(client: Client, call: KvCall, result: KvResult): void;
  onEnded(client: Client): void;
}

/**
 * The delay before a client retries after a replica refused its request without naming another replica as the
 * leader.
 */
const RETRY_MS = 20;
/**
 * How long after an operation's timeout an external client may take to settle it before the run fails. The
 * value is generous, because the computer that runs the test may be overloaded.
 */
const OUTCOME_GRACE_MS = 5000;

/**
 * Takes each operation of the key-value workload from its call to its outcome, and records both in the history.
 *
 * A client stays with the replica that last worked, follows leader hints, and otherwise tries the next replica. An attempt that
 * definitely had no effect is retried, as the same operation, until the timeout. An attempt with an unknown outcome is not
 * retried, because it could be applied twice. With sessions, however, a write is retried with the same sequence number, at each
 * replica in turn, until it gets a response.
 *
 * External clients handle routing and retries themselves, and the result that they return is recorded as the outcome.
 */
export class KvOperations {
  readonly #options: OperationOptions;
  readonly #history: History;
  readonly #owner: OperationOwner;

  constructor(options: OperationOptions, history: History, owner: OperationOwner) {
    this.#options = options;
    this.#history = history;
    this.#owner = owner;
  }

  /** Records the outcome of a call that another caller has made. Rejects as `answer` does. */
  async follow(operation: Operation, answer: Promise<KvResult>): Promise<void> {
    const { clock } = this.#options;
    try {
      this.#history.ok(operation, await answer, clock.now());
    } catch (error) {
      this.#recordError(operation, error);
      throw error;
    }
  }

  begin(client: Client, call: KvCall): void {
    const { clock, spec } = this.#options;
    const now = clock.now();
    const placement = (call.kind === 'read' ? spec.readsAt : spec.writesAt) ?? 'served';
    const rotates = placement !== 'served' && client.purpose !== 'cross-check';
    // Move to the next replica if the workload rotates among replicas or the last operation got no definite
    // result. Move only once even if both apply, because moving twice would skip every second replica.
    if (rotates || client.shouldSwitchReplica) this.switchReplica(client);
    client.shouldSwitchReplica = false;
    const running: RunningOperation = {
      operation: this.#history.call(client.number, call, now),
      deadline: now + spec.timeoutMs,
      attempt: 0,
      attemptInFlight: false,
      lastError: null,
      inSession: spec.sessions && call.kind !== 'read' && client.purpose === null && client.external === null,
      isSent: false,
      mayHaveApplied: false,
    };
    client.operation = running;
    if (client.external !== null) {
      this.#callExternal(client, client.external, running);
      return;
    }
    if (!running.inSession) {
      client.timer = clock.setTimer(spec.timeoutMs, () => this.#timeout(client, running));
    }
    this.#attempt(client, running);
  }

  /** Sends the operation through an external client, once, because that client does its own retries. */
  #callExternal(client: Client, external: ExternalClient, running: RunningOperation): void {
    const { clock, spec } = this.#options;
    const { timeoutMs } = spec;
    const { call, id } = running.operation;
    client.timer = clock.setTimer(timeoutMs + OUTCOME_GRACE_MS, () => {
      throw new Error(
        `client ${client.number} has not finished operation ${id} ${OUTCOME_GRACE_MS} ms after its timeout`,
      );
    });
    const answer =
      call.kind === 'read'
        ? external.read(call, { timeoutMs, consistency: call.isLocal ? 'local' : undefined })
        : external.propose(call, { timeoutMs });
    const noteRecipient = (): void => {
      running.operation.replica = external.takeRecipient?.();
    };
    answer.then(noteRecipient, noteRecipient);
    answer.then(
      (result) => this.#ok(client, running, result),
      (error: unknown) => {
        this.#options.onError?.(error);
        this.#recordError(running.operation, error);
        this.#end(client);
      },
    );
  }

  #attempt(client: Client, running: RunningOperation): void {
    const { target, clock, spec } = this.#options;
    const { call } = running.operation;
    const replicas = target.replicas();
    const replica = replicas[client.replica % replicas.length];
    if (replica === undefined) throw new Error('the cluster that the clients call has no replicas');
    const timeoutMs = running.inSession ? spec.timeoutMs : running.deadline - clock.now();
    running.operation.replica = replica;
    running.attempt += 1;
    running.attemptInFlight = true;
    const { attempt } = running;
    if (running.inSession) {
      client.timer = clock.setTimer(timeoutMs, () => {
        if (client.operation !== running || running.attempt !== attempt) return;
        const late = `no answer within ${timeoutMs} ms`;
        this.#refused(client, running, running.isSent ? new OutcomeUnknown(late) : new NoSession(late));
      });
    }
    this.#send(client, running, { replica, call, timeoutMs }).then(
      (result) => {
        if (client.operation !== running || running.attempt !== attempt) return;
        if (!this.#losesAnswer()) this.#ok(client, running, result);
      },
      (error: unknown) => {
        if (!(error instanceof NoSession)) this.#options.onError?.(error);
        if (client.operation === running && running.attempt === attempt)
          this.#refused(client, running, error);
      },
    );
  }

  #send(
    client: Client,
    running: RunningOperation,
    { replica, call, timeoutMs }: { replica: NodeId; call: KvCall; timeoutMs: number },
  ): Promise<KvResult> {
    const { target } = this.#options;
    if (call.kind === 'read') return target.read(replica, call, { timeoutMs });
    const options = this.#options.spec.writesAt === 'each' ? { timeoutMs, forward: true } : { timeoutMs };
    if (!running.inSession) return target.propose(replica, call, options);
    return this.#sendInSession(client, running, { replica, call, options });
  }

  async #sendInSession(
    client: Client,
    running: RunningOperation,
    { replica, call, options }: { replica: NodeId; call: KvCommand; options: WriteOptions },
  ): Promise<KvResult> {
    const { target } = this.#options;
    const { attempt } = running;
    running.isSent = false;
    if (client.session === null) {
      const token = await target.openSession(replica, options).catch((error: unknown) => {
        this.#options.onError?.(error);
        throw error instanceof NotLeader ? error : new NoSession(nameOf(error));
      });
      if (client.operation !== running || running.attempt !== attempt) throw new NoSession('too late');
      client.session = token;
    }
    running.isSent = true;
    const { id, nextSequence, window } = client.session;
    const retried = { id, unanswered: [nextSequence], nextSequence: nextSequence + 1, window };
    // Mark the write's sequence number as a retry only if an earlier attempt may have taken effect. Otherwise
    // send it as new.
    return target.proposeIn(replica, running.mayHaveApplied ? retried : client.session, call, options);
  }

  /**
   * Randomly decides whether to simulate a lost response, by discarding a replica's successful result. The
   * client then waits until it times out.
   */
  #losesAnswer(): boolean {
    const { random, spec } = this.#options;
    return spec.lostAnswersPerMille > 0 && random.integer(0, 1000) < spec.lostAnswersPerMille;
  }

  #ok(client: Client, running: RunningOperation, result: KvResult): void {
    const { call } = running.operation;
    this.#history.ok(running.operation, result, this.#options.clock.now());
    if (running.inSession && client.session !== null) {
      const { id, unanswered, nextSequence, window } = client.session;
      client.session = { id, unanswered, nextSequence: nextSequence + 1, window };
    }
    this.#owner.onResult(client, call, result);
    this.#end(client);
  }

  #refused(client: Client, running: RunningOperation, error: unknown): void {
    const { clock } = this.#options;
    running.attemptInFlight = false;
    running.lastError = nameOf(error);
    if (client.purpose !== null && error instanceof Overloaded) {
      this.#history.failed(running.operation, running.lastError, clock.now());
      this.#end(client);
      return;
    }
    const mayHaveApplied = !hadNoEffect(running.operation, error);
    if (running.inSession) {
      this.clearTimer(client);
      running.mayHaveApplied ||= mayHaveApplied;
      // Forget an expired session. A new session cannot detect duplicates of the old one's writes, so a write
      // with an unknown outcome is not retried after this.
      if (error instanceof SessionExpired) client.session = null;
    }
    if (mayHaveApplied && (!running.inSession || client.session === null)) {
      client.shouldSwitchReplica = true;
      this.#history.unknown(running.operation, running.lastError, clock.now());
      this.#end(client);
      return;
    }
    this.#retry(client, running, error);
  }

  #retry(client: Client, running: RunningOperation, error: unknown): void {
    const { clock, target } = this.#options;
    const hinted = error instanceof NotLeader && error.leader ? error.leader.id : null;
    const known = hinted === null ? -1 : target.replicas().indexOf(hinted);
    // Follow the error's leader hint, unless it names the replica just tried, which would cause a busy loop.
    const follow = known >= 0 && known !== client.replica;
    if (follow) client.replica = known;
    else this.switchReplica(client);
    const { attempt } = running;
    clock.setTimer(follow ? 1 : RETRY_MS, () => {
      if (client.operation === running && running.attempt === attempt) this.#attempt(client, running);
    });
  }

  #timeout(client: Client, running: RunningOperation): void {
    if (client.operation !== running) return;
    const now = this.#options.clock.now();
    const isKnown = running.operation.call.kind === 'read' || !running.attemptInFlight;
    const error = `timed out${running.lastError ? ` after ${running.lastError}` : ''}`;
    if (isKnown) this.#history.failed(running.operation, error, now);
    else this.#history.unknown(running.operation, error, now);
    client.shouldSwitchReplica = true;
    this.#end(client);
  }

  /**
   * Abandons a write in a client session that is still unanswered one timeout after `stop()`. Such a write
   * would otherwise be retried until it got a response.
   */
  giveUp(client: Client, running: RunningOperation): void {
    if (client.operation !== running) return;
    const now = this.#options.clock.now();
    const error = `given up${running.lastError ? ` after ${running.lastError}` : ''}`;
    if (running.mayHaveApplied || (running.attemptInFlight && running.isSent))
      this.#history.unknown(running.operation, error, now);
    else this.#history.failed(running.operation, error, now);
    // Discard the session so that the abandoned write's sequence number is not reused: that write may still
    // take effect.
    client.session = null;
    this.#end(client);
  }

  #end(client: Client): void {
    this.clearTimer(client);
    client.operation = null;
    this.#owner.onEnded(client);
  }

  switchReplica(client: Client): void {
    client.replica = (client.replica + 1) % this.#options.target.replicas().length;
  }

  clearTimer(client: Client): void {
    if (client.timer !== null) this.#options.clock.clearTimer(client.timer);
    client.timer = null;
  }

  #recordError(operation: Operation, error: unknown): void {
    const how = hadNoEffect(operation, error) ? 'failed' : 'unknown';
    if (error instanceof Error) operation.errorMessage = error.message;
    this.#history[how](operation, nameOf(error), this.#options.clock.now());
  }
}

/**
 * An attempt to write in a session failed before the write was sent, so the write had no effect. The session
 * itself may or may not have been opened.
 */
class NoSession extends Error {
  override readonly name = 'NoSession';
  readonly outcomeKnown = true;
}

function hadNoEffect({ call }: Operation, error: unknown): boolean {
  if (call.kind === 'read') return true;
  return error instanceof Error && 'outcomeKnown' in error && error.outcomeKnown === true;
}

function nameOf(error: unknown): string {
  return error instanceof Error ? error.name : String(error);
}
