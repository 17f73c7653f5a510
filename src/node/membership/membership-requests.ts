import {
  Closed,
  MembershipAborted,
  MembershipRefused,
  OutcomeUnknown,
  ProposalDropped,
} from '../../common/errors.ts';
import { AwaitedRequest } from '../../common/requests/awaited-request.ts';
import type { MembershipOptions, RequestedChange } from '../../common/requests/membership.ts';
import {
  type GiveUp,
  type Interruption,
  type RequestOptions,
  refusalOf,
} from '../../common/requests/request.ts';
import type { Clock } from '../../platform/clock.ts';
import type { MembershipProgress, RaftEvent } from '../../raft/event.ts';
import type { MemberId, NodeId, RequestId } from '../../raft/identity.ts';
import type { Configuration, ConfigurationId } from '../../raft/membership/configuration.ts';
import { currentConfiguration } from '../../raft/membership/membership.ts';
import type { MembershipChange } from '../../raft/membership/membership-change.ts';
import type { Raft } from '../../raft/raft.ts';
import type { RaftState } from '../../raft/state.ts';
import { leaderOf } from '../base/leader.ts';
import type { AdmissionObstacle } from '../versions/version-admission.ts';
import { resolveChange } from './requested-change.ts';

/** Runs `act` at once on the Raft core and returns its result, or null if no core is running. */
export type WithCore = <T>(act: (now: number, core: Raft) => T) => T | null;

/** See `VersionAdmission.obstacleTo`. */
type AdmissionCheck = (server: MemberId, change: object) => AdmissionObstacle | null;

interface PendingChange {
  readonly change: RequestedChange;
  readonly options: MembershipOptions;
  readonly request: AwaitedRequest<Configuration>;
  /** The id that the current configuration must have, or null to accept any. */
  expected: ConfigurationId | null;
  /**
   * The precondition that must be met before this membership change is submitted to the Raft core. Null once
   * the core has accepted the change.
   */
  waitsFor: Precondition | null;
  /**
   * The membership change as submitted to the Raft core, with the new members' addresses and incarnations
   * filled in.
   */
  resolved: MembershipChange | null;
}

/**
 * A precondition of a membership change:
 *
 * - `newcomers`: these servers must first ask to join.
 * - `unreported`: a new server must first report that it supports the active versions.
 * - `own-term`: a new leader must first commit an entry of its own term.
 * - `note`: an automatic update of a member's own details, such as its address, must first commit.
 */
type Precondition =
  { readonly newcomers: readonly NodeId[] } | { readonly unreported: string } | 'own-term' | 'note';

const TIMEOUT_MS = 60_000;
const NOT_SERVING = 'this replica is not the leader; its storage is being reopened';

/**
 * Tracks the callers that wait for a membership change.
 *
 * A change first waits here until the new servers that it names have asked to join, which supplies their
 * incarnations and addresses, and until a new leader has committed its first entry. It is then submitted to
 * the Raft core, whose events determine the outcome. If the caller stops waiting after that, the change
 * continues.
 */
export class MembershipRequests {
  readonly #clock: Clock;
  readonly #withCore: WithCore;
  readonly #obstacleTo: AdmissionCheck;
  /** The changes that have not been submitted to the core yet, in call order. */
  #waiting: PendingChange[] = [];
  readonly #running = new Map<string, PendingChange>();
  readonly #aborting = new Map<string, AwaitedRequest<Configuration>[]>();
  #stopped: { readonly cause: Error | null } | null = null;

  constructor(clock: Clock, withCore: WithCore, obstacleTo: AdmissionCheck = () => null) {
    this.#obstacleTo = obstacleTo;
    this.#clock = clock;
    this.#withCore = withCore;
  }

  change(change: RequestedChange, options: MembershipOptions): Promise<Configuration> {
    const refused = refusalOf(options, giveUpChange);
    if (refused !== null) return Promise.reject(refused);
    const pending: PendingChange = {
      change,
      options,
      expected: options.expected ?? null,
      waitsFor: null,
      resolved: null,
      request: new AwaitedRequest<Configuration>(
        this.#clock,
        { timeoutMs: options.timeoutMs ?? TIMEOUT_MS, signal: options.signal },
        (inLog, why, interruption) =>
          inLog
            ? new OutcomeUnknown(`the membership change is still in progress: ${why}`, interruption)
            : preconditionError(pending.waitsFor, why, interruption),
        () => this.#remove(pending),
      ),
    };
    this.#propose(pending);
    return pending.request.promise;
  }

