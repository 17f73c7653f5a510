import { isDeepStrictEqual } from 'node:util';
import {
  Closed,
  MembershipAborted,
  MembershipRefused,
  NotLeader,
  OutcomeUnknown,
} from '../../../../src/common/errors.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Index } from '../../../../src/raft/log/entry.ts';
import { type Configuration, members } from '../../../../src/raft/membership/configuration.ts';
import { describeChange, namedIn, newcomersOf } from '../../faults/membership.ts';
import type { ResolvedChange } from '../../faults/world.ts';

/**
 * The methods of a cluster that `Operator` uses to request membership changes and to verify their results.
 */
export interface OperatedCluster {
  leader(): NodeId | null;
  /**
   * Sends a membership change request to this replica. Returns null if the replica is down. The promise may
   * never settle.
   */
  requestChange(replica: NodeId, change: ResolvedChange, timeoutMs: number): Promise<Configuration> | null;
  /**
   * Requests a change through the admin API, which finds the leader itself, or returns null to decline. The change
   * must apply only to the configuration `before`, because the network may deliver it long after its call has ended.
   */
  requestRemotely?(change: ResolvedChange, before: Configuration): Promise<Configuration> | null;
  /** Returns this replica's current configuration and commit index, or null if it is down. */
  localConfiguration(replica: NodeId): {
    readonly configuration: Configuration;
    readonly commitIndex: Index;
    readonly appliedIndex?: Index;
  } | null;
  /**
   * Returns the leader's committed configuration, or null if there is no leader or a membership change is in
   * progress.
   */
  settled(): Configuration | null;
}

export interface OperatorOptions {
  readonly cluster: OperatedCluster;
  readonly nowMs: () => number;
  readonly schedule: (delayMs: number, label: string, callback: () => void) => void;
  /** The time limit for one membership change, including all retries. */
  readonly withinMs: number;
  /**
   * Called with a message when a membership change has not completed after `withinMs`. The change is then
   * abandoned.
   */
  readonly onTimeout: (message: string) => void;
  /**
   * Called with a message when a replica responds incorrectly to a membership change request: it refuses a
   * valid change, or reports success for one that is not committed. The change is then abandoned.
   */
  readonly onWrongAnswer: (message: string) => void;
}

type OnDone = (supersededBy?: Configuration) => void;

const RETRY_DELAY_MS = 100;
/**
 * How long to wait for the leader's response to a membership change request before assuming that the leader
 * is gone and retrying.
 */
const RESPONSE_TIMEOUT_MS = 5_000;
/** How long a running leader may take to answer a request whose change it has completed. */
const ANSWER_WITHIN_MS = 2_000;

/**
 * The reasons for refusing a membership change that are temporary and worth a retry: leadership has changed
 * or is not yet established, another change is in progress, or the new member has not started yet or
 * has not been upgraded yet.
 */
const retryableReasons: readonly MembershipRefused['reason'][] = [
  'not-leader',
  'change-in-progress',
  'term-not-committed',
  'newcomer-not-heard',
  'unsupported-version',
];
/**
 * The reasons with which a leader refuses a membership change that has already been applied, at least in
 * part.
 */
const alreadyAppliedReasons: readonly MembershipRefused['reason'][] = [
  'nothing-to-change',
  'already-member',
  'unknown-member',
];

/**
 * Requests membership changes one at a time, as a human operator would. It sends each change to the current
 * leader, and retries after a temporary refusal or an unknown outcome until the committed configuration
 * reflects the change. Because a change can succeed even though its response is lost, the operator checks the
 * configuration before each retry.
 *
 * The operator also verifies the responses: a change reported as complete must match the request and be
 * committed on the replica that reported it, and a valid change must not be refused.
 */
export class Operator {
  readonly #options: OperatorOptions;
  #attempt = 0;
  #lastAnswer = 'no replica answered';
  /** Whether an earlier attempt may already have applied the membership change that is being requested. */
  #mayBeApplied = false;

  constructor(options: OperatorOptions) {
    this.#options = options;
  }

