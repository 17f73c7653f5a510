import { AdminFailed, AdminRefused } from '../../common/admin/errors.ts';
import { InvalidOptions } from '../../common/errors.ts';
import { assertOptions, isId, requestOptions } from '../../common/option-checks.ts';
import type { NodeId } from '../../raft/identity.ts';
import { membersWithId, SERVICE_MEMBER } from '../../raft/membership/configuration.ts';
import {
  aBoolean,
  aFunction,
  anInteger,
  expecting,
  type OptionTable,
  required,
  validateOptions,
} from '../../raft/option-validation.ts';
import type { CallScope } from '../admin/call-scope.ts';
import type { GroupCaller } from '../admin/group-caller.ts';
import { releasePhase, retirePhase, stopPhases } from './drain.ts';
import { HostCaller } from './host-caller.ts';
import type { Layout } from './layout.ts';
import { planLeaderBalance } from './leader-plan.ts';
import { planEvacuation, planRebalance, planResize } from './member-plan.ts';
import {
  type Phase,
  PlacementIncomplete,
  type PlacementProgress,
  type PlacementResult,
  PlacementRun,
} from './placement-run.ts';
import { Plan } from './plan.ts';
import { type Placement, summaryOf } from './summary.ts';

export interface HostListOptions {
  /** A limit for the whole operation. Default: none. Each request to a host has the client's `requestTimeoutMs`. */
  readonly timeoutMs?: number | undefined;
  /** Stops the operation. Membership changes that have started are completed by their leaders. */
  readonly signal?: AbortSignal | undefined;
}

export interface PlacementOptions extends HostListOptions {
  /** The maximum number of groups to work on at the same time, from 1 to 128. Default: 4. */
  readonly concurrency?: number | undefined;
  /** Called after each step. If it throws, the operation stops with that error. */
  readonly onProgress?: ((progress: PlacementProgress) => void) | undefined;
}

export interface DrainOptions extends PlacementOptions {
  /** Also moves the host's replicas to the other hosts, so that it can be retired. Default: false. */
  readonly replicas?: boolean | undefined;
}

export interface ReplicaCountOptions extends PlacementOptions {
  /** Allows removing voters, and deleting their copies, in groups that have more. Default: false. */
  readonly shrink?: boolean | undefined;
}

/** Half of the calls that a host runs at a time, which leaves room for a second operator. */
const CONCURRENCY_MAX = 128;

/**
 * Operations on all groups of a set of `RaftHost`s (see docs/reference/groups.md). The hosts are the client's `members`, and
 * the members of the groups that those have. Every operation can be interrupted at any point and run again, and
 * can throw:
 *
 * - `PlacementIncomplete` if it makes no more progress, or was aborted or timed out. `problems` says why.
 * - `AdminFailed` if no host can be reached at the start, or if `list` was aborted or timed out.
 * - `AdminRefused` if the hosts refuse the caller, or are unrelated. `list` reports the latter as `conflict`.
 */
export class Hosts {
  readonly #caller: GroupCaller;

  constructor(caller: GroupCaller) {
    this.#caller = caller;
  }

