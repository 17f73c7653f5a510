import { Overloaded } from '../../../../../../src/common/errors.ts';
import type { Observation } from '../../../../../../src/node/base/observation.ts';
import { codeOf, messageOf } from '../../../../../../src/platform/thrown-value.ts';
import { sleep } from '../../../../../../src/platform/timer.ts';
import type { NodeId } from '../../../../../../src/raft/identity.ts';
import type { ServiceGroup } from '../../../../../../src/service/options.ts';
import type { SqlClient, SqlClientOptions } from '../../../../../../src/sqlite/index.ts';
import { QueueLedger } from '../../../../../worlds/checkers/liveness/queue-ledger.ts';
import {
  noticesWithinMs,
  refusalsChecker,
  whySpaceSufficed,
} from '../../../../../worlds/checkers/liveness/refusal-causes.ts';
import { SteadyMajority } from '../../../../../worlds/world/availability/steady-majority.ts';
import type { Leadership } from '../../../../../worlds/world/group-view.ts';
import { followCalls } from '../../../../../worlds/world/simulated/follow-calls.ts';
import type { Running, ServiceRun } from '../contract.ts';
import { ApplyLags } from './apply-lags.ts';
import type { Demand, DiskRule } from './disk-rule.ts';
import { type SqlCall, SqlCalls } from './sql-calls.ts';

/** The `requestTimeoutMs` of the lab's services. */
const TIMEOUT_MS = 3000;
const PROBE_INTERVAL_MS = 1000;
/** Writes up to this size count as small. A leader that refuses them has no room left. */
const SMALL_BYTES = 64 * 1024;
const NO_DEMAND: Demand = { growthBytes: 0, rewrites: false };

type TimedCall = Pick<SqlCall, 'name' | 'beganAtMs' | 'timeoutMs'>;

/**
 * Judges each `Overloaded`, `SQLITE_FULL` and `SQLITE_BUSY` of a service, and each failed readiness probe of a member.
 *
 * Does not check: the calls of jobs and locks, migrations, or the probe of a client instance.
 */
export class ServiceRefusals {
  readonly #context: ServiceRun;
  readonly #disks: DiskRule;
  readonly #majority: SteadyMajority;
  readonly #sql: SqlCalls;
  readonly #lags: ApplyLags;
  /** It gets no calls or entries, because the workloads of a service come nowhere near the default limits. */
  readonly #ledger: QueueLedger;
  /** The term in which the SQL leader has refused small writes, and when it did so first and last. */
  #full: { readonly term: number; readonly sinceMs: number; lastAtMs: number } | null = null;
  /** When the leader of any group has last stepped down for a documented cause. See `#endsLeadership`. */
  #steppedDownAtMs = Number.NEGATIVE_INFINITY;
  /** The leaderships whose leader has failed to write. */
  readonly #failedLeaderships = new Set<Leadership>();
  #isStopped = false;

  constructor(context: ServiceRun, disks: DiskRule, isHealthy: (machine: NodeId) => boolean) {
    const { cluster, scenario, faultTimes } = context.run;
    const nowMs = (): number => cluster.nowMs;
    this.#context = context;
    this.#disks = disks;
    this.#majority = new SteadyMajority(cluster, { nowMs, changeTimes: faultTimes, isHealthy });
    this.#sql = new SqlCalls(context, (call, error) => this.#judgeSql(call, error));
    this.#lags = new ApplyLags(nowMs);
    this.#ledger = new QueueLedger(scenario, nowMs);
  }

  onSqlClient(db: SqlClient, options: SqlClientOptions): void {
    this.#sql.follow(db, options);
  }

  async onReady({ service, threads, signal }: Running): Promise<void> {
    const { run, spec } = this.#context;
    const follow = (group: ServiceGroup) => (name: string) => {
      const call = { name, beganAtMs: run.cluster.nowMs, timeoutMs: TIMEOUT_MS };
      return ({ error }: { readonly error?: unknown }): void => {
        if (error instanceof Overloaded)
          this.#report(call, error, this.#whyNotOverloaded(call, group, error));
      };
    };
    followCalls(service.kv, ['get', 'put', 'delete', 'transaction'], follow('default'));
    if (spec.machine) followCalls(service.machine(), ['propose', 'read'], follow('machine'));
    while (!this.#isStopped && !signal.aborted && threads.host !== null) {
      const askedAtMs = run.cluster.nowMs;
      const { ok, reason } = await service.readiness();
      if (!ok && !signal.aborted) this.#judgeUnready(service.id, askedAtMs, reason);
      await sleep(threads.app.clock, PROBE_INTERVAL_MS, signal);
    }
  }

  observe(member: NodeId, group: ServiceGroup, observation: Observation): void {
    this.#lags.observe(member, group, observation);
    if (this.#endsLeadership(member, group, observation))
      this.#steppedDownAtMs = this.#context.run.cluster.nowMs;
  }

  sample(): void {
    if (this.#isStopped) return;
    this.#majority.sample();
    this.#lags.sample();
  }

  /** The last checks delete and restore the members' data, which no fault of the timeline shows. */
  stop(): void {
    this.#isStopped = true;
  }

  /**
   * Returns whether a leader tells a successor to campaign, or fails to write to a disk that lacks room. A leader whose write
   * fails reopens its storage as a follower (docs/reference/disk-space.md#limits), too quickly for a sample of its health to
   * see it. Its later failures are those of a follower, so they do not excuse an election that never ends.
   */
  #endsLeadership(member: NodeId, group: ServiceGroup, observation: Observation): boolean {
    if (observation.kind === 'sent') return observation.envelope.message.kind === 'TimeoutNow';
    if (observation.kind !== 'write-failed') return false;
    const { run, viewOf } = this.#context;
    const leadership = viewOf(group)?.leaderships.at(-1);
    if (leadership?.replica !== member || this.#failedLeaderships.has(leadership)) return false;
    this.#failedLeaderships.add(leadership);
    return !this.#disks.hasRoom(member, NO_DEMAND, run.cluster.nowMs);
  }

  #judgeSql(call: SqlCall, error: unknown): void {
    const { members, sinceMs } = this.#majority;
    if (error instanceof Overloaded) this.#report(call, error, this.#whyNotOverloaded(call, 'sql', error));
    else if (codeOf(error) === 'SQLITE_FULL') this.#report(call, error, this.#whyNotFull(call));
    else if (Object(error).extendedCode === 'SQLITE_BUSY')
      this.#report(
        call,
        error,
        this.#sql.whyNotBusy(call, members.length > 0 ? sinceMs : Number.POSITIVE_INFINITY),
      );
  }