  /**
   * Requests a membership change from the leader, and retries until it completes.
   *
   * @param onDone - Called once, when the change completes, times out or turns out to be obsolete (planned
   *   against a configuration that has since been discarded). For an obsolete change, it receives the
   *   configuration of the leader that refused the change.
   */
  change(change: ResolvedChange, onDone: OnDone): void {
    this.#lastAnswer = 'no replica answered';
    this.#mayBeApplied = false;
    const { cluster, nowMs, schedule, onWrongAnswer } = this.#options;
    const sinceMs = nowMs();
    const before = cluster.settled();
    const response = before && !isApplied(change, before) ? cluster.requestRemotely?.(change, before) : null;
    if (!response) {
      this.#try(change, sinceMs, onDone);
      return;
    }
    response
      .then(
        (answer) => {
          this.#mayBeApplied = true;
          const problem = problemInAnswer(change, answer, null) ?? unrequestedChange(change, before, answer);
          if (problem !== null)
            onWrongAnswer(
              `the operator asked to ${describeChange(change)}, and the admin API reported success with ${problem}`,
            );
        },
        (error: unknown) => {
          this.#mayBeApplied = error instanceof OutcomeUnknown;
        },
      )
      .then(() => schedule(0, 'the operator checks the result', () => this.#try(change, sinceMs, onDone)));
  }

  #try(change: ResolvedChange, sinceMs: number, onDone: OnDone): void {
    const { cluster, nowMs, schedule, withinMs, onTimeout, onWrongAnswer } = this.#options;
    const settled = cluster.settled();
    if (settled !== null && isApplied(change, settled)) {
      onDone();
      return;
    }
    if (nowMs() - sinceMs >= withinMs) {
      const message = `the membership change (${describeChange(change)}) requested at ${sinceMs} ms did not complete within ${withinMs} ms: ${this.#lastAnswer}`;
      onTimeout(message);
      onDone();
      return;
    }
    this.#attempt += 1;
    const attempt = this.#attempt;
    const retry = (answer: string, afterMs = RETRY_DELAY_MS): void => {
      // Do nothing if this attempt at the membership change has already ended, for example because it timed
      // out before its response arrived.
      if (this.#attempt !== attempt) return;
      this.#attempt += 1;
      this.#lastAnswer = answer;
      schedule(afterMs, 'the operator asks again', () => this.#try(change, sinceMs, onDone));
    };
    const reportWrongAnswer = (message: string): void => {
      this.#attempt += 1;
      onWrongAnswer(`the operator asked to ${describeChange(change)}, and ${message}`);
      onDone();
    };
    const leader = cluster.leader();
    const response = leader === null ? null : cluster.requestChange(leader, change, RESPONSE_TIMEOUT_MS);
    if (leader === null || response === null) {
      retry(leader === null ? 'there is no leader' : `${leader} cannot be reached`);
      return;
    }
    response.then(
      (configuration) => {
        if (this.#attempt !== attempt) return;
        const problem =
          problemInAnswer(change, configuration, cluster.localConfiguration(leader)) ??
          unrequestedChange(change, settled, configuration);
        this.#mayBeApplied = true;
        if (problem === null) retry(`${leader} reported success`, 0);
        else reportWrongAnswer(`${leader} reported success with ${problem}`);
      },
      (error: unknown) => {
        if (this.#attempt !== attempt) return;
        const refusal = `${leader} answered: ${error instanceof Error ? error.message : String(error)}`;
        if (!this.#isExpectedRefusal(error)) {
          const known = cluster.localConfiguration(leader);
          if (known === null || !isOutdated(change, error, known.configuration)) reportWrongAnswer(refusal);
          else {
            this.#attempt += 1;
            onDone(known.configuration);
          }
          return;
        }
        if (error instanceof OutcomeUnknown) this.#mayBeApplied = true;
        retry(refusal);
      },
    );
    // After the timeout, the retry would find the change applied, and so hide that this request was never answered.
    const isAnswerOwed = (): boolean => this.#attempt === attempt && this.#hasCompleted(leader, change);
    schedule(ANSWER_WITHIN_MS, 'the operator looks at the leader', () => {
      if (!isAnswerOwed()) return;
      schedule(ANSWER_WITHIN_MS, 'the operator expects an answer', () => {
        if (isAnswerOwed()) reportWrongAnswer(`${leader} completed the change without answering`);
      });
    });
    schedule(RESPONSE_TIMEOUT_MS, 'the operator waits no longer', () => {
      if (this.#attempt === attempt) this.#mayBeApplied = true;
      retry(`${leader} did not answer`);
    });
  }

  #hasCompleted(leader: NodeId, change: ResolvedChange): boolean {
    const { cluster } = this.#options;
    const known = cluster.leader() === leader ? cluster.localConfiguration(leader) : null;
    return (
      known !== null &&
      isApplied(change, known.configuration) &&
      indexOf(known.configuration) <= (known.appliedIndex ?? 0)
    );
  }

  #isExpectedRefusal(error: unknown): boolean {
    if (error instanceof MembershipRefused) {
      return (
        retryableReasons.includes(error.reason) ||
        (this.#mayBeApplied && alreadyAppliedReasons.includes(error.reason))
      );
    }
    return (
      error instanceof OutcomeUnknown ||
      error instanceof MembershipAborted ||
      error instanceof NotLeader ||
      error instanceof Closed
    );
  }
}

/**
 * Whether a membership change was refused because it was planned against a configuration that has since been
 * discarded, for example one that was never committed. Such a change names a replica that is not a member, or
 * adds one that already is.
 */
function isOutdated(change: ResolvedChange, error: unknown, configuration: Configuration): boolean {
  const isListed = (id: NodeId): boolean => members(configuration).some((one) => one.id === id);
  const { promote, demote, remove, replace, update = [] } = change;
  const existing = [...promote, ...demote, ...remove, ...[...replace, ...update].map(({ id }) => id)];
  const reason = error instanceof MembershipRefused ? error.reason : null;
  return (
    (reason === 'unknown-member' && !existing.every(isListed)) ||
    (reason === 'already-member' && newcomersOf(change).some(isListed))
  );
}

/**
 * Describes what is wrong with the configuration that a leader returned as the result of a membership change,
 * or returns null if that configuration is correct.
 */
function problemInAnswer(
  change: ResolvedChange,
  answer: Configuration,
  known: ReturnType<OperatedCluster['localConfiguration']>,
): string | null {
  if (!isApplied(change, answer))
    return `configuration ${answer.id}, which does not contain the requested change`;
  if (known === null) return null;
  const index = indexOf(answer);
  if (index > known.commitIndex) {
    return `configuration ${answer.id}, although its commit index is only ${known.commitIndex}`;
  }
  const { id } = known.configuration;
  if (indexOf(known.configuration) < index || (indexOf(known.configuration) === index && id !== answer.id)) {
    return `configuration ${answer.id}, although its current configuration is ${id}`;
  }
  return null;
}

/**
 * Describes a server whose role changed although the membership change did not name it, or returns null.
 *
 * @param before - The configuration when the change was requested, or null if another change was in progress.
 */
function unrequestedChange(
  change: ResolvedChange,
  before: Configuration | null,
  after: Configuration,
): string | null {
  if (before === null) return null;
  const named = namedIn({ ...change, update: [] });
  const roleIn = ({ voters, learners }: Configuration, id: NodeId): string => {
    if (voters.some((one) => one.id === id)) return 'a voter';
    return learners.some((one) => one.id === id) ? 'a learner' : 'no member';
  };
  const changed = [...members(before), ...members(after)].find(
    ({ id }) => !named.includes(id) && roleIn(before, id) !== roleIn(after, id),
  );
  if (changed === undefined) return null;
  const { id } = changed;
  return `configuration ${after.id}, in which ${id} is ${roleIn(after, id)}, although it was ${roleIn(before, id)} before`;
}

/** Returns the log index of a configuration, whose id is the `index.term` of its entry. */
function indexOf({ id }: Configuration): Index {
  return Number.parseInt(id, 10);
}

/**
 * Whether the configuration contains the result of a membership change and is no longer joint, regardless of
 * which request caused that.
 */
export function isApplied(change: ResolvedChange, { voters, outgoing, learners }: Configuration): boolean {
  const hasMetadata = ({ id, metadata }: NonNullable<ResolvedChange['update']>[number]): boolean =>
    [...voters, ...learners].some((one) => one.id === id && isDeepStrictEqual(one.metadata, metadata));
  const isVoter = (id: NodeId): boolean => voters.some((member) => member.id === id);
  const isLearner = (id: NodeId): boolean => learners.some((member) => member.id === id);
  return (
    outgoing.length === 0 &&
    change.add.every(isVoter) &&
    change.promote.every(isVoter) &&
    (change.update ?? []).every(hasMetadata) &&
    change.addLearners.every((id) => isLearner(id) || isVoter(id)) &&
    change.demote.every((id) => isLearner(id) && !isVoter(id)) &&
    change.remove.every((id) => !isLearner(id) && !isVoter(id)) &&
    change.replace.every(({ id, by }) => !isLearner(id) && !isVoter(id) && (isVoter(by) || isLearner(by)))
  );
}
