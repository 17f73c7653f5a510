import {
  type CoordinationCluster,
  Coordinator,
  type JobOptions,
  type JobRun,
} from '../../../../src/coordination/index.ts';
import { JOB_STEPS_MAX } from '../../../../src/coordination/jobs/job-pacer.ts';
import { JOB_KEY_PREFIX } from '../../../../src/coordination/protocol.ts';
import type { Clock } from '../../../../src/platform/clock.ts';
import { sleep } from '../../../../src/platform/timer.ts';
import type { CoordinationSpec } from '../../../model/scenario/feature-specs.ts';
import type { Scenario } from '../../../model/scenario/scenario.ts';
import type { Bursts } from '../../../worlds/workload/bursts.ts';
import type { ExternalClient } from '../../../worlds/workload/external-clients.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { Driver } from '../../../worlds/world/stage.ts';
import { pick } from '../../generators/families.ts';
import { clockBoundsOf } from '../coordination/checkers/clock-bounds.ts';
import { PausableThread } from '../coordination/pausable-thread.ts';
import { type Attempt, JobOccurrences } from './job-occurrences.ts';
import { JobVotes } from './job-votes.ts';
import { ManualRuns, type RunRequest } from './manual-runs.ts';

interface Options {
  readonly scenario: Scenario;
  readonly spec: CoordinationSpec;
  /** An accurate clock. */
  readonly clock: Clock;
  readonly trueNowMs: () => number;
  readonly random: SimulatedRandom;
  readonly bursts: Bursts;
  readonly connect: (client: number) => ExternalClient;
}

/** The number of the first client, which is above those of the coordination workload's participants. */
const FIRST_CLIENT = 2_500_000;
const YEAR_MS = 365 * 86_400_000;
/** A job follows a wrong date that has been alone for 30 times the time to live, so none lives that long. */
const LIFE_TTLS_MAX = 5;
/** Instances keep crashing and failing for this long after the cluster's faults, which may have allowed few runs. */
const UNREST_MS = 3000;

/**
 * Instances in external clients that schedule one job. Each lives for a few seconds, and then crashes or closes its
 * coordinator. Once the job knows of two clocks, a further instance joins whose date is wrong by a year. In half of the
 * runs the job has a timeout, and some handlers hang. In half, independently, the instances also run it by hand.
 */
export class JobInstances implements Driver {
  readonly checkers: readonly [JobOccurrences, JobVotes, ...ManualRuns[]];
  readonly #votes = new JobVotes();
  readonly #manual: ManualRuns | null;
  /** Whether a manual run from after the faults has yet to end. */
  #awaitsManualRun: boolean;
  readonly #options: Options;
  readonly #intervalMs: number;
  readonly #job: JobOptions;
  /** In a third of the runs the pacer admits one step, so the job's votes and claims wait for each other. */
  readonly #stepsMax: number | undefined;
  /** Aborts once an occurrence from after the faults has finished, which ends the instances. */
  readonly #ended = new AbortController();
  #calmFrom = Number.POSITIVE_INFINITY;
  #slots = 0;
  #isConfirmed = false;

