import { types } from 'node:util';
import { AdminFailed, AdminRefused } from '../../common/admin/errors.ts';
import {
  Closed,
  KontikiError,
  NotLeader,
  OutcomeUnknown,
  Overloaded,
  ProposalDropped,
} from '../../common/errors.ts';
import { type RequestOptions, refusalOf } from '../../common/requests/request.ts';
import type { NodeStatus } from '../../common/status/node-status.ts';
import { backoffMs } from '../../platform/backoff.ts';
import type { ClusterId, GroupId, NodeId } from '../../raft/identity.ts';
import { members } from '../../raft/membership/configuration.ts';
import { isOptions } from '../../raft/option-validation.ts';
import type { DialledReplica } from '../../transport/client-channel.ts';
import type { Exchange } from './admin-link.ts';
import { type AdminServers, isUnreachable } from './admin-servers.ts';
import { CallScope } from './call-scope.ts';
import { type Answered, Survey } from './survey.ts';
import {
  areDisjoint,
  conflictOf,
  findTargets,
  type Identify,
  identifyHost,
  identifyReplica,
  type Target,
} from './targets.ts';

/** How to make one admin call, over all its attempts. */
export interface CallPlan {
  readonly operation: string;
  /**
   * Where the call runs: on the leader (the default), on a member with this id, or on the server at this address,
   * which need not have the group. A function chooses the server of each attempt, and is asked again if that one is silent.
   */
  readonly on?: NodeId | DialledReplica | (() => Promise<DialledReplica>) | undefined;
  /** Whether a follower may stand in for a leader that does not answer. */
  readonly acceptsFollower?: boolean;
  /** Whether the call changes the cluster, so that a lost answer leaves its outcome unknown. */
  readonly changes: boolean;
  /** Whether the deadline moves back by one timeout when the server reports that open-ended work has begun. */
  readonly doublesTimeout?: boolean;
  /** If present, the call has at least this much time left after each object that the server sends as its progress. */
  readonly afterProgressMs?: number | undefined;
  /**
   * Returns the arguments of an attempt. The operation must be safe to repeat.
   *
   * @param before - Null unless an earlier attempt may have taken effect, and then its replica's status before it.
   * @param on - The replica that gets the attempt.
   */
  arguments?(before: NodeStatus | null, on: NodeId): object;
  /** Returns the call's result if the leader's status shows that an earlier attempt has succeeded. */
  recover?(before: NodeStatus, leader: NodeStatus): unknown;
}

/**
 * Makes the admin calls for one group. Before each attempt it asks the members for their status, to find the leader
 * and to learn of changed members. Admin calls are rare, so that is simpler than following the cluster all the time.
 */
export class GroupCaller {
  readonly servers: AdminServers;
  readonly group: GroupId;
  readonly #scopes = new Set<CallScope>();
  /** The members of the latest configuration seen. */
  #members: readonly DialledReplica[] = [];
  /** The cluster on which the first call ran. Later calls run on no other. */
  #clusterId: ClusterId | null = null;
  readonly #parent: GroupCaller | null;
  /** The cluster that the `clusterId` option demands. It does not apply to the client's other groups. */
  readonly #pin: ClusterId | undefined;
  #areHostsRelated = false;
  #isClosed = false;

  constructor(servers: AdminServers, group: GroupId, parent: GroupCaller | null) {
    this.servers = servers;
    this.group = group;
    this.#parent = parent;
    this.#pin = group === servers.settings.group ? servers.settings.clusterId : undefined;
  }

