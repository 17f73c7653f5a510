import type { Clock } from '../../doors/clock.ts';
import type { MembershipProgress, RaftEvent } from '../../raft/event.ts';
import type { NodeId, RequestId } from '../../raft/identity.ts';
import type { Configuration, ConfigurationId } from '../../raft/membership/configuration.ts';
import { currentConfiguration } from '../../raft/membership/membership.ts';
import type { MembershipChange } from '../../raft/membership/membership-change.ts';
import type { Raft } from '../../raft/raft.ts';
import type { RaftState } from '../../raft/state.ts';
import { Closed, MembershipAborted, MembershipRefused, OutcomeUnknown, ProposalDropped } from '../errors.ts';
import { leaderOf } from '../observing/status.ts';
import { AwaitedRequest } from './awaited-request.ts';
import { type GiveUp, type RequestOptions, refusalOf } from './request.ts';
import { type RequestedChange, resolveChange } from './requested-change.ts';

export interface MembershipOptions extends RequestOptions {
  /** Compare-and-set: the change is refused unless the configuration still has this id. */
  readonly expected?: ConfigurationId | undefined;
  /** Called with each step. */
  readonly onProgress?: ((progress: MembershipProgress) => void) | undefined;
}

/** Runs at once, with the core of the present boot; null while there is none. */
export type WithCore = <T>(act: (now: number, core: Raft) => T) => T | null;

interface Asked {
  readonly change: RequestedChange;
  readonly options: MembershipOptions;
  readonly request: AwaitedRequest<Configuration>;
  /** Of the configuration that it is to change; null: of any. */
  expected: ConfigurationId | null;
  /** What it waits for; null once the core has it. */
  waitsFor: Awaited | null;
  /** As the core has it. */
  resolved: MembershipChange | null;
}

/** Newcomers that have not asked to join, the first entry of a new leader, or one in which it notes what a member said of itself. */
type Awaited = { readonly newcomers: readonly NodeId[] } | 'own-term' | 'note';

const TIMEOUT_MS = 60_000;
const notServing = 'this replica does not lead; its storage is being reopened';

/**
 * Who waits for which change of the membership. A change waits here for the newcomers it names, whose
 * incarnation and address it takes from their own request to join, and for a new leader to commit its first entry; then the core
 * has it, and its events say what becomes of it. Whoever gives up waiting leaves the change running.
 */
export class MembershipRequests {
  readonly #clock: Clock;
  readonly #withCore: WithCore;
  /** In the order of the calls. */
  #waiting: Asked[] = [];
  readonly #running = new Map<string, Asked>();
  readonly #aborting = new Map<string, AwaitedRequest<Configuration>[]>();
  #stopped: { readonly cause: Error | null } | null = null;

  constructor(clock: Clock, withCore: WithCore) {
    this.#clock = clock;
    this.#withCore = withCore;
  }

  change(change: RequestedChange, options: MembershipOptions): Promise<Configuration> {
    const refused = refusalOf(options, giveUpChange);
    if (refused !== null) return Promise.reject(refused);
    const asked: Asked = {
      change,
      options,
      expected: options.expected ?? null,
      waitsFor: null,
      resolved: null,
      request: new AwaitedRequest<Configuration>(
        this.#clock,
        { timeoutMs: options.timeoutMs ?? TIMEOUT_MS, signal: options.signal },
        (inLog, why, cause) =>
          inLog
            ? new OutcomeUnknown(`the change of the membership goes on: ${why}`, { cause })
            : waitedInVain(asked.waitsFor, why, cause),
        () => this.#forget(asked),
      ),
    };
    this.#propose(asked);
    return asked.request.promise;
  }

