import { ActivationRefused, Closed, messageOf, NotLeader } from '../../common/errors.ts';
import type { RequestLimits } from '../../common/requests/request.ts';
import { backoffMs } from '../../platform/backoff.ts';
import type { Clock } from '../../platform/clock.ts';
import { codeOf } from '../../platform/thrown-value.ts';
import { Timer } from '../../platform/timer.ts';
import { type MemberId, sameMember } from '../../raft/identity.ts';
import type { Index, Position } from '../../raft/log/entry.ts';
import { members } from '../../raft/membership/configuration.ts';
import { currentConfiguration } from '../../raft/membership/membership.ts';
import type { RaftState } from '../../raft/state.ts';
import { encodeActivation, type Stamp, TIME_FORMAT, type Versions } from '../../storage/library-format.ts';
import type { BootActions } from '../base/boot.ts';
import { leaderOf } from '../base/leader.ts';
import type { PendingRequests } from '../base/pending-requests.ts';
import { type BootService, Change } from '../base/service.ts';
import type { Negotiation } from '../negotiation/negotiation.ts';
import { newStamp, type StampSource } from '../time/stamp-table.ts';
import type { TimedState } from '../time/timed-state.ts';
import { isMet, refusalOfCall } from './activation-checks.ts';
import { type ActivationOptions, ActivationRequest } from './activation-request.ts';
import { ActivationTargets } from './activation-targets.ts';
import { MigrationTrial, type TrialOutcome, type TrialParts } from './migration-trial.ts';
import { offerSupport, supportIn } from './reported-support.ts';
import { notReached, sameTarget, type Target } from './target.ts';
import { TrialNotices } from './trial-notices.ts';

const RETRY_MS_MIN = 3000;
const NO_FAILED_TRIAL = { version: 0, message: '' };

export interface VersionAgreementParts extends TrialParts {
  readonly pending: PendingRequests;
  readonly timed: Pick<TimedState, 'timers'>;
  readonly settings: StampSource & {
    readonly clock: Clock;
    readonly versionActivation: 'explicit' | 'automatic';
  };
  readonly replica: { readonly stopped: Error | null | undefined };
}

/** One round of asking all members whether they support a target. */
interface Poll extends Target {
  readonly round: number;
  beganAt: number;
  /** The poll is repeated if it takes longer than this, because its first reports may be out of date. */
  readonly limitMs: number;
  /** How often the silent members have been asked. */
  queries: number;
}

/** A trial that has succeeded, with the end of the log at that time. */
interface PassedTrial extends Target {
  readonly lastIndex: Index;
  readonly stamp: Stamp | undefined;
  readonly content: TrialOutcome['content'];
}

/** The longest pause between two queries of an automatic activation, in heartbeat intervals. */
const BACKOFF_MAX = 32;
/** The least time that followers wait for a leader that is trying a migration, in election timeouts. */
const TRIAL_TIMEOUTS_MIN = 60;
/** How long a migration waits for a moment without an open transaction. It is the default of `busyTimeoutMs`. */
const TRANSACTIONS_WAIT_MS = 5000;
/** How long the first commands of a new cluster wait for an optional activation, in election timeouts. */
const START_TIMEOUTS_MAX = 5;

/**
 * The leader's side of a version switch. It polls the members, and appends the activation entry once all of
 * them, learners included, have reported support in their current boot. Waiting for a mere quorum would make the
 * other members stop at the entry. The aim is that no member is listed at the entry without having reported.
 *
 * - **A member is added before the entry.** The reports are checked against the latest configuration in the
 *   leader's log, in the same step in which the entry is appended. The entry commits only together with that
 *   configuration. While a change is running, the members from before it count too, because an abort restores
 *   them. So do those of its target, because a new learner is listed only once the new voters have caught up.
 * - **A member is added after the entry.** `VersionAdmission` checks it against `required`, which includes an
 *   entry that is not applied yet.
 * - **A member is removed.** The members are listed again after every step, so it stops holding up the switch.
 * - **The leader changes.** A poll never outlives a term. The next leader may have inherited an activation
 *   entry, so it neither activates nor admits until it has applied the first entry of its own term. A deposed
 *   leader's entry survives only with the log that preceded it, and so with the configuration that was polled.
 * - **A member restarts.** Its report is void once the leader hears from the new boot, and a poll that took
 *   longer than an election timeout is repeated. Each repetition gets twice the time, because a distant learner
 *   may never answer faster. No protocol can prevent a rollback just after a member has reported. That member
 *   stops at the entry (`AppliedVersions`), and runs again once it is upgraded.
 *
 * Between the poll and the entry, the leader tries the migration (`MigrationTrial`). The result counts only while the
 * log has not grown. The poll is not repeated after a slow trial, because commands would have to wait for that too.
 *
 * An activation can have content, such as the text of its migrations. The leader derives it from a state that includes
 * every earlier activation in its log, and appends it together with the entry. By the Log Matching Property (paper 5.3),
 * every replica applies it to a state with the same activations, so no migration is applied twice.
 *
 * Versions play no part in elections, so a switch cannot cost the cluster its leader.
 */