  #whyNotOverloaded(call: TimedCall, group: ServiceGroup, { reason }: Overloaded): string | null {
    if (reason !== 'disk-nearly-full')
      return this.#ledger.whyNotOverloaded({ ...call, caller: this, bytes: null }, reason);
    // The call may have gone through a member whose own disk is nearly full (docs/reference/disk-space.md).
    return this.#haveAllRoom(NO_DEMAND, call.beganAtMs)
      ? this.#whySpaceSufficed(call, group, NO_DEMAND, null)
      : null;
  }

  #whyNotFull(call: SqlCall): string | null {
    const { run, viewOf } = this.#context;
    const demand = this.#sql.demandAround(call);
    this.#disks.sample();
    // A fault can keep an old measurement in use for any time, so this counts the largest database of the whole run.
    if (run.cluster.members.every((id) => this.#disks.hasRoom(id, demand, 0)))
      return 'every disk has always had four times the size of the database with this write, plus the log';
    // The statements of a transaction run on the caller's member, and must fit there too (docs/reference/disk-space.md#the-rule).
    if (/^transaction\.(execute|batch)/.test(call.name) && !this.#haveAllRoom(demand, call.beganAtMs))
      return null;
    const term = viewOf('sql')?.leaderships.at(-1)?.term ?? 0;
    if (demand.rewrites || demand.growthBytes > SMALL_BYTES)
      return this.#whySpaceSufficed(call, 'sql', demand, null);
    const { nowMs } = run.cluster;
    // A leader that has accepted writes in between had room again.
    if (this.#full?.term !== term || nowMs - this.#full.lastAtMs > noticesWithinMs(run.scenario))
      this.#full = { term, sinceMs: nowMs, lastAtMs: nowMs };
    this.#full.lastAtMs = nowMs;
    return this.#whySpaceSufficed(call, 'sql', demand, this.#full.sinceMs);
  }

  #whySpaceSufficed(
    { beganAtMs }: TimedCall,
    group: ServiceGroup,
    demand: Demand,
    fullSinceMs: number | null,
  ): string | null {
    const { run, viewOf } = this.#context;
    const roomy = this.#roomyMembers(demand, fullSinceMs ?? beganAtMs);
    return whySpaceSufficed(run.scenario, {
      beganAtMs,
      majority: 2 * roomy.length > run.cluster.replicas.length ? roomy : [],
      sinceMs: this.#majority.sinceMs,
      leadership: viewOf(group)?.leaderships.at(-1),
      leaderIsFullSinceMs: fullSinceMs,
    });
  }

  #haveAllRoom(demand: Demand, atMs: number): boolean {
    const roomy = this.#roomyMembers(demand, atMs);
    return this.#context.run.cluster.members.every((id) => roomy.includes(id));
  }

  /** Returns the healthy members whose disks have had room since the last measurement before `atMs`. */
  #roomyMembers(demand: Demand, atMs: number): NodeId[] {
    const sinceMs = atMs - noticesWithinMs(this.#context.run.scenario);
    this.#disks.sample();
    return this.#majority.members.filter((id) => this.#disks.hasRoom(id, demand, sinceMs));
  }

  /** A member is unready while it has no leader, is catching up, or has no room (docs/guide/service.md#probes-and-shutdown). */
  #judgeUnready(id: NodeId, askedAtMs: number, reason: string): void {
    const { run, groups } = this.#context;
    const dueMs = askedAtMs - noticesWithinMs(run.scenario);
    const { members, sinceMs } = this.#majority;
    const hasSteadyLeader = groups().every(({ leaderships }) => {
      const latest = leaderships.at(-1);
      return latest !== undefined && latest.atMs < dueMs && members.includes(latest.replica);
    });
    if (this.#isStopped) return;
    run.examined.add(refusalsChecker);
    if (sinceMs >= dueMs || !hasSteadyLeader || this.#lags.behindAtMs(id) >= dueMs) return;
    // A group has no leader from then until the next election ends.
    if (this.#steppedDownAtMs >= dueMs) return;
    if (!this.#roomyMembers(NO_DEMAND, askedAtMs).includes(id)) return;
    run.report(
      refusalsChecker,
      `${id} is not ready (${reason}), although it has been healthy, connected to its leaders and up to date since ${Math.round(dueMs)} ms`,
    );
  }

  #report({ name }: TimedCall, error: unknown, why: string | null): void {
    const { examined, report } = this.#context.run;
    if (this.#isStopped) return;
    examined.add(refusalsChecker);
    report(
      refusalsChecker,
      why && `${name}() failed with ${codeOf(error)} (${messageOf(error)}), although ${why}`,
    );
  }
}
