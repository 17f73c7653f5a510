import { isDeepStrictEqual } from 'node:util';
import {
  Closed,
  MembershipAborted,
  MembershipRefused,
  NotLeader,
  OutcomeUnknown,
} from '../../src/node/errors.ts';
import type { NodeId } from '../../src/raft/identity.ts';
import type { Index } from '../../src/raft/log/entry.ts';
import { type Configuration, members } from '../../src/raft/membership/configuration.ts';
import { describeChange } from '../faults/membership.ts';
import type { OrderedChange } from './world.ts';

/** The view of a cluster that the operator needs. */
export interface OperatedCluster {
  leader(): NodeId | null;
  /**
   * Requests the change from this replica. Returns null if the replica is down. The promise may never settle.
   */
  ask(replica: NodeId, change: OrderedChange, timeoutMs: number): Promise<Configuration> | null;
  /** Returns this replica's current configuration and commit index, or null if it is down. */
  knows(replica: NodeId): { readonly configuration: Configuration; readonly commitIndex: Index } | null;
  /**
   * Returns the leader's committed configuration, or null if there is no leader or a change is in progress.
   */
  settled(): Configuration | null;
}

export interface OperatorOptions {
  readonly cluster: OperatedCluster;
  readonly nowMs: () => number;
  readonly schedule: (delayMs: number, label: string, callback: () => void) => void;
  /** The time limit for one membership change, including all retries. */
  readonly withinMs: number;
  /** Called with a message when a change exceeds the time limit. The operator then abandons the change. */
  readonly late: (sentence: string) => void;
  /** Called with a message when a replica gives a wrong answer. The operator then abandons the change. */
  readonly wrong: (sentence: string) => void;
}

type OnOver = (passedOver?: Configuration) => void;

const ASK_AGAIN_MS = 100;
/** How long to wait for the leader's response before assuming that the leader is gone. */
const ANSWER_WITHIN_MS = 5_000;

/**
 * Refusals that are temporary: the leader has changed or will, another change will finish, or the new member
 * will start.
 */
