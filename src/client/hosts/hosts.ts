import { AdminFailed, AdminRefused } from '../../common/admin/errors.ts';
import { InvalidOptions } from '../../common/errors.ts';
import { assertOptions, isId, requestOptions } from '../../common/option-checks.ts';
import type { NodeId } from '../../raft/identity.ts';
import {
  aBoolean,
  aFunction,
  anInteger,
  expecting,
  type OptionTable,
  validateOptions,
} from '../../raft/option-validation.ts';
import type { CallScope } from '../admin/call-scope.ts';
import type { GroupCaller } from '../admin/group-caller.ts';
import { HostCaller } from './host-caller.ts';
import { planLeaderBalance, planLeaderDrain } from './leader-plan.ts';
import { planEvacuation, planRebalance } from './member-plan.ts';
import {
  type Phase,
  PlacementIncomplete,
  type PlacementProgress,
  type PlacementResult,
  PlacementRun,
} from './placement-run.ts';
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

/** Half of the calls that a host runs at a time, which leaves room for a second operator. */
const CONCURRENCY_MAX = 128;

/**
 * Operations on all groups of a set of `RaftHost`s (see docs/groups.md). The hosts are the client's `members`, and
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
    return this.#run(options, [planLeaderBalance]);
  }

  /**
   * Transfers a host's leaderships to the other hosts, and checks that every group has a quorum without it. A later
   * election can make it a leader again, so stop it soon.
   *
   * @throws AdminRefused (`unknown-member`) if the host neither answers nor is a member of any group.
   */
  async drain(host: NodeId, options: DrainOptions = {}): Promise<PlacementResult> {
    assertArguments({ host }, options, { ...placementOptions, replicas: aBoolean });
    let isKnown = false;
    const phase: Phase = (layout, declines) => {
      // A misspelled id must not be reported as a host that is safe to stop.
      isKnown ||= layout.hosts.some(({ id }) => id === host);
      if (!isKnown) {
        const ids = layout.hosts.map(({ id, address }) => id || address).join(', ');
        throw new AdminRefused(`no group lists ${host}; the hosts are ${ids}`, { reason: 'unknown-member' });
      }
      return options.replicas ? planEvacuation(layout, declines, host, null) : planLeaderDrain(layout, host);
    };
    return this.#run(options, [phase]);
  }

  /**
   * Moves every replica of `host`, which may be down, to the host `by`. Where `by` is a member already, another host
   * takes the replica. Without `by`, the host has lost its data and gets its own replicas back.
   */
  async replace(host: NodeId, by: NodeId = host, options: PlacementOptions = {}): Promise<PlacementResult> {
    assertArguments({ host, by }, options, placementOptions);
    return this.#run(options, [(layout, declines) => planEvacuation(layout, declines, host, by)]);
  }

  /**
   * Moves replicas until all hosts have equally many, deletes the old copies, and then balances the leaders. It also
   * finishes interrupted moves, and opens the replicas that a member has lost. All hosts must be up.
   */
  async rebalance(options: PlacementOptions = {}): Promise<PlacementResult> {
    assertOptions(options, placementOptions);
    return this.#run(options, [planRebalance, planLeaderBalance]);
  }

  #run(options: PlacementOptions, phases: readonly Phase[]): Promise<PlacementResult> {
    const { concurrency = 4, onProgress = () => {} } = options;
    return this.#within(options, async (scope) => {
      const conflict = await this.#caller.conflictOfHosts(scope);
      if (conflict !== null) throw conflict;
      return new PlacementRun(this.#caller.servers, scope, concurrency, onProgress)
        .run(phases)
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
