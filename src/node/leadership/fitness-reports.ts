import { backoffMs } from '../../platform/backoff.ts';
import type { Clock } from '../../platform/clock.ts';
import { compareFitness, FULLY_FIT, fitnessOf, gradeOf, reportOf } from '../../raft/election/fitness.ts';
import { type FitnessReport, Grade } from '../../raft/election/state.ts';
import { type MemberId, type NodeId, type ReplicaId, sameMember } from '../../raft/identity.ts';
import type { Term } from '../../raft/log/entry.ts';
import { isVoter, members } from '../../raft/membership/configuration.ts';
import { currentConfiguration, selfIsVoter } from '../../raft/membership/membership.ts';
import { isInContact } from '../../raft/replication/presence.ts';
import { type Progress, progressOf } from '../../raft/replication/progress.ts';
import type { RaftState } from '../../raft/state.ts';
import type { LocalFiles } from '../../storage/local-files.ts';
import type { BootActions } from '../base/boot.ts';
import type { BootService } from '../base/service.ts';
import type { Negotiation } from '../negotiation/negotiation.ts';
import { type BacklogGate, BacklogHandicap, type HeldCommands } from './backlog-handicap.ts';
import {
  encodeReport,
  encodeTerm,
  HEIR_TOPIC,
  parseReport,
  parseTerm,
  REPORT_TOPIC,
} from './fitness-messages.ts';
import { QuorumProbe } from './quorum-probe.ts';

/** Reports have no receipt, so a follower repeats its latest one less and less often. */
const REPEAT_MAX_MS = 60_000;
/**
 * The share of the time above which a state machine counts as busy. A follower below it is at least twice as
 * fast as needed.
 */
const BUSY_SHARE = 0.5;

interface FitnessParts {
  readonly negotiation: Negotiation;
  readonly gate: BacklogGate;
  readonly held: HeldCommands;
  readonly input: BootActions['input'];
  /** Absent if the storage cannot measure its disk on demand. */
  readonly files: Pick<LocalFiles, 'measureSpace'> | undefined;
}

/**
 * Tells a leader how fit its followers are to lead (raft/election/fitness.ts).
 *
 * Fully fit members send nothing. A follower that is less fit reports that by itself, so that a closing
 * leader knows at once whom to pass over. A leader that is less fit asks its followers once per
 * `electionTimeoutMinMs`. Nothing here sets a timer, so a quiescent group stays quiescent.
 *
 * A storage measures its disk only when it writes, and a leader with a nearly full disk sends no more entries. Such a leader
 * therefore asks its followers to measure theirs before they answer (raft/election/stalled-leader.ts). It believes a follower's
 * first report that it is able to lead only if that is such an answer, because any other may have been sent before the follower's disk
 * filled. It believes all later reports, or a follower of 0.13.0, whose answers are not marked, could never say that it has space again.
 */
export class FitnessReports implements BootService {
  readonly #state: RaftState;
  readonly #clock: Clock;
  readonly #parts: FitnessParts;
  readonly #probe: QuorumProbe;
  readonly #backlog: BacklogHandicap;
  /** The latest unrequested report of this follower. */
  #reported: { readonly term: Term; readonly grade: Grade; repeats: number; dueAt: number } | null = null;
  /** The latest time at which this leader has asked each follower, with the follower's boot. */
  readonly #asked = new Map<
    NodeId,
    { readonly boot: number | null; readonly at: number; readonly forSpace: boolean }
  >();
  /** Whether an answer waits for a measurement of the disk. */
  #isMeasuring = false;
  #isStopped = false;
  #isTransferring = false;
  #announced: RaftState['fitness']['heir'] = null;
  /** The readings from which the next answer works out whether the state machine is busy. */
  #lastAnswer = { at: 0, busyMs: 0 };

  constructor(state: RaftState, clock: Clock, parts: FitnessParts) {
    const { negotiation, input } = parts;
    this.#state = state;
    this.#clock = clock;
    this.#parts = parts;
    this.#probe = new QuorumProbe(state, clock, negotiation);
    this.#backlog = new BacklogHandicap(state, clock, parts.gate, parts.held);
    negotiation.handle(REPORT_TOPIC, (from, body) => {
      const parsed = parseReport(body);
      if (parsed === null || parsed.term !== state.hardState.term) return;
      if (state.role === 'leader') this.#onReport(from, parsed.report, parsed.isAboutSpace);
      else if (state.leader !== null && sameMember(state.leader, from)) {
        if (parsed.isAboutSpace) void this.#answerAfterMeasuring(from, parsed.report);
        else this.#answer(from, parsed.report);
      }
    });
    negotiation.handle(HEIR_TOPIC, (_from, body) => {
      const term = parseTerm(body);
      if (term !== null) input((now, core) => core.inherits(now, term));
    });
  }