  /** Lists the hosts and their groups, without waking idle groups. A host that is down is listed with an error. */
  async list(options: HostListOptions = {}): Promise<Placement & { readonly conflict?: string }> {
    assertOptions(options, requestOptions);
    return this.#within(options, async (scope) => {
      const survey = new HostCaller(this.#caller.servers, scope).survey();
      const [layout, conflict] = await Promise.all([survey, this.#caller.conflictOfHosts(scope)]);
      return { ...summaryOf(layout), ...(conflict && { conflict: conflict.message }) };
    });
  }

  /** Transfers leaderships until the hosts that are up lead equally many groups, as far as their members allow. */
  async balanceLeaders(options: PlacementOptions = {}): Promise<PlacementResult> {
    assertOptions(options, placementOptions);
    return this.#run(options, [planLeaderBalance], requireGroups);
  }

  /**
   * Transfers a host's leaderships to the other hosts, and checks that every group has a quorum without it. Other
   * drains then count the host as stopped, and it gets no replicas, until it restarts or is released. With `replicas`,
   * that mark outlasts restarts. An election can still make the host a leader, so stop it soon.
   *
   * @throws AdminRefused (`unknown-member`) if the host neither answers nor is a member of any group.
   */
  async drain(host: NodeId, options: DrainOptions = {}): Promise<PlacementResult> {
    assertArguments({ host }, options, { ...placementOptions, replicas: aBoolean });
    const phases = options.replicas
      ? [retirePhase(host)]
      : stopPhases(host, this.#caller.servers.settings.random);
    let isRecorded = false;
    const watch: Phase = (layout) => {
      isRecorded = layout.up.has(host);
      return new Plan();
    };
    const result = await this.#run(
      options,
      [...phases, watch],
      (layout) => requireHost(layout, host),
      !options.replicas,
    );
    if (isRecorded) return result;
    const message = `${host} is down, so it has not recorded the drain. Other operations cannot see that it is drained.`;
    return { ...result, notes: [{ kind: 'drain-not-recorded', groups: [], message }, ...result.notes] };
  }

  /** Ends the drains of a host, so that it gets replicas and leaders again. It moves nothing. */
  async release(host: NodeId, options: PlacementOptions = {}): Promise<PlacementResult> {
    assertArguments({ host }, options, placementOptions);
    return this.#run(options, [releasePhase(host)], (layout) => requireHost(layout, host), true);
  }

  /**
   * Gives every group `count` voters, spread over the zones, and then balances the leaders. It moves no replica.
   *
   * @throws InvalidOptions if there are fewer hosts, or a group has more voters and `shrink` is not set.
   */
  async setReplicas(count: number, options: ReplicaCountOptions = {}): Promise<PlacementResult> {
    assertOptions({ count }, { count: required(anInteger(1, 63)) });
    assertOptions(options, { ...placementOptions, shrink: aBoolean });
    const { shrink = false } = options;
    const resize: Phase = (layout, declines) => planResize(layout, declines, count, shrink);
    return this.#run(options, [resize, planLeaderBalance], (layout) => {
      requireGroups(layout);
      if (count > layout.hosts.length)
        throw new InvalidOptions([
          `count: ${count} replicas need as many hosts, but ${describeHosts(layout)}`,
        ]);
      const larger = layout.groups.find(({ configuration }) => configuration.voters.length > count);
      // The plan would take each group from other hosts, and so stop most instances of the application.
      if (larger?.configuration.voters.some(({ metadata }) => metadata?.[SERVICE_MEMBER]))
        throw new InvalidOptions([
          'count: every member of a service needs all of its groups; to shrink it, run `kontiki member remove ID...`',
        ]);
      if (larger !== undefined && !shrink)
        throw new InvalidOptions([
          `count: group ${larger.name} has more than ${count} voters; use the option shrink to delete replicas`,
        ]);
    });
  }

  /**
   * Moves every replica of `host`, which may be down, to the host `by`. Where `by` is a member already, another host
   * takes the replica. Without `by`, the host has lost its data and gets its own replicas back.
   *
   * @throws AdminRefused (`unknown-member`) if either id is unknown, or `host` has nothing to replace.
   */
  async replace(host: NodeId, by: NodeId = host, options: PlacementOptions = {}): Promise<PlacementResult> {
    assertArguments({ host, by }, options, placementOptions);
    return this.#run(
      options,
      [(layout, declines) => planEvacuation(layout, declines, host, by)],
      (layout) => {
        requireHost(layout, host);
        // The new host may still be starting, and its endpoint need not have an id.
        if (!layout.hosts.some(({ id }) => id === by || id === '')) requireHost(layout, by);
        const answer = layout.up.get(host);
        const isRepeated = host !== by && answer?.successors?.includes(by) === true;
        if (answer === undefined || isRepeated || answer.copies.length > 0 || isListed(layout, host)) return;
        const message = `${host} has no replicas to replace; name the old host first, and the new one second`;
        throw new AdminRefused(message, { reason: 'unknown-member' });
      },
    );
  }

  /**
   * Moves replicas until all hosts have equally many, deletes the old copies, and then balances the leaders. It also
   * finishes interrupted moves, and opens the replicas that a member has lost. All hosts must be up.
   */
  async rebalance(options: PlacementOptions = {}): Promise<PlacementResult> {
    assertOptions(options, placementOptions);
    return this.#run(options, [planRebalance, planLeaderBalance], requireGroups);
  }

  /** @param validate - Throws if the first survey shows that the operation cannot be what the operator meant. */
  #run(
    options: PlacementOptions,
    phases: readonly Phase[],
    validate: (layout: Layout) => void,
    isForOneHost = false,
  ): Promise<PlacementResult> {
    const { concurrency = 4, onProgress = () => {} } = options;
    return this.#within(options, async (scope) => {
      const conflict = await this.#caller.conflictOfHosts(scope, isForOneHost);
      if (conflict !== null) throw conflict;
      return new PlacementRun(this.#caller.servers, scope, concurrency, onProgress)
        .run(phases, validate)
        .catch((error: unknown) => {
          // `AdminFailed` would claim that nothing has changed.
          if (error !== scope.failure || !(error instanceof AdminFailed)) throw error;
          const reason = error.reason === 'timed-out' ? 'timed-out' : 'aborted';
          throw new PlacementIncomplete([{ group: null, message: error.message }], {
            reason,
            cause: error.cause,
          });
        });
    });
  }

  async #within<T>(
    { timeoutMs, signal }: HostListOptions,
    work: (scope: CallScope) => Promise<T>,
  ): Promise<T> {
    const scope = this.#caller.open({ timeoutMs, signal });
    if (timeoutMs === undefined) scope.liftTimeout();
    try {
      return await work(scope);
    } finally {
      scope.end();
    }
  }
}

