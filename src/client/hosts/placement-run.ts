import { AdminFailed, AdminRefused } from '../../common/admin/errors.ts';
import type { InterruptionReason, ReasonOptions } from '../../common/error-reasons.ts';
import { ErrorWithReason, KontikiError } from '../../common/errors.ts';
import { backoffMs } from '../../platform/backoff.ts';
import { keepNames } from '../../platform/copies.ts';
import { messageOf } from '../../platform/thrown-value.ts';
import type { GroupId, NodeId } from '../../raft/identity.ts';
import type { AdminServers } from '../admin/admin-servers.ts';
import type { CallScope } from '../admin/call-scope.ts';
import { HostCaller } from './host-caller.ts';
import { type GroupLayout, healthOf, type Layout, type PlacementProblem } from './layout.ts';
import type { Declines } from './member-plan.ts';
import type { PlacementStep, Plan } from './plan.ts';
import { type CallHost, GroupDeclined, GroupSteps } from './steps.ts';
import { type Placement, summaryOf } from './summary.ts';

/** Reports a step that has ended. */
export interface PlacementProgress {
  readonly step: PlacementStep;
  /** Why the step failed, or null if it succeeded. A failed step is planned again. */
  readonly error: string | null;
  /** The number of steps that have succeeded so far. */
  readonly done: number;
  /** The number of steps that are left in the current plan. Later plans can add more. */
  readonly remaining: number;
}

/** The result of an operation on hosts: the placement at its end, and the number of steps of each kind. */
export interface PlacementResult extends Placement {
  readonly steps: Readonly<Record<PlacementStep['kind'], number>>;
}

/** An operation on hosts has stopped before it reached its goal. It is safe to run it again. */
export class PlacementIncomplete extends ErrorWithReason<'stalled' | InterruptionReason> {
  readonly code = 'KONTIKI_PLACEMENT_INCOMPLETE';
  readonly outcomeKnown = true;
  /** The problems that block the operation. There is at least one. */
  readonly problems: readonly PlacementProblem[];
  constructor(
    problems: readonly PlacementProblem[],
    options: ReasonOptions<'stalled' | InterruptionReason> = { reason: 'stalled' },
  ) {
    const shown = problems
      .slice(0, 3)
      .map(({ group, message }) => (group === null ? message : `group ${group}: ${message}`));
    if (problems.length > shown.length) shown.push(`and ${problems.length - shown.length} more`);
    super(`the operation is not finished: ${shown.join('; ')}`, options);
    this.problems = problems;
  }
}
keepNames({ PlacementIncomplete });

/** Returns what remains to be done. A phase that has steps runs before the phases after it. */
export type Phase = (layout: Layout, declines: Declines) => Plan;

/** An operation gives up after this many rounds without progress, which takes about 20 seconds. */
const STALLED_ROUNDS_MAX = 10;
/** An operation that has reached its goal waits this many rounds, a few seconds, for members to become ready. */
const READINESS_ROUNDS_MAX = 5;
const PAUSE = { fromMs: 100, toMs: 4000, jitter: 'centered' } as const;

/**
 * Runs an operation in rounds: it surveys the hosts, plans, and runs the steps, until nothing is left to plan. It
 * stores nothing and takes no lock. An operation that is run again, or by a second operator, simply plans from what
 * it finds, exactly like the round after a failed step.
 */
export class PlacementRun {
  readonly #servers: AdminServers;
  readonly #scope: CallScope;
  readonly #caller: HostCaller;
  readonly #concurrency: number;
  readonly #onProgress: (progress: PlacementProgress) => void;
  readonly #steps = { transfer: 0, move: 0, open: 0, readmit: 0, cancel: 0, delete: 0, add: 0, remove: 0 };
  readonly #declined = new Set<string>();
  #done = 0;

  constructor(
    servers: AdminServers,
    scope: CallScope,
    concurrency: number,
    onProgress: (progress: PlacementProgress) => void,
  ) {
    this.#servers = servers;
    this.#scope = scope;
    this.#caller = new HostCaller(servers, scope);
    this.#concurrency = concurrency;
    this.#onProgress = onProgress;
  }