  /** Gives up whatever change is under way, here or in the core, and resolves with what is in force then. */
  abort(options: RequestOptions): Promise<Configuration> {
    const refused = refusalOf(options, giveUpAbort);
    if (refused !== null) return Promise.reject(refused);
    const withdrawn = this.#waiting.splice(0);
    for (const { request } of withdrawn) {
      request.fail(new MembershipAborted('aborted by the operator before anything was proposed'));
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
    if (answer === null) request.fail(this.#notAnswered());
    else if (answer.configuration !== undefined) request.succeed(answer.configuration);
    else if (answer.refusal !== undefined) request.fail(answer.refusal);
    else this.#aborting.set(keyOf(answer.changeId), [...this.#abortingOf(answer.changeId), request]);
    return request.promise;
  }

  /** What the core told of itself. */
  onEvent(event: RaftEvent): void {
    if (event.kind === 'membership-progress') {
      this.#tellProgress(this.#running.get(keyOf(event.changeId)), event.progress);
    } else if (event.kind === 'membership-ended') {
      this.#onEnded(event.changeId, event.outcome, event.reason);
    } else if (['newcomer', 'role-changed', 'commit-advanced'].includes(event.kind)) {
      for (const asked of this.#waiting.splice(0)) this.#propose(asked);
    }
  }

  /** The node stopped. */
  stop(cause: Error | null): void {
    this.#stopped = { cause };
    for (const { request } of [...this.#waiting, ...this.#running.values()]) {
      request.fail(
        request.inLog
          ? new OutcomeUnknown('the change of the membership goes on: the node was stopped', { cause })
          : new Closed(cause),
      );
    }
    for (const request of [...this.#aborting.values()].flat()) {
      request.fail(new OutcomeUnknown('the abort goes on: the node was stopped', { cause }));
    }
    this.#aborting.clear();
  }

  #propose(asked: Asked): void {
    const { request, expected } = asked;
    const refusal = this.#withCore((now, core) => {
      const { state } = core;
      const configuration = currentConfiguration(state);
      const resolved = resolveChange(asked.change, state);
      // Whoever does not lead, or is asked about another configuration, refuses before it looks at the change.
      if (state.role === 'leader' && (expected === null || expected === configuration.id)) {
        if ('refused' in resolved) return new MembershipRefused(resolved.refused, resolved.why);
        if ('missing' in resolved) {
          return this.#wait(asked, { newcomers: resolved.missing });
        }
      }
      const named = 'change' in resolved ? resolved.change : {};
      const result = core.proposeMembership(now, named, expected);
      if (!result.accepted) {
        if (result.reason === 'term-not-committed') return this.#wait(asked, 'own-term');
        if (result.reason === 'change-in-progress' && isNote(state)) return this.#wait(asked, 'note');
        return new MembershipRefused(result.reason, result.why, { leader: leaderOf(state) });
      }
      asked.waitsFor = null;
      asked.resolved = named;
      request.inLog = true;
      this.#running.set(keyOf(result.changeId), asked);
      return 'runs';
    });
    if (refusal === null) request.fail(this.#notAnswered());
    else if (refusal instanceof MembershipRefused) request.fail(refusal);
  }

  #wait(asked: Asked, waitsFor: Awaited): 'waits' {
    asked.waitsFor = waitsFor;
    this.#waiting.push(asked);
    return 'waits';
  }

  /** Without a core nothing was proposed; one that stopped half way may have appended it. */
  #notAnswered(): Error {
    if (this.#stopped === null) return new MembershipRefused('not-leader', notServing);
    return new OutcomeUnknown('the replica stopped while it proposed this', this.#stopped);
  }

  /** A listener's exception is its owner's. */
  #tellProgress(asked: Asked | undefined, progress: MembershipProgress): void {
    try {
      asked?.options.onProgress?.(progress);
    } catch (error) {
      queueMicrotask(() => {
        throw error;
      });
    }
  }

  #onEnded(changeId: RequestId, outcome: 'completed' | 'aborted' | 'superseded', reason: string): void {
    const key = keyOf(changeId);
    const change = this.#running.get(key);
    const asked = change?.request;
    const aborts = this.#abortingOf(changeId);
    this.#running.delete(key);
    this.#aborting.delete(key);
    if (asked === undefined && aborts.length === 0) return;
    if (change !== undefined && outcome === 'aborted' && aborts.length === 0 && this.#beganAnew(change))
      return;
    const configuration = this.#withCore((_now, core) => currentConfiguration(core.state));
    if (outcome === 'superseded' || configuration === null) {
      const unknown = new OutcomeUnknown(
        `the change of the membership has no leader here any more: ${reason}`,
      );
      for (const request of [asked, ...aborts]) request?.fail(unknown);
      return;
    }
    if (outcome === 'completed') asked?.succeed(configuration);
    else asked?.fail(new MembershipAborted(`the membership is as it was: ${reason}`));
    for (const request of aborts) request.succeed(configuration);
  }

  /**
   * Where a newcomer is named by its id alone, its last word counts: an earlier life may have asked before its folder was emptied,
   * and the change that waited for that one begins again with the one that is there.
   */
  #beganAnew(asked: Asked): boolean {
    const configuration = this.#withCore((_now, { state }) => {
      const resolved = resolveChange(asked.change, state);
      const isAnother = 'change' in resolved && isOfOtherLives(resolved.change, asked.resolved);
      return state.role === 'leader' && isAnother ? currentConfiguration(state) : null;
    });
    if (configuration === null) return false;
    // What it was to be when it was asked for, it was; since then only this change came, and went.
    if (asked.expected !== null) asked.expected = configuration.id;
    asked.request.inLog = false;
    this.#propose(asked);
    return true;
  }

  #abortingOf(changeId: RequestId): AwaitedRequest<Configuration>[] {
    return this.#aborting.get(keyOf(changeId)) ?? [];
  }

  #forget(asked: Asked): void {
    this.#waiting = this.#waiting.filter((other) => other !== asked);
    for (const [key, other] of this.#running) if (other === asked) this.#running.delete(key);
  }
}