  /**
   * Aborts the membership change in progress, whether it is still waiting for a precondition or was already
   * submitted to the Raft core. Resolves with the resulting configuration.
   */
  abort(options: RequestOptions): Promise<Configuration> {
    const refused = refusalOf(options, giveUpAbort);
    if (refused !== null) return Promise.reject(refused);
    const withdrawn = this.#waiting.splice(0);
    for (const { request } of withdrawn) {
      request.fail(
        new MembershipAborted('aborted by the operator before anything was proposed', {
          reason: 'requested',
        }),
      );
    }
    const request = new AwaitedRequest<Configuration>(
      this.#clock,
      { timeoutMs: options.timeoutMs ?? TIMEOUT_MS, signal: options.signal },
      giveUpAbort,
      () => {},
    );
    request.inLog = true;
    const answer = this.#withCore((now, core) => {
      const result = core.abortMembership(now);
      if (result.accepted) return { changeId: result.changeId };
      const isDone = result.reason === 'no-change' && withdrawn.length > 0;
      if (isDone) return { configuration: currentConfiguration(core.state) };
      return { refusal: new MembershipRefused(result.reason, result.why, { leader: leaderOf(core.state) }) };
    });
    if (answer === null) request.fail(this.#noCoreError());
    else if (answer.configuration !== undefined) request.succeed(answer.configuration);
    else if (answer.refusal !== undefined) request.fail(answer.refusal);
    else this.#aborting.set(keyOf(answer.changeId), [...this.#abortingOf(answer.changeId), request]);
    return request.promise;
  }

  /** Updates the pending changes from an event of the Raft core. */
  onEvent(event: RaftEvent): void {
    if (event.kind === 'membership-progress') {
      this.#reportProgress(this.#running.get(keyOf(event.changeId)), event.progress);
    } else if (event.kind === 'membership-ended') {
      this.#onEnded(event.changeId, event.outcome, event.reason);
    } else if (['newcomer', 'role-changed', 'commit-advanced'].includes(event.kind)) {
      this.reconsider();
    }
  }

  /** Checks the preconditions of the waiting changes again. */
  reconsider(): void {
    for (const pending of this.#waiting.splice(0)) this.#propose(pending);
  }

  /** Rejects all pending `changeMembership` and `abortMembershipChange` calls. Called when the node stops. */
  stop(cause: Error | null): void {
    this.#stopped = { cause };
    for (const { request } of [...this.#waiting, ...this.#running.values()]) {
      request.fail(
        request.inLog
          ? new OutcomeUnknown('the membership change may still complete: the node was stopped', {
              reason: 'stopped',
              cause,
            })
          : new Closed(cause),
      );
    }
    for (const request of [...this.#aborting.values()].flat()) {
      request.fail(
        new OutcomeUnknown('the abort may still complete: the node was stopped', {
          reason: 'stopped',
          cause,
        }),
      );
    }
    this.#aborting.clear();
  }

  #propose(pending: PendingChange): void {
    const { request, expected } = pending;
    const refusal = this.#withCore((now, core) => {
      const { state } = core;
      const configuration = currentConfiguration(state);
      const resolved = resolveChange(pending.change, state);
      // Check the members named in the requested change only if this replica is the leader and the caller's
      // `expected` configuration id is current. Otherwise submit the change unchecked, so that the Raft core
      // refuses it for one of those more basic reasons.
      if (state.role === 'leader' && (expected === null || expected === configuration.id)) {
        if ('refused' in resolved) return new MembershipRefused(resolved.refused, resolved.why);
        if ('missing' in resolved) {
          return this.#wait(pending, { newcomers: resolved.missing });
        }
        for (const server of addedBy(resolved.change)) {
          const obstacle = this.#obstacleTo(server, pending);
          if (obstacle?.kind === 'unsupported')
            return new MembershipRefused('unsupported-version', obstacle.why);
          if (obstacle !== null)
            return this.#wait(pending, 'why' in obstacle ? { unreported: obstacle.why } : 'own-term');
        }
      }
      const named = 'change' in resolved ? resolved.change : {};
      const result = core.proposeMembership(now, named, expected);
      if (!result.accepted) {
        if (result.reason === 'term-not-committed') return this.#wait(pending, 'own-term');
        if (result.reason === 'change-in-progress' && isAutomaticUpdate(state))
          return this.#wait(pending, 'note');
        return new MembershipRefused(result.reason, result.why, { leader: leaderOf(state) });
      }
      pending.waitsFor = null;
      pending.resolved = named;
      request.inLog = true;
      this.#running.set(keyOf(result.changeId), pending);
      return 'runs';
    });
    if (refusal === null) request.fail(this.#noCoreError());
    else if (refusal instanceof MembershipRefused) request.fail(refusal);
  }

  #wait(pending: PendingChange, waitsFor: Precondition): 'waits' {
    pending.waitsFor = waitsFor;
    this.#waiting.push(pending);
    return 'waits';
  }

  /**
   * Returns the error for a membership request that got no answer from the Raft core. If no core was running
   * because the storage is being reopened, nothing was proposed. If the core threw part way, it may have
   * appended the configuration entry, so the outcome is unknown.
   */
  #noCoreError(): Error {
    if (this.#stopped === null) return new MembershipRefused('not-leader', NOT_SERVING);
    return new OutcomeUnknown('the replica stopped while proposing the membership change', {
      reason: 'stopped',
      ...this.#stopped,
    });
  }

  /**
   * Calls `onProgress`. An exception from it is rethrown as an uncaught exception, and does not affect the
   * replica.
   */
  #reportProgress(pending: PendingChange | undefined, progress: MembershipProgress): void {
    try {
      pending?.options.onProgress?.(progress);
    } catch (error) {
      queueMicrotask(() => {
        throw error;
      });
    }
  }

  #onEnded(changeId: RequestId, outcome: 'completed' | 'aborted' | 'superseded', reason: string): void {
    const key = keyOf(changeId);
    const change = this.#running.get(key);
    const pending = change?.request;
    const aborts = this.#abortingOf(changeId);
    this.#running.delete(key);
    this.#aborting.delete(key);
    if (pending === undefined && aborts.length === 0) return;
    if (
      change !== undefined &&
      outcome === 'aborted' &&
      aborts.length === 0 &&
      this.#restartForNewIncarnation(change)
    )
      return;
    const configuration = this.#withCore((_now, core) => currentConfiguration(core.state));
    if (outcome === 'superseded' || configuration === null) {
      const unknown = new OutcomeUnknown(
        `this replica no longer leads the membership change, so its outcome is unknown: ${reason}`,
        { reason: 'leader-lost' },
      );
      for (const request of [pending, ...aborts]) request?.fail(unknown);
      return;
    }
    if (outcome === 'completed') pending?.succeed(configuration);
    else
      pending?.fail(
        new MembershipAborted(`the membership is unchanged: ${reason}`, {
          reason: aborts.length > 0 ? 'requested' : 'member-problem',
        }),
      );
    for (const request of aborts) request.succeed(configuration);
  }

  /**
   * Restarts an aborted membership change if a new server that the change names only by id has since asked to
   * join with a different incarnation. This happens when the server asked once, had its directory wiped, and
   * asked again. The restarted change uses the incarnation from the latest join request.
   *
   * @returns true if the change was restarted.
   */
  #restartForNewIncarnation(pending: PendingChange): boolean {
    const configuration = this.#withCore((_now, { state }) => {
      const resolved = resolveChange(pending.change, state);
      const hasChanged = 'change' in resolved && hasOtherIncarnations(resolved.change, pending.resolved);
      return state.role === 'leader' && hasChanged ? currentConfiguration(state) : null;
    });
    if (configuration === null) return false;
    // The membership change is being restarted after an abort, so update the configuration id that its caller
    // expects (compare-and-set). This is safe: the id matched when the change first started, and only that
    // change and its abort have altered the configuration since.
    if (pending.expected !== null) pending.expected = configuration.id;
    pending.request.inLog = false;
    this.#propose(pending);
    return true;
  }

  #abortingOf(changeId: RequestId): AwaitedRequest<Configuration>[] {
    return this.#aborting.get(keyOf(changeId)) ?? [];
  }

  #remove(pending: PendingChange): void {
    this.#waiting = this.#waiting.filter((other) => other !== pending);
    for (const [key, other] of this.#running) if (other === pending) this.#running.delete(key);
  }
}