  constructor(options: Options) {
    const { random } = options;
    const retriesMax = random.integer(0, 3);
    this.#options = options;
    // Scenarios with bulk writers have limits that admit only a few calls at a time.
    this.#intervalMs = options.spec.bulkWriters > 0 ? 1000 : pick(random, [200, 300, 300, 1000]);
    this.#job = {
      catchUpMax: pick(random, [1, 1, 3]),
      overlap: pick(random, ['wait', 'skip'] as const),
      lateMaxMs: pick(random, [1000, 60_000]),
      retriesMax,
      retryDelayMs: 20,
      timeoutMs: random.chance(500) ? pick(random, [100, 300]) : undefined,
      onError: (problem) => this.checkers[0].problems.push(problem),
    };
    const occurrences = new JobOccurrences({ intervalMs: this.#intervalMs, retriesMax });
    this.#manual = random.chance(500) ? new ManualRuns() : null;
    this.#awaitsManualRun = this.#manual !== null;
    this.#stepsMax = random.stream('pacer').chance(333) ? 1 : undefined;
    this.checkers = [occurrences, this.#votes, ...(this.#manual === null ? [] : [this.#manual])];
  }

  get whyStillWriting(): string | null {
    return this.#slots > 0
      ? 'the scheduled job did not finish a new occurrence or manual run, or did not stop,'
      : null;
  }

  start(): void {
    const { scenario, spec, random } = this.#options;
    for (let slot = 1; slot <= (spec.jobs ?? 0); slot += 1) void this.#fill(slot, 0);
    // A slow clock in the cluster keeps the votes of a crashed instance alive, so that its date would count twice.
    if (clockBoundsOf(scenario).slowest >= 0.75) void this.#fill(0, pick(random, [YEAR_MS, -YEAR_MS]));
  }

  onHealed(): void {
    this.#calmFrom = this.#options.clock.wall() + UNREST_MS;
  }

  async #fill(slot: number, offsetMs: number): Promise<void> {
    const { clock, connect, random, spec } = this.#options;
    const { signal } = this.#ended;
    const client = connect(FIRST_CLIENT + slot);
    this.#slots += 1;
    for (let count = 1; !signal.aborted; count += 1) {
      if (offsetMs === 0 || this.#isConfirmed) await this.#live(`j${slot}.${count}`, client, offsetMs);
      await sleep(clock, random.integer(1, this.#isCalm ? 100 : spec.ttlMs), signal);
    }
    await client.close();
    this.#slots -= 1;
  }

  get #isCalm(): boolean {
    return this.#calmFrom <= this.#options.clock.wall();
  }

  async #live(by: string, client: ExternalClient, offsetMs: number): Promise<void> {
    const { clock, random, spec, trueNowMs } = this.#options;
    const thread = new PausableThread({ ...clock, wall: () => clock.wall() + offsetMs }, 1);
    const cluster = thread.connect(client as unknown as CoordinationCluster, trueNowMs);
    const { propose } = cluster;
    let isLastWriteApplied = false;
    cluster.propose = async (command, options) => {
      this.#votes.onCommand(command, clock.wall() + offsetMs);
      if (command[0] !== 'transaction' || !command[2][0]?.[1].startsWith(JOB_KEY_PREFIX))
        return propose(command, options);
      isLastWriteApplied = false;
      const answer = (await propose(command, options)) as readonly [number, boolean];
      isLastWriteApplied = answer[1];
      if (!answer[1]) return answer;
      const record = JSON.parse(command[2][0]?.[2] as string);
      this.#isConfirmed = record.isConfirmed;
      this.#votes.onRecordStored(record, clock.wall());
      return answer;
    };
    const platform = { clock: thread.clock, [JOB_STEPS_MAX]: this.#stepsMax };
    const coordinator = new Coordinator(cluster, { ttlMs: spec.ttlMs, platform });
    const handler = async ({ scheduledFor, token, signal }: JobRun): Promise<void> => {
      const start = { by, scheduledFor: +scheduledFor, token, atMs: trueNowMs(), wall: clock.wall() };
      const attempt: Attempt = { ...start, outcome: null, isSettled: false };
      ((this.#isManual(attempt) && this.#manual) || this.checkers[0]).attempts.push(attempt);
      signal.addEventListener('abort', () => {
        attempt.isSettled =
          attempt.outcome !== null && isLastWriteApplied && signal.reason.message === 'the lock was released';
      });
      await this.#work(attempt, thread, signal);
    };
    const schedule = this.#intervalMs === 1000 ? '* * * * * *' : this.#intervalMs;
    coordinator.jobs.schedule('job', schedule, handler, this.#job);
    void this.#runByHand(by, coordinator, thread.clock);
    await sleep(clock, random.integer(spec.ttlMs / 2, LIFE_TTLS_MAX * spec.ttlMs), this.#ended.signal);
    // After the faults the instances stay, so the job must make progress beside the wrong date.
    if (this.#isCalm) await sleep(clock, 3_600_000, this.#ended.signal);
    if (this.#isCalm || random.chance(500)) await coordinator.close();
    thread.kill();
  }

  #isManual({ scheduledFor }: Attempt): boolean {
    return scheduledFor % this.#intervalMs !== 0;
  }

  async #work(attempt: Attempt, thread: PausableThread, signal: AbortSignal): Promise<void> {
    const { random } = this.#options;
    const isCalm = this.#isCalm;
    await (isCalm ? sleep(thread.clock, 1, signal) : this.#stall(thread, signal));
    if (signal.aborted) return;
    // Every third occurrence keeps failing, and so uses up its retries.
    const fails = (attempt.scheduledFor / this.#intervalMs) % 3 === 0 || random.chance(100);
    attempt.outcome = !isCalm && fails ? 'failed' : 'finished';
    if (attempt.outcome === 'failed') throw new Error('the handler failed');
    if (attempt.scheduledFor > this.#calmFrom && !this.#isManual(attempt) && !this.#awaitsManualRun)
      this.#ended.abort();
  }

  #stall(thread: PausableThread, signal: AbortSignal): Promise<void> {
    const { random, spec } = this.#options;
    if (random.chance(80)) void thread.pause(random.integer(1, 2 * spec.ttlMs), random.chance(500));
    if (this.#job.timeoutMs !== undefined && random.chance(100)) return new Promise(() => {});
    return sleep(thread.clock, pick(random, [1, 50, 200, 2 * this.#intervalMs]), signal);
  }

  /** @param clock - The instance's clock, whose timers end with it. */
  async #runByHand(by: string, { jobs }: Coordinator, clock: Clock): Promise<void> {
    const { random, spec, trueNowMs, bursts } = this.#options;
    while (this.#awaitsManualRun) {
      await sleep(clock, random.integer(1, 6 * spec.ttlMs), this.#ended.signal);
      if (!this.#awaitsManualRun) return;
      const isCalm = this.#isCalm;
      await bursts.make(async () => {
        const request: RunRequest = { by, atMs: trueNowMs(), outcome: null };
        this.#manual?.requests.push(request);
        request.outcome = await jobs.run('job').catch(() => null);
        if (request.outcome !== null)
          request.statuses = await jobs.status({ consistency: 'linearizable' }).catch(() => undefined);
        if (isCalm && request.outcome !== null) this.#awaitsManualRun = false;
      });
    }
  }
}