const giveUpChange: GiveUp = (_inLog, why, cause) =>
  new MembershipAborted(`nothing was proposed: ${why}`, { cause });

const giveUpAbort: GiveUp = (inLog, why, cause) =>
  inLog
    ? new OutcomeUnknown(`the abort goes on: ${why}`, { cause })
    : new ProposalDropped(`the abort was not proposed: ${why}`, { cause });

/** Nobody asked for that change, and it is over with one entry. */
function isNote({ change, leadershipTransfer }: RaftState): boolean {
  if (change === null || leadershipTransfer !== null) return false;
  return change.automatic && !change.plan.needsJoint && change.catchUp.length === 0;
}

function waitedInVain(waitsFor: Awaited | null, why: string, cause: unknown): MembershipRefused {
  if (waitsFor === 'note') {
    const sentence = `nothing was proposed; what a member said of itself is not committed yet: ${why}`;
    return new MembershipRefused('change-in-progress', sentence, { cause });
  }
  if (waitsFor === null || waitsFor === 'own-term') {
    const sentence = `nothing was proposed; this leader has committed nothing of its own term: ${why}`;
    return new MembershipRefused('term-not-committed', sentence, { cause });
  }
  const { newcomers } = waitsFor;
  const sentence = `nothing was proposed; ${newcomers.join(', ')} did not ask to join: ${why}`;
  return new MembershipRefused('newcomer-not-heard', sentence, { cause });
}

function isOfOtherLives(change: MembershipChange, before: MembershipChange | null): boolean {
  const lives = ({ add = [], replace = [] }: MembershipChange): string =>
    [...add, ...replace.map(({ by }) => by)].map(({ id, incarnation }) => `${id} ${incarnation}`).join();
  return before !== null && lives(change) !== lives(before);
}

function keyOf({ boot, sequence }: RequestId): string {
  return `${boot}.${sequence}`;
}