const giveUpChange: GiveUp = (_inLog, why, interruption) =>
  new MembershipAborted(`nothing was proposed: ${why}`, interruption);

const giveUpAbort: GiveUp = (inLog, why, interruption) =>
  inLog
    ? new OutcomeUnknown(`the abort is still in progress: ${why}`, interruption)
    : new ProposalDropped(`the abort was not proposed: ${why}`, interruption);

/**
 * Returns whether the change in progress is an automatic one, such as an address update, that completes with
 * a single entry.
 */
function isAutomaticUpdate({ change, leadershipTransfer }: RaftState): boolean {
  if (change === null || leadershipTransfer !== null) return false;
  return change.automatic && !change.plan.needsJoint && change.catchUp.length === 0;
}

function preconditionError(
  waitsFor: Precondition | null,
  why: string,
  { cause }: Interruption,
): MembershipRefused {
  if (waitsFor === 'note') {
    const message = `nothing was proposed; an automatic update of a member's details is not committed yet: ${why}`;
    return new MembershipRefused('change-in-progress', message, { cause });
  }
  if (waitsFor === null || waitsFor === 'own-term') {
    const message = `nothing was proposed; this leader has not committed an entry of its own term yet: ${why}`;
    return new MembershipRefused('term-not-committed', message, { cause });
  }
  if ('unreported' in waitsFor) {
    const message = `nothing was proposed; ${waitsFor.unreported}: ${why}`;
    return new MembershipRefused('unsupported-version', message, { cause });
  }
  const { newcomers } = waitsFor;
  const message = `nothing was proposed; ${newcomers.join(', ')} did not ask to join: ${why}`;
  return new MembershipRefused('newcomer-not-heard', message, { cause });
}

function hasOtherIncarnations(change: MembershipChange, before: MembershipChange | null): boolean {
  const incarnations = (one: MembershipChange): string =>
    addedBy(one)
      .map(({ id, incarnation }) => `${id} ${incarnation}`)
      .join();
  return before !== null && incarnations(change) !== incarnations(before);
}

function addedBy({ add = [], replace = [] }: MembershipChange): MemberId[] {
  return [...add, ...replace.map(({ by }) => by)];
}

function keyOf({ boot, sequence }: RequestId): string {
  return `${boot}.${sequence}`;
}