export class VersionAgreement implements BootService {
  readonly watches = Change.cluster | Change.records;
  readonly notices: TrialNotices;
  readonly #state: RaftState;
  readonly #clock: Clock;
  /** Runs while the trial of a migration that did not fit on the disks waits to be repeated. */
  readonly #retryTimer: Timer;
  readonly #negotiation: Negotiation;
  readonly #parts: VersionAgreementParts;
  readonly #actions: BootActions;
  readonly #targets: ActivationTargets;
  /** The calls whose entries have not been appended, in call order. */
  #requests: ActivationRequest[] = [];
  #poll: Poll | null = null;
  readonly #timer: Timer;
  /** True from the Raft core's refusal of the entry until the timer fires. Retrying in every drain would spin. */
  #isRefused = false;
  #term = 0;
  #trial: MigrationTrial | null = null;
  /** When the next trial first had to wait for a transaction. */
  #deferredAt: number | null = null;
  /** The latest trial that has succeeded in `#term`. */
  #passed: PassedTrial | null = null;
  /** When this leader began to hold back the first commands of a new cluster, and whether it has given up. */
  #startedAt: number | null = null;
  #isStartOverdue = false;
  /** The latest activation entry that this replica appended in `#term`. */
  #appended: (Position & { readonly versions: Versions }) | null = null;

  /** @param clock - The clock of the boot. */
  constructor(
    state: RaftState,
    clock: Clock,
    negotiation: Negotiation,
    parts: VersionAgreementParts,
    actions: BootActions,
  ) {
    this.#timer = new Timer(clock);
    this.#state = state;
    this.#clock = clock;
    this.#retryTimer = new Timer(clock);
    this.#negotiation = negotiation;
    this.#parts = parts;
    this.#actions = actions;
    this.notices = new TrialNotices(state, clock, negotiation, actions);
    this.#targets = new ActivationTargets(
      parts.versions,
      parts.settings.versionActivation === 'automatic',
      () => this.#members().flatMap((member) => negotiation.reportOf(member)?.features ?? []),
      () => this.#isRestored,
    );
    offerSupport(negotiation, parts.versions.support, parts.versions.migrations?.view());
    for (const [feature, range] of parts.versions.manifests?.features(parts.versions.support) ?? [])
      negotiation.offer(feature, range);
    negotiation.onReport(() => this.#advance());
  }

  /** The versions at the end of this leader's log. Null if it is not the leader, or does not know them yet. */
  get required(): Versions | null {
    const { role, hardState, appliedIndex, termStartIndex } = this.#state;
    if (role !== 'leader' || appliedIndex < termStartIndex) return null;
    return this.#appended?.term === hardState.term ? this.#appended.versions : this.#parts.versions.active;
  }