  /** Starts the scope of a call. The caller must end it. */
  open(options: RequestOptions, defaultTimeoutMs = this.servers.settings.requestTimeoutMs): CallScope {
    const lineage = this.#lineage;
    if (lineage.some((caller) => caller.#isClosed)) throw new Closed(null, 'client');
    const refused = refusalOf(
      options,
      (_, why, reason) => new AdminFailed(`the call was not started: ${why}`, reason),
    );
    if (refused !== null) throw refused;
    const { timeoutMs = defaultTimeoutMs, signal } = options;
    const scope = new CallScope(this.servers.settings.clock, { timeoutMs, signal });
    for (const caller of lineage) {
      caller.#scopes.add(scope);
      scope.onEnd(() => caller.#scopes.delete(scope));
    }
    return scope;
  }

  /** Asks the members for their status. Without `isEnough`, it waits for all of them. */
  async survey(scope: CallScope, isEnough?: (survey: Survey) => boolean): Promise<Survey> {
    const survey = new Survey(this.servers, this.group);
    const seeds = [...this.servers.settings.members, ...this.#members];
    await survey.run(seeds, scope, () => isEnough?.(survey) ?? false, isEnough ? PATIENCE_MS : null);
    const [latest] = survey.answersOf(this.#clusterOf(survey));
    if (latest !== undefined) this.#members = members(latest.status.configuration);
    return survey;
  }

  /** Returns why the endpoints leave the group's cluster in doubt, or null if they do not. */
  async conflict(scope: CallScope): Promise<AdminRefused | null> {
    const targets = await this.#targets(identifyReplica(this.servers, this.group), scope);
    return conflictOf(targets, { clusterId: this.#pin });
  }

  /**
   * Like `conflict`, for all groups of the hosts. Related hosts stay so, even if a move separates their groups.
   *
   * @param isForOneHost - Whether the operation names a host, and affects only that host and its groups' leaders.
   */
  async conflictOfHosts(scope: CallScope, isForOneHost = false): Promise<AdminRefused | null> {
    const { settings } = this.servers;
    if (this.#areHostsRelated || (settings.allowUnrelatedHosts && settings.clusterId === undefined))
      return null;
    const targets = await this.#targets(identifyHost(this.servers), scope);
    const conflict = conflictOf(targets, settings);
    this.#areHostsRelated = conflict === null && targets.length > 0;
    return isForOneHost && settings.clusterId === undefined && areDisjoint(targets) ? null : conflict;
  }

  /**
   * Runs a call until it has a final outcome. Yields its data, and returns its result. A `null` from the server means
   * that open-ended work has begun, and lifts the timeout. After the first bytes, a failed attempt is not repeated.
   */
  async *call(
    plan: CallPlan,
    options: RequestOptions,
    defaultTimeoutMs?: number,
  ): AsyncGenerator<unknown, unknown> {
    const scope = this.open(options, defaultTimeoutMs);
    const { settings } = this.servers;
    let before: NodeStatus | null = null;
    const backoff = {
      fromMs: settings.reconnectFromMs,
      toMs: Math.min(settings.reconnectToMs, PAUSE_MS_MAX),
    };
    let isUncertain = false;
    let why = '';
    try {
      for (let failures = 0; scope.failure === null; failures += 1) {
        if (failures > 0) await scope.sleep(backoffMs(backoff, failures - 1, settings.random));
        const on = typeof plan.on === 'function' ? await plan.on() : plan.on;
        if (scope.failure !== null) break;
        const route =
          typeof on === 'object'
            ? { ...on, status: null }
            : await this.#route(on, scope, plan.acceptsFollower);
        if (typeof route === 'string') {
          if (scope.failure === null || why === '') why = route;
          continue;
        }
        const recovered = before && route.status ? plan.recover?.(before, route.status) : undefined;
        if (recovered !== undefined) return recovered;
        const { id, address, status } = route;
        const request = {
          operation: plan.operation,
          group: this.group,
          arguments: plan.arguments?.(before, id),
        };
        const exchange = this.servers.start(
          { id, address },
          { ...request, clusterId: status?.clusterId },
          scope,
        );
        exchange.failsIfSilent = typeof plan.on === 'function';
        const attempt = { hasBytes: false };
        try {
          return yield* relay(exchange, scope, plan, attempt);
        } catch (error) {
          if (!(error instanceof KontikiError) || attempt.hasBytes) throw error;
          const isRetried = isTransient(error) || (isUncertain && reasonOf(error) === 'transfer-in-progress');
          if (!isRetried && error !== scope.failure) throw error;
          if (
            plan.changes &&
            (error === scope.failure ? exchange.isSent : mayHaveRun(plan, exchange, error))
          ) {
            isUncertain = true;
            before ??= status;
          }
          why = `${id || address}: ${error === scope.failure ? 'no answer yet' : error.message}`;
        }
      }
      throw interruption(plan.operation, scope.failure, why);
    } catch (error) {
      throw isUncertain ? afterUncertainAttempt(plan.operation, error) : error;
    } finally {
      scope.end();
    }
  }

  /** Ends the pending calls of this caller, and of those that were derived from it. */
  close(): void {
    this.#isClosed = true;
    for (const scope of [...this.#scopes]) scope.end(new Closed(null, 'client'));
    if (this.#parent === null) this.servers.close();
  }

  get #lineage(): GroupCaller[] {
    return this.#parent === null ? [this] : [this, ...this.#parent.#lineage];
  }

  #clusterOf(survey: Survey): ClusterId | null {
    return this.#clusterId ?? this.#pin ?? survey.clusterId;
  }

  async #targets(identify: Identify, scope: CallScope): Promise<readonly Target[]> {
    const { settings } = this.servers;
    const isCertain = settings.members.length === 1 && settings.clusterId === undefined;
    return isCertain ? [] : (await findTargets(settings, identify, scope)).targets;
  }

  /**
   * Ties this caller to the cluster of its endpoints, however many members another cluster reveals.
   *
   * @throws AdminRefused
   */
  async #chooseCluster(scope: CallScope): Promise<void> {
    if (this.#clusterId !== null) return;
    const targets = await this.#targets(identifyReplica(this.servers, this.group), scope);
    const conflict = conflictOf(targets, { clusterId: this.#pin });
    if (conflict !== null) throw conflict;
    // A round that was cut short may have missed another cluster.
    if (scope.failure === null) this.#clusterId ??= [...(targets[0]?.clusters.keys() ?? [])][0] ?? null;
  }

  /** Returns a ready follower of a leader that has neither answered nor refused this client. */
  #standIn(survey: Survey): Answered | undefined {
    const answers = survey.answersOf(this.#clusterOf(survey));
    const leader = answers[0]?.status.leader?.id;
    const hasReplied = survey.replies.some(
      ({ id, status, error }) => status?.id === leader || (id === leader && error instanceof AdminRefused),
    );
    return hasReplied ? undefined : answers.find(({ status }) => status.notReady === null);
  }

  /**
   * Finds the leader, or the member with this id. Returns why it was not found if a later attempt may succeed.
   *
   * @throws AdminRefused
   */
  async #route(
    member: NodeId | undefined,
    scope: CallScope,
    acceptsFollower = false,
  ): Promise<Answered | string> {
    const find = (survey: Survey): Answered | undefined => {
      const answers = survey.answersOf(this.#clusterOf(survey));
      const id = member ?? answers[0]?.status.leader?.id;
      return answers.find((one) => one.id === id && (member !== undefined || one.status.role === 'leader'));
    };
    // The first replica to answer may be a stray one of another cluster, so the first call waits for a majority.
    const isAgreed = (survey: Survey): boolean =>
      this.#clusterId !== null || 2 * survey.answersOf(survey.clusterId).length > memberCount(survey);
    const [survey] = await Promise.all([
      this.survey(scope, (one) => find(one) !== undefined && isAgreed(one)),
      this.#chooseCluster(scope),
    ]);
    const choose = (): Answered | undefined =>
      find(survey) ?? (acceptsFollower && member === undefined ? this.#standIn(survey) : undefined);
    // The endpoints may have come up between the two questions.
    if (choose() !== undefined) await this.#chooseCluster(scope);
    const found = choose();
    if (scope.failure !== null) return survey.problems.join('; ');
    if (found !== undefined) {
      this.#clusterId ??= found.status.clusterId;
      return found;
    }
    if (survey.refusal !== null) throw survey.refusal;
    const view = survey.answersOf(this.#clusterOf(survey))[0]?.status;
    if (
      view === undefined &&
      2 * survey.answersOf(survey.clusterId).length > memberCount(survey) &&
      survey.clusterId !== null
    ) {
      throw new AdminRefused(
        `the members now belong to cluster ${survey.clusterId}, but this client has used cluster ${this.#clusterOf(survey)}; create a new client`,
        { reason: 'cluster-changed' },
      );
    }
    const wanted = member ?? view?.leader?.id;
    const replies = survey.replies.filter(({ id }) => id === wanted);
    const [{ error = null } = {}] = replies;
    if (
      error instanceof AdminRefused &&
      error.reason !== 'unknown-group' &&
      replies.every((one) => one.error instanceof AdminRefused)
    )
      throw new AdminRefused(`${wanted} refuses admin calls: ${error.message}`, { reason: error.reason });
    if (
      member !== undefined &&
      view?.leader &&
      !members(view.configuration).some(({ id }) => id === member)
    ) {
      const ids = members(view.configuration).map(({ id }) => id);
      throw new AdminRefused(`${member} is not a member; the members are ${ids.join(', ')}`, {
        reason: 'unknown-member',
      });
    }
    return [
      wanted === undefined ? 'no leader is known' : `${wanted} cannot be used`,
      ...survey.problems,
    ].join('; ');
  }
}

/** How long the search for a replica waits for the others, once one member has answered. */
const PATIENCE_MS = 1000;
const PAUSE_MS_MAX = 500;

const memberCount = ({ replies }: Survey): number =>
  new Set(replies.map(({ id, address, status }) => status?.id ?? (id || address))).size;

const reasonOf = (error: KontikiError): unknown => ('reason' in error ? error.reason : undefined);

async function* relay(
  exchange: Exchange,
  scope: CallScope,
  { doublesTimeout, afterProgressMs }: CallPlan,
  attempt: { hasBytes: boolean },
): AsyncGenerator<unknown, unknown> {
  const values = exchange.read();
  try {
    for (let next = await values.next(); ; next = await values.next()) {
      if (next.done) return next.value;
      attempt.hasBytes ||= types.isUint8Array(next.value);
      if (afterProgressMs !== undefined && isOptions(next.value)) scope.extend(afterProgressMs);
      if (next.value === null) scope.liftTimeout(doublesTimeout);
      else yield next.value;
    }
  } finally {
    if (!attempt.hasBytes) scope.restoreTimeout();
    await values.return(undefined);
  }
}

/** Whether another attempt may succeed, on the same replica or on another. */
function isTransient(error: KontikiError): boolean {
  const reason = reasonOf(error);
  if (error instanceof OutcomeUnknown) return reason !== 'timed-out';
  if (error instanceof ProposalDropped) return reason === 'overwritten';
  if (error instanceof NotLeader || error instanceof Closed || error instanceof Overloaded) return true;
  return (
    isUnreachable(error) ||
    reason === 'not-leader' ||
    reason === 'storage-reopened' ||
    (error instanceof AdminRefused && reason === 'unknown-group')
  );
}

function mayHaveRun({ recover }: CallPlan, { isSent, isAnswered }: Exchange, error: KontikiError): boolean {
  if (!isAnswered) return isSent;
  // A transfer fails with `Closed` when the old leader stops, although it may have handed over.
  return !error.outcomeKnown || (error instanceof Closed && recover !== undefined);
}

function interruption(operation: string, failure: KontikiError, why: string): KontikiError {
  if (!(failure instanceof AdminFailed)) return failure;
  const { message, reason, cause } = failure;
  return new AdminFailed(`${operation}: ${message}${why === '' ? '' : `; ${why}`}`, { reason, cause });
}

/**
 * The error of a retry says nothing about an earlier attempt, which may still be on its way, or whose effect a later
 * change may have overwritten.
 */
function afterUncertainAttempt(operation: string, error: unknown): unknown {
  if (!(error instanceof KontikiError && error.outcomeKnown)) return error;
  const reason = reasonOf(error);
  // The leader tries a migration only once it has applied its whole log, so no earlier attempt can still commit.
  if (reason === 'migration-failed') return error;
  return new OutcomeUnknown(`${operation} may or may not take effect: ${error.message}`, {
    reason: reason === 'timed-out' || reason === 'aborted' ? reason : 'retry-failed',
    cause: error,
  });
}