  /** Runs after every batch, because no event marks a change of fitness. */
  afterDrain(): boolean {
    const state = this.#state;
    // The heir may be down when a transfer begins, and still get a repeated TimeoutNow. It is up when its campaign ends the
    // transfer, which is the last chance to tell it if this replica then closes or reopens.
    const hasTransferEnded = this.#isTransferring && state.leadershipTransfer === null;
    this.#isTransferring = state.leadershipTransfer !== null;
    if (state.fitness.heir !== this.#announced || hasTransferEnded) this.#announceHeir();
    const isBehind = this.#backlog.update();
    if (isBehind !== state.fitness.handicaps.includes('apply-backlog'))
      this.#parts.input((now, core) => core.setHandicap(now, 'apply-backlog', isBehind));
    const grade = gradeOf(state);
    const isFullyFit = grade === Grade.sound && state.options.electionPriority === FULLY_FIT.priority;
    if (state.role === 'leader') {
      if (!isFullyFit) this.#askFollowers();
    } else if (!isFullyFit || this.#reported?.term === state.hardState.term) this.#report(grade);
    return true;
  }

  stop(): void {
    this.#isStopped = true;
  }

  #onReport(from: ReplicaId, report: FitnessReport, hasMeasured: boolean): void {
    if (this.#asksForSpace && !hasMeasured && report.grade !== Grade.unable && !this.#hasReported(from))
      return;
    const { term } = this.#state.hardState;
    this.#parts.input((now, core) => core.fitnessReported(now, from, term, report, this.#backlog.mustStay));
  }

  /** The core forgets all reports when the leader's disk fills. */
  #hasReported(follower: ReplicaId): boolean {
    const progress = progressOf(this.#state, follower);
    return progress !== undefined && reportOf(this.#state, progress) !== undefined;
  }

  #announceHeir(): void {
    const { heir } = this.#state.fitness;
    this.#announced = heir;
    const to = members(currentConfiguration(this.#state)).find(({ id }) => id === heir?.id);
    if (heir !== null && to !== undefined)
      this.#parts.negotiation.send(to, HEIR_TOPIC, encodeTerm(heir.term));
  }

  #askFollowers(): void {
    const state = this.#state;
    const now = this.#clock.now();
    for (const progress of state.progress) {
      if (!this.#isDue(progress, now)) continue;
      for (const id of this.#asked.keys())
        if (!state.progress.some(({ member }) => member.id === id)) this.#asked.delete(id);
      this.#asked.set(progress.member.id, { boot: progress.boot, at: now, forSpace: this.#asksForSpace });
      this.#send(progress.member);
      // Space may have been freed on all disks. The leader must not be the last to know, or it would hand over for nothing.
      if (this.#asksForSpace) void this.#parts.files?.measureSpace();
    }
  }

  /** A follower that has just returned is asked at once, before its group can quiesce. */
  #isDue({ member, boot }: Progress, now: number): boolean {
    const state = this.#state;
    const asked = this.#asked.get(member.id);
    const isRepeat = asked?.boot === boot && asked.forSpace === this.#asksForSpace;
    if (isRepeat && Math.abs(now - asked.at) < state.options.electionTimeoutMinMs) return false;
    return isInContact(state, member) && isVoter(currentConfiguration(state), member);
  }

  #report(grade: Grade): void {
    const { leader, hardState, options } = this.#state;
    if (leader === null || !selfIsVoter(this.#state)) return;
    const now = this.#clock.now();
    if (this.#reported?.term !== hardState.term || this.#reported.grade !== grade)
      this.#reported = { term: hardState.term, grade, repeats: 0, dueAt: now };
    const reported = this.#reported;
    if (now < reported.dueAt) return;
    reported.dueAt =
      now + backoffMs({ fromMs: options.heartbeatIntervalMs, toMs: REPEAT_MAX_MS }, reported.repeats);
    reported.repeats += 1;
    this.#send(leader);
  }

  get #asksForSpace(): boolean {
    return this.#state.role === 'leader' && this.#state.stall.diskNearlyFull;
  }

  async #answerAfterMeasuring(leader: ReplicaId, ofLeader: FitnessReport): Promise<void> {
    if (this.#isMeasuring) return;
    const { term } = this.#state.hardState;
    this.#isMeasuring = true;
    await this.#parts.files?.measureSpace();
    this.#isMeasuring = false;
    if (!this.#isStopped && this.#state.hardState.term === term) this.#answer(leader, ofLeader, true);
  }

  #answer(leader: ReplicaId, ofLeader: FitnessReport, hasMeasured = false): void {
    const { fitness, hardState } = this.#state;
    // An heir that asks, although it claims to be fully fit, has missed the announcement.
    if (fitness.heir?.term === hardState.term && compareFitness(ofLeader, FULLY_FIT) === 0)
      this.#announceHeir();
    if (ofLeader.grade === Grade.handicapped) this.#backlog.onLeaderHandicapped(ofLeader, this.#isBusy);
    this.#send(leader, hasMeasured);
    this.#lastAnswer = { at: this.#clock.now(), busyMs: this.#parts.gate.pace.busyMs };
    if (compareFitness(fitnessOf(this.#state), ofLeader) > 0) this.#probe.probe();
  }

  /** A leader's report says with this whether its log is long. */
  get #isBusy(): boolean {
    if (this.#state.role === 'leader') return this.#backlog.isLong;
    const { at, busyMs } = this.#lastAnswer;
    return this.#parts.gate.pace.busyMs - busyMs > BUSY_SHARE * (this.#clock.now() - at);
  }

  #send(to: MemberId, isAboutSpace = this.#asksForSpace): void {
    const state = this.#state;
    const report = { ...fitnessOf(state), isBusy: this.#isBusy, reachesQuorum: this.#probe.reachesQuorum };
    const body = encodeReport(state.hardState.term, report, isAboutSpace);
    this.#parts.negotiation.send(to, REPORT_TOPIC, body);
  }
}