  /**
   * Whether proposals must wait, because this leader's state machine lacks the version that they would have. The
   * leader of a new cluster then activates its lowest version. Any other such leader is about to stop.
   *
   * Proposals also wait while they may need a time record, but the format does not allow one yet, and during a trial.
   */
  get pausesProposals(): boolean {
    const { versions } = this.#parts;
    if (this.#state.role !== 'leader') return false;
    if (!versions.isSupported || this.#trial !== null) return true;
    if (this.#targets.awaitsChangeover) return true;
    if (versions.stampMode !== 'off' && this.#awaitsStamps) return true;
    if (versions.isNew && versions.wantsHighest && this.#isStarting) return true;
    if (versions.support.format.max < TIME_FORMAT || this.recordsTime) return false;
    const { required } = this;
    return required === null || versions.lacksTime(required);
  }

  /** Whether this replica is the leader, and its log allows stamp records. */
  get recordsStamps(): boolean {
    return (
      this.#state.role === 'leader' &&
      (this.#parts.versions.active.stamped ?? this.required?.stamped) === true
    );
  }

  /** A leader may have inherited the activation of stamps, so it also waits until it knows the end of its log. */
  get #awaitsStamps(): boolean {
    if (this.recordsStamps) return false;
    const { stampMode, wantsStamps } = this.#parts.versions;
    return this.required === null || stampMode === 'required' || (wantsStamps && this.#isStarting);
  }

  /** Whether a new cluster may still make its first activation before its first command. */
  get #isStarting(): boolean {
    if (this.required === null) return true;
    return !this.#isStartOverdue && this.#appended === null && this.#targets.unasked() !== null;
  }

  get #isNewOrRestored(): boolean {
    return this.#parts.versions.isNew || this.#targets.needsChangeover;
  }

  /** Whether the state comes from the backup of another cluster, and no command or timer has run since. */
  get #isRestored(): boolean {
    const { cluster } = this.#parts.timed.timers;
    return cluster !== null && cluster !== this.#state.clusterId;
  }

  /** The last index of this leader's log that may hold an activation, or an entry of an earlier leader. */
  get foreignIndex(): Index {
    const { hardState, termStartIndex } = this.#state;
    return this.#appended?.term === hardState.term ? this.#appended.index : termStartIndex;
  }

  /** Whether the state must stay as it is, because a migration is being tried on it. */
  get isTrying(): boolean {
    return this.#trial !== null;
  }

  /** Whether this replica is the leader, and its log allows time records. */
  get recordsTime(): boolean {
    const { support, active } = this.#parts.versions;
    if (support.format.max < TIME_FORMAT || this.#state.role !== 'leader') return false;
    if (this.#targets.awaitsChangeover) return false;
    return active.format >= TIME_FORMAT || (this.required?.format ?? 0) >= TIME_FORMAT;
  }

  /** Explains, for error messages, that commands wait for a trial or for the format with time. Null if they do not. */
  get whyProposalsArePaused(): string | null {
    const { versions } = this.#parts;
    if (this.#trial !== null) return `the leader is trying the migration to version ${this.#trial.version}`;
    if (this.#targets.awaitsChangeover) return this.#describeChangeover();
    if (versions.wantsStamps && versions.manifests !== undefined)
      return `a new cluster takes commands once all members run, and have the same commands${this.#absentMembers()}`;
    if (versions.wantsStamps && versions.stampMode === 'required')
      return 'the state machine requires stamps, so commands wait until every member has reported support for them';
    if (!versions.lacksTime(versions.active)) return null;
    const lacking = this.#members().filter((member) => {
      const report = this.#negotiation.reportOf(member);
      return report === null || supportIn(report.features).format.max < TIME_FORMAT;
    });
    const names = this.#state.role === 'leader' ? lacking.map(({ id }) => id).join(', ') : '';
    return (
      'the state machine uses time, timers or events, so commands wait until every member has reported support for them' +
      (names === '' ? '' : `, and ${names} may be down or run earlier code`)
    );
  }

  #describeChangeover(): string {
    const why = this.#targets.whyNoChangeover;
    const obstacle = why === null ? this.#absentMembers() : `, but ${why}`;
    return `a restored cluster takes commands once all members run, and \`replicate: 'writes'\` is active${obstacle}`;
  }

  #absentMembers(): string {
    if (this.#state.role !== 'leader') return '';
    const silent = this.#members().filter((member) => this.#negotiation.reportOf(member) === null);
    return silent.length === 0 ? '' : `, but ${silent.map(({ id }) => id).join(', ')} did not answer`;
  }

  /** See `RaftNode.activateVersion`. */
  activate(version: number, options: ActivationOptions & RequestLimits): Promise<void> {
    if (this.#state.role !== 'leader') throw new NotLeader(leaderOf(this.#state));
    const silent = (): string[] => this.#silentMembers().map(({ id }) => id);
    const request = new ActivationRequest(this.#parts.settings.clock, version, options, silent);
    // The members may have been upgraded since an earlier poll, so the call gets a new one.
    if (this.#trial === null && this.#requests.every(({ settled }) => settled)) this.#endPoll();
    this.#requests.push(request);
    this.#actions.schedule(this);
    this.#advance();
    return request.promise;
  }

  afterDrain(): boolean {
    this.#advance();
    const { versions } = this.#parts;
    // The trial of a logged migration holds all its writes, so an idle group must not keep that of a dry run.
    const isUnwanted = this.#poll === null && versions.manifests?.logged !== undefined;
    if (isUnwanted || this.#passed?.lastIndex !== this.#state.log.lastIndex) this.#passed = null;
    const before = versions.takeChange();
    if (before !== null) this.#actions.emit('version-activated', { before, active: versions.active });
    return this.#hasWork();
  }

  stop(): void {
    const { stopped } = this.#parts.replica;
    if (this.#retryTimer.isRunning) this.#parts.versions.failedTrial = NO_FAILED_TRIAL;
    this.#endPoll();
    this.#failAll(stopped === undefined ? new NotLeader(null) : new Closed(stopped));
  }

  #hasWork(): boolean {
    return this.#requests.length > 0 || this.#poll !== null || this.#targets.mayActivateUnasked;
  }

  #advance(): void {
    if (!this.#hasWork()) return;
    const { role, hardState, appliedIndex } = this.#state;
    if (role !== 'leader' || hardState.term !== this.#term) {
      this.#endPoll();
      this.#term = hardState.term;
      this.#appended = null;
      this.#passed = null;
      this.#deferredAt = null;
    }
    if (role !== 'leader') {
      if (this.#requests.length > 0) this.#failAll(new NotLeader(leaderOf(this.#state)));
      return;
    }
    if (this.required === null || appliedIndex < (this.#appended?.index ?? 0)) return;
    this.#requests = this.#requests.filter((request) => !this.#settleIfDecided(request));
    if (this.#trial?.isRunning === true) return;
    const [call] = this.#requests;
    const target = call === undefined ? this.#targets.unasked() : this.#targets.of(call);
    // A report that rules out the first activation of a new or restored cluster also releases its commands.
    if (target === null && this.#poll !== null && this.#isNewOrRestored) this.#actions.input(() => {});
    if (target === null) this.#endPoll();
    else this.#pollFor(target);
  }

  /** @returns true if the call has ended. */
  #settleIfDecided(call: ActivationRequest): boolean {
    const refusal = refusalOfCall(call, this.#targets.of(call), this.#parts.versions, this.#state.self.id);
    if (refusal !== null) call.fail(refusal);
    else if (isMet(call, this.#targets.of(call), this.#parts.versions)) call.succeed();
    else if (!call.settled && this.#poll !== null && sameTarget(this.#poll, this.#targets.of(call))) {
      const lacking = this.#membersLacking(this.#poll);
      const why = `${notReached(this.#poll)}: ${lacking.map(({ id, why }) => `${id} ${why}`).join('; ')}`;
      const ids = lacking.map(({ id }) => id);
      if (ids.length > 0) call.fail(new ActivationRefused(why, ids, { reason: 'unsupported-version' }));
    }
    return call.settled;
  }

  #pollFor(target: Target): void {
    const poll = this.#poll;
    const isComplete = poll !== null && this.#silentMembers().length === 0;
    const isOutdated = isComplete && this.#trial === null && this.#clock.now() - poll.beganAt > poll.limitMs;
    if (poll === null || !sameTarget(poll, target) || isOutdated) {
      this.#endPoll();
      const limitMs = isOutdated ? 2 * poll.limitMs : this.#state.options.electionTimeoutMaxMs;
      const round = this.#negotiation.beginRound();
      this.#poll = { ...target, round, beganAt: this.#clock.now(), limitMs, queries: 0 };
      this.#askSilentMembers(this.#poll);
      // This replica's own report is already there, and may decide the poll.
      this.#advance();
    } else if (isComplete && this.#membersLacking(poll).length === 0) {
      this.#onAgreed(poll);
    } else this.#endTrial();
  }

  /** Called for as long as every member supports the poll's version, until that is appended. */
  #onAgreed(poll: Poll): void {
    const { version } = poll;
    const { versions } = this.#parts;
    const passed = this.#passed;
    const hasPassed = passed?.lastIndex === this.#state.log.lastIndex && sameTarget(passed, poll);
    const calls = this.#callsFor(poll);
    const migration = hasPassed ? 'none' : versions.migrationTo(version, poll.plan);
    if (migration === 'triable') {
      this.#prepareTrial(poll);
      return;
    }
    const dryRuns = calls.filter(({ options }) => options.dryRun === true);
    const why = `every member supports version ${version}, but the state machine has no tryMigrate() hook with which to try its migration`;
    for (const call of dryRuns) {
      if (migration === 'none') call.succeed();
      else call.fail(new ActivationRefused(why, [], { reason: 'no-trial-hook' }));
    }
    if (dryRuns.length > 0) this.#advance();
    // The entry gets the stamp of its trial, because a migration can fail for one seed and pass for another.
    else if (hasPassed) this.#append(poll, passed.stamp, passed.content);
    else this.#append(poll, this.#stampFor(poll));
  }

  #prepareTrial(poll: Poll): void {
    // A trial holds all commands, and so would keep the transaction from committing.
    if (this.#isDeferred(poll)) this.#endTrial();
    else {
      this.#trial ??= this.#newTrial(poll);
      for (const call of this.#callsFor(poll)) call.joinTrial();
      this.#trial?.startIfReady();
    }
  }

  /** The wait is bounded, because transactions can follow each other without a gap, and a call must not time out for it. */
  #isDeferred(poll: Poll): boolean {
    if (!this.#parts.versions.migrations?.hasOpenTransaction?.()) return false;
    const halfTimeouts = this.#callsFor(poll).map(({ options }) => options.timeoutMs / 2);
    this.#deferredAt ??= this.#clock.now();
    return this.#clock.now() - this.#deferredAt < Math.min(TRANSACTIONS_WAIT_MS, ...halfTimeouts);
  }

  #stampFor({ stamped }: Poll): Stamp | undefined {
    return stamped ? newStamp(this.#parts.settings) : undefined;
  }

  #newTrial(poll: Poll): MigrationTrial {
    const { version } = poll;
    const stamp = this.#stampFor(poll);
    const timeouts = this.#callsFor(poll).map(({ options }) => options.timeoutMs);
    const waitMs = Math.max(TRIAL_TIMEOUTS_MIN * this.#state.options.electionTimeoutMaxMs, ...timeouts);
    // This also wakes a quiescent leader, which would send no heartbeats to the followers that its notices wake.
    this.#actions.input((now, core) => core.expectPauses(now, true));
    return new MigrationTrial(this.#state, this.#clock, this.notices, this.#parts, {
      id: poll.round,
      version,
      plan: poll.plan,
      stamp,
      waitMs,
      members: () => this.#members(),
      isDeferred: () => this.#isDeferred(poll),
      onEnded: (outcome) => this.#onTried(poll, outcome, waitMs, stamp),
    });
  }

  #onTried(poll: Poll, outcome: TrialOutcome, waitMs: number, stamp: Stamp | undefined): void {
    const { tookMs, content } = outcome;
    const { version } = poll;
    // A call is extended only while the event loop runs, and the followers then get their heartbeats.
    const extendedMs = Math.max(0, ...this.#callsFor(poll).map((call) => call.extendedMs));
    const isTooSlow = tookMs - extendedMs > waitMs && this.#members().length > 1;
    // A trial that can be interrupted fails once it is too slow.
    const failure = isTooSlow && this.#parts.versions.migrations?.limitTrials ? null : outcome.failure;
    this.#endTrial();
    this.#deferredAt = null;
    poll.beganAt = this.#clock.now();
    if (failure === null && !isTooSlow) {
      this.#passed = { ...poll, lastIndex: this.#state.log.lastIndex, stamp, content };
      this.#parts.versions.passedTrial = { version, tookMs };
    } else {
      const error = failure === null ? tooSlow(poll, tookMs, waitMs) : trialFailed(poll, failure.error);
      const calls = this.#callsFor(poll);
      this.#parts.versions.failedTrial = { version, message: error.message };
      // Space can appear, and other members can be updated, while this leader runs. A trial holds all writes, so it is
      // repeated for at most 1% of the time.
      if (/^SQLITE_(FULL|BUSY)$/.test(String(codeOf(failure?.error))))
        this.#retryTimer.start(Math.max(RETRY_MS_MIN, 100 * tookMs), () => {
          this.#parts.versions.failedTrial = NO_FAILED_TRIAL;
          this.#actions.schedule(this);
          this.#advance();
        });
      for (const call of calls) call.fail(error);
      if (calls.length === 0) this.#actions.emit('activation-failed', { version, error });
    }
    if (!this.#actions.isOver()) this.#advance();
  }

  #callsFor(poll: Poll): ActivationRequest[] {
    return this.#requests.filter((call) => !call.settled && sameTarget(poll, this.#targets.of(call)));
  }

  #endTrial(): void {
    if (this.#trial === null) return;
    this.#trial.end();
    this.#trial = null;
    // Like every input, this causes a drain, which releases the commands and timers that were held.
    this.#actions.input((now, core) => core.expectPauses(now, false));
  }

  /** Asks until the poll ends. The timer also repeats an append that the Raft core refused. */
  #askSilentMembers(poll: Poll): void {
    for (const member of this.#silentMembers()) this.#negotiation.ask(member);
    this.#limitStart();
    const isAwaited = this.#requests.length > 0 || this.pausesProposals;
    const fromMs = this.#state.options.heartbeatIntervalMs;
    const delayMs = backoffMs({ fromMs, toMs: BACKOFF_MAX * fromMs }, isAwaited ? 0 : poll.queries);
    poll.queries += 1;
    this.#timer.start(delayMs, () => {
      this.#isRefused = false;
      this.#advance();
      if (this.#poll === poll) this.#askSilentMembers(poll);
    });
  }

  /** A member that is down must not keep a new cluster from working, unless its state machine requires stamps. */
  #limitStart(): void {
    if (this.#isStartOverdue || !this.#parts.versions.isNew) return;
    const now = this.#clock.now();
    this.#startedAt ??= now;
    if (now - this.#startedAt < START_TIMEOUTS_MAX * this.#state.options.electionTimeoutMaxMs) return;
    const wasPausing = this.pausesProposals;
    this.#isStartOverdue = true;
    if (wasPausing) this.#actions.input(() => {});
  }

  #append(poll: Poll, stamp: Stamp | undefined, parts: readonly Uint8Array[] = []): void {
    if (this.#isRefused) return;
    const versions = this.#targets.versionsOf(poll);
    const manifest = this.#parts.versions.manifests?.manifestOf(versions.stateMachine);
    const payload = encodeActivation({ ...versions, ...(stamp && { stamp }), ...(manifest && { manifest }) });
    this.#actions.input((now, core) => {
      const records = [...parts, payload].map((record) => ({ kind: 'session', payload: record }) as const);
      const result = core.propose(now, records);
      this.#isRefused = !result.accepted;
      if (!result.accepted) return;
      this.#endPoll();
      this.#passed = null;
      const index = result.from + parts.length;
      this.#appended = { index, term: result.term, versions };
      const calls = this.#callsFor(poll);
      this.#requests = this.#requests.filter((one) => !calls.includes(one));
      for (const call of calls) call.inLog = true;
      this.#parts.pending.register(index, result.term, {
        succeed: () => {
          for (const call of calls) call.succeed();
        },
        fail: (error) => {
          for (const call of calls) call.fail(error);
        },
      });
    });
  }

  #members(): MemberId[] {
    const listed = members(currentConfiguration(this.#state));
    const { change } = this.#state;
    if (change === null) return listed;
    const all = [...listed, ...members(change.before), ...change.plan.target.learners];
    return all.filter((member, at) => all.findIndex((one) => sameMember(one, member)) === at);
  }

  /** Returns the members that have not answered the current poll in their current boot. */
  #silentMembers(): MemberId[] {
    const round = this.#poll?.round;
    if (round === undefined) return [];
    return this.#members().filter((member) => (this.#negotiation.reportOf(member)?.round ?? 0) < round);
  }

  #membersLacking(poll: Poll): { readonly id: string; readonly why: string }[] {
    return this.#members().flatMap((member) => {
      const report = this.#negotiation.reportOf(member);
      if (report === null || report.round < poll.round) return [];
      const why = this.#targets.whyLacking(report.features, poll);
      return why === null ? [] : [{ id: member.id, why }];
    });
  }

  #endPoll(): void {
    this.#endTrial();
    this.#timer.stop();
    this.#poll = null;
    this.#isRefused = false;
  }

  #failAll(error: Error): void {
    for (const call of this.#requests.splice(0)) call.fail(error);
  }
}

function tooSlow(target: Target, tookMs: number, waitMs: number): ActivationRefused {
  const why = `took ${Math.ceil(tookMs)} ms, but the followers wait only ${waitMs} ms for the leader. Activate it with a longer timeout`;
  return new ActivationRefused(`${trialOf(target)} ${why}`, [], { reason: 'timed-out' });
}

function trialFailed(target: Target, cause: unknown): ActivationRefused {
  const why = `failed, and nothing was changed: ${messageOf(cause)}`;
  return new ActivationRefused(`${trialOf(target)} ${why}`, [], { reason: 'migration-failed', cause });
}

function trialOf(target: Target): string {
  return `${notReached(target)}: the trial${target.plan ? '' : ' of its migration'}`;
}