const passing: readonly MembershipRefused['reason'][] = [
  'not-leader',
  'change-in-progress',
  'term-not-committed',
  'newcomer-not-heard',
];
/** Refusals that a leader gives for a change that has already been applied, at least in part. */
const soAlready: readonly MembershipRefused['reason'][] = [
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
  /** Whether an earlier attempt may already have applied the current change. */
  #mayBeSo = false;

  constructor(options: OperatorOptions) {
    this.#options = options;
  }

  /**
   * Requests a change and retries until it completes.
   *
   * @param onDone - Called once, when the change completes, times out or becomes obsolete. For an obsolete
   *   change, it receives the configuration of the leader that refused the change.
   */
  change(change: OrderedChange, onOver: OnOver): void {
    this.#lastAnswer = 'no replica answered';
    this.#mayBeSo = false;
    this.#try(change, this.#options.nowMs(), onOver);
  }

  #try(change: OrderedChange, sinceMs: number, onOver: OnOver): void {
    const { cluster, nowMs, schedule, withinMs, late, wrong } = this.#options;
    const settled = cluster.settled();
    if (settled !== null && isSo(change, settled)) {
      onOver();
      return;
    }
    if (nowMs() - sinceMs >= withinMs) {
      const sentence = `the membership change (${describeChange(change)}) requested at ${sinceMs} ms did not complete within ${withinMs} ms: ${this.#lastAnswer}`;
      late(sentence);
      onOver();
      return;
    }
    this.#attempt += 1;
    const attempt = this.#attempt;
    const again = (answer: string, afterMs = ASK_AGAIN_MS): void => {
      // Ignore a response that arrives after this attempt has been superseded.
      if (this.#attempt !== attempt) return;
      this.#attempt += 1;
      this.#lastAnswer = answer;
      schedule(afterMs, 'the operator asks again', () => this.#try(change, sinceMs, onOver));
    };
    const blame = (sentence: string): void => {
      this.#attempt += 1;
      wrong(`the operator asked to ${describeChange(change)}, and ${sentence}`);
      onOver();
    };
    const leader = cluster.leader();
    const asked = leader === null ? null : cluster.ask(leader, change, ANSWER_WITHIN_MS);
    if (leader === null || asked === null) {
      again(leader === null ? 'there is no leader' : `${leader} cannot be reached`);
      return;
    }
    asked.then(
      (configuration) => {
        if (this.#attempt !== attempt) return;
        const lie = lieIn(change, configuration, cluster.knows(leader));
        this.#mayBeSo = true;
        if (lie === null) again(`${leader} reported success`, 0);
        else blame(`${leader} reported success with ${lie}`);
      },
      (error: unknown) => {
        if (this.#attempt !== attempt) return;
        const said = `${leader} answered: ${error instanceof Error ? error.message : String(error)}`;
        if (!this.#mayBeRefused(error)) {
          const known = cluster.knows(leader);
          if (known === null || !isOutdated(change, error, known.configuration)) blame(said);
          else {
            this.#attempt += 1;
            onOver(known.configuration);
          }
          return;
        }
        if (error instanceof OutcomeUnknown) this.#mayBeSo = true;
        again(said);
      },
    );
    schedule(ANSWER_WITHIN_MS, 'the operator waits no longer', () => {
      if (this.#attempt === attempt) this.#mayBeSo = true;
      again(`${leader} did not answer`);
    });
  }

  #mayBeRefused(error: unknown): boolean {
    if (error instanceof MembershipRefused) {
      return passing.includes(error.reason) || (this.#mayBeSo && soAlready.includes(error.reason));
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
 * Whether the change was planned against a configuration that has since been discarded, for example because
 * it was never committed. Such a change names a replica that is not a member, or adds one that already is.
 */
function isOutdated(change: OrderedChange, error: unknown, configuration: Configuration): boolean {
  const isListed = (id: NodeId): boolean => members(configuration).some((one) => one.id === id);
  const { promote, demote, remove, replace, update = [] } = change;
  const taken = [...promote, ...demote, ...remove, ...[...replace, ...update].map(({ id }) => id)];
  const brought = [...change.add, ...change.addLearners, ...replace.map(({ by }) => by)];
  const reason = error instanceof MembershipRefused ? error.reason : null;
  return (
    (reason === 'unknown-member' && !taken.every(isListed)) ||
    (reason === 'already-member' && brought.some(isListed))
  );
}

/**
 * Describes what is wrong with the configuration that a leader returned for a change, or returns null if it
 * is correct.
 */
function lieIn(
  change: OrderedChange,
  answer: Configuration,
  known: ReturnType<OperatedCluster['knows']>,
): string | null {
  if (!isSo(change, answer)) return `configuration ${answer.id}, which does not contain the requested change`;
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

/** Returns the log index of a configuration, whose id is the `index.term` of its entry. */
function indexOf({ id }: Configuration): Index {
  return Number.parseInt(id, 10);
}

/** Whether the configuration reflects the change, regardless of which request caused that. */
export function isSo(change: OrderedChange, { voters, outgoing, learners }: Configuration): boolean {
  const says = ({ id, metadata }: NonNullable<OrderedChange['update']>[number]): boolean =>
    [...voters, ...learners].some((one) => one.id === id && isDeepStrictEqual(one.metadata, metadata));
  const votes = (id: NodeId): boolean => voters.some((member) => member.id === id);
  const learns = (id: NodeId): boolean => learners.some((member) => member.id === id);
  return (
    outgoing.length === 0 &&
    change.add.every(votes) &&
    change.promote.every(votes) &&
    (change.update ?? []).every(says) &&
    change.addLearners.every((id) => learns(id) || votes(id)) &&
    change.demote.every((id) => learns(id) && !votes(id)) &&
    change.remove.every((id) => !learns(id) && !votes(id)) &&
    change.replace.every(({ id, by }) => !learns(id) && !votes(id) && (votes(by) || learns(by)))
  );
}