const isListed = ({ groups }: Layout, host: NodeId): boolean =>
  groups.some(({ configuration }) => membersWithId(configuration, host).length > 0);

const describeHosts = ({ hosts }: Layout): string =>
  `the hosts are ${hosts.map(({ id, address }) => id || address).join(', ')}`;

/** Refuses a misspelled id, even if an endpoint has it too. Other hosts that are down may hide the host's groups. */
function requireHost(layout: Layout, host: NodeId): void {
  const down = layout.hosts.filter(({ error }) => error !== null);
  const mayBeHidden = down.length > 1 && down.some(({ id }) => id === host);
  if (layout.up.has(host) || isListed(layout, host) || mayBeHidden) return;
  const message = `no group lists ${host}, and no host answers with that id; ${describeHosts(layout)}`;
  throw new AdminRefused(message, { reason: 'unknown-member' });
}

function requireGroups(layout: Layout): void {
  if (layout.groups.length > 0 || layout.up.size < layout.hosts.length) return;
  const message = `no host has a group, so add one that has to the endpoints; ${describeHosts(layout)}`;
  throw new AdminRefused(message, { reason: 'unknown-member' });
}

const aHost = expecting('the id of a host', isId);
const placementOptions = {
  concurrency: anInteger(1, CONCURRENCY_MAX),
  onProgress: aFunction,
  ...requestOptions,
};

function assertArguments<Options>(ids: object, options: Options, table: OptionTable<NoInfer<Options>>): void {
  const problems = Object.entries(ids).flatMap(([name, id]) => aHost(name, id, ids));
  problems.push(...validateOptions<Options>(options, table));
  if (problems.length > 0) throw new InvalidOptions(problems);
}