  async run(phases: readonly Phase[], validate: (first: Layout) => void): Promise<PlacementResult> {
    const declines = (host: NodeId, group: GroupId): boolean => this.#declined.has(`${host} ${group}`);
    // Progress is a plan that is smaller than ever before. Successful steps are not enough, because two operators
    // with opposite goals could undo each other's steps for ever. Only plans of the same phase and for the same
    // running hosts are comparable, since a plan leaves out the moves that need a host that is down.
    const smallest = new Map<string, number>();
    const stalledRounds = new Map<string, number>();
    const first = await this.#caller.survey();
    validate(first);
    for (let layout = first; ; layout = await this.#surveyAgain()) {
      const surveyed = layout;
      const plans = phases.map((phase) => phase(surveyed, declines));
      const plan = plans.find(({ stepCount }) => stepCount > 0) ?? plans.find(({ size }) => size > 0);
      if (plan === undefined) return { ...summaryOf(await this.#onceReady(layout)), steps: this.#steps };
      const situation = [plans.indexOf(plan), ...layout.up.keys()].join(' ');
      const declinedBefore = this.#declined.size;
      const failures = await this.#runSteps(layout, plan);
      const hasProgressed =
        plan.size < (smallest.get(situation) ?? Infinity) || this.#declined.size > declinedBefore;
      smallest.set(situation, Math.min(plan.size, smallest.get(situation) ?? Infinity));
      if (hasProgressed) stalledRounds.clear();
      let stalls = stalledRounds.get(situation) ?? 0;
      if (!hasProgressed && (!plan.isWaitingForChange || stalls < STALLED_ROUNDS_MAX / 2)) stalls += 1;
      stalledRounds.set(situation, stalls);
      if (stalls >= STALLED_ROUNDS_MAX) {
        const problems = [...(plans.find((one) => one.problems.length > 0)?.problems ?? []), ...failures];
        const undone = { group: null, message: 'its steps are being undone, probably by another operator' };
        throw new PlacementIncomplete(problems.length > 0 ? problems : [undone]);
      }
      if (stalls > 0 || failures.length > 0) await this.#pause(stalls);
    }
  }

  /**
   * Returns the layout to report. After a move or a transfer, members need a heartbeat or two to confirm that they are
   * up to date. The goal has been reached, so a timeout or a failure during this wait does not fail the operation.
   */
  async #onceReady(finished: Layout): Promise<Layout> {
    let layout = finished;
    try {
      for (let round = 0; round < READINESS_ROUNDS_MAX && layout.groups.some(hasUnreadyMember); round += 1) {
        await this.#pause(round);
        layout = await this.#caller.survey();
      }
    } catch (error) {
      if (error !== this.#scope.failure && !(error instanceof KontikiError)) throw error;
    }
    return layout;
  }

  /** Surveys the hosts, and bears with a short loss of contact with all of them. */
  async #surveyAgain(): Promise<Layout> {
    for (let failures = 1; ; failures += 1) {
      try {
        return await this.#caller.survey();
      } catch (error) {
        const isFinal =
          error === this.#scope.failure || error instanceof AdminRefused || !(error instanceof KontikiError);
        if (isFinal) throw error;
        if (failures >= STALLED_ROUNDS_MAX)
          throw new PlacementIncomplete([{ group: null, message: `no host answers: ${error.message}` }]);
        await this.#pause(failures);
      }
    }
  }

  /** Runs the steps of at most `concurrency` groups at a time, and returns the failures. */
  async #runSteps(layout: Layout, plan: Plan): Promise<PlacementProblem[]> {
    const failures = await this.#mark(layout, plan);
    const silent = new Set<NodeId>();
    const queue = plan.steps.entries();
    let remaining = plan.stepCount;
    const work = async (): Promise<void> => {
      for (const [group, steps] of queue) {
        const runner = new GroupSteps(layout, group, this.#callFor(layout, group, silent));
        for (const step of steps) {
          // A move whose leader cannot be reached would only leave an empty copy on its target.
          const isHopeless = step.kind === 'move' && silent.has(group.leader ?? '');
          const error = isHopeless ? `${group.leader} does not answer` : await this.#runStep(runner, step);
          if (error === null) remaining -= 1;
          else failures.push({ group: group.name, message: error });
          this.#onProgress({ step, error, done: this.#done, remaining });
          if (error !== null) break;
        }
      }
    };
    await Promise.all(Array.from({ length: Math.min(this.#concurrency, plan.steps.size) }, work));
    return failures;
  }

  /** A failure does not hold up the steps, because a host with a failing disk must still be emptied. */
  async #mark({ up }: Layout, { marking }: Plan): Promise<PlacementProblem[]> {
    const host = marking && up.get(marking.host);
    if (!marking || !host) return [];
    const { group } = this.#servers.settings;
    try {
      marking.onStart?.();
      await this.#caller.call(host, { operation: 'hosts.mark', arguments: marking.change, group });
      marking.onDone?.();
      return [];
    } catch (error) {
      if (this.#scope.failure !== null) throw this.#scope.failure;
      return [{ group: null, message: `${host.id} did not change its drain mark: ${messageOf(error)}` }];
    }
  }

  /** Returns why the step failed, or null if it succeeded. */
  async #runStep(runner: GroupSteps, step: PlacementStep): Promise<string | null> {
    try {
      await runner.run(step);
      this.#steps[step.kind] += 1;
      this.#done += 1;
      return null;
    } catch (error) {
      if (this.#scope.failure !== null) throw this.#scope.failure;
      if (error instanceof GroupDeclined) this.#declined.add(`${error.host} ${step.group}`);
      return messageOf(error);
    }
  }

  /** @param silent - The hosts that have failed in this round. Without it, each group would wait for a timeout. */
  #callFor({ up }: Layout, { name, clusterIds }: GroupLayout, silent: Set<NodeId>): CallHost {
    return async (id, operation, args) => {
      const host = up.get(id);
      if (host === undefined || silent.has(id)) throw new Error(`${id} does not answer`);
      try {
        return await this.#caller.call(host, {
          operation,
          arguments: args,
          group: name,
          clusterId: clusterIds[0],
        });
      } catch (error) {
        if (error instanceof AdminFailed && error.reason !== 'operation-failed') silent.add(id);
        throw new Error(`${id}: ${messageOf(error)}`);
      }
    };
  }

  #pause(failures: number): Promise<void> {
    // The jitter keeps two operators from correcting the same imbalance at the same moment, again and again.
    return this.#scope.sleep(backoffMs(PAUSE, failures, this.#servers.settings.random));
  }
}

const hasUnreadyMember = (group: GroupLayout): boolean =>
  healthOf(group).problems.some(({ problem }) => problem === 'not-ready');
