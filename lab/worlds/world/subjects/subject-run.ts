import { InvalidOptions } from '../../../../src/common/errors.ts';
import { messageOf } from '../../../../src/platform/thrown-value.ts';
import { notesOnMildFaults, notesOnSettings } from '../../../model/scenario/network-notes.ts';
import type { Scenario } from '../../../model/scenario/scenario.ts';
import { groupsIn } from '../../../model/scenario/values/selectors.ts';
import type { Violation, WorldObservation } from '../../checkers/checker.ts';
import { vacuousRunChecker } from '../../checkers/liveness/vacuous-run.ts';
import { latenciesOf } from '../../workload/latencies.ts';
import { blameLinks } from '../availability/slow-links.ts';
import type { GroupView } from '../group-view.ts';
import { originOf, verdictOf } from '../results/run-result.ts';
import type { Outcome } from '../scenario-run.ts';
import { Timeline, type TimelineOptions } from '../timeline.ts';
import { Probe, type ProbedCluster } from './probe.ts';
import { COMPARISON_TIMEOUT_MS } from './questions.ts';
import { SubjectChecks } from './subject-checks.ts';

export interface SubjectRunOptions
  extends Pick<TimelineOptions, 'world' | 'random' | 'nowMs' | 'schedule' | 'onInjection'> {
  readonly scenario: Scenario;
  readonly cluster: ProbedCluster;
  readonly onInject?: TimelineOptions['onInject'];
  /** The properties that the caller checks, by their names. */
  readonly properties: Readonly<Record<string, string>>;
}

/** The main group of a subject, unless it has only groups with other names. */
export const MAIN_GROUP = 'default';
const PROBE_INTERVAL_MS = 200;
const START_TIMEOUT_MS = 60_000;
const DIGESTS_AGREE = 'digests-agree';

/**
 * Injects a scenario's timeline into a user's code, and judges the run. It waits only through `schedule`, so it works in
 * simulated and in real time. Each wait ends at the first violation.
 */
export class SubjectRun {
  readonly timeline: Timeline;
  readonly probe: Probe;
  /** See `RunResult.notes`. */
  readonly notes: string[];
  /** The number of steps that have been injected. */
  stepsBegun = 0;
  readonly #options: SubjectRunOptions;
  readonly #checks: SubjectChecks;
  readonly #properties: Map<string, string>;
  #violation: Violation | null = null;
  /** The first reason why the run is inconclusive. A violation takes precedence. */
  #doubt: Violation | null = null;
  #probedUntilMs: number | null = null;
  #hasCompared = false;

  constructor(options: SubjectRunOptions) {
    const { scenario, cluster, schedule, nowMs, properties } = options;
    this.#options = options;
    this.notes = notesOnSettings(scenario);
    this.probe = new Probe(cluster, nowMs);
    this.#checks = new SubjectChecks({
      scenario,
      cluster,
      schedule,
      nowMs,
      probe: this.probe,
      begun: () => this.timeline.begun,
      found: (one) => this.found(one),
    });
    this.#properties = new Map([...Object.entries(properties), ...this.#checks.properties]);
    this.timeline = new Timeline({
      ...options,
      recoveryWithinMs: scenario.expect.recoveryWithinMs,
      onInject: (fired) => {
        this.stepsBegun += 1;
        this.#checks.onInject(fired);
        options.onInject?.(fired);
      },
      onMissed: ({ line }, why) => {
        const missed = `the fault on line ${line} ${why}`;
        if (this.#doubt === null) this.doubt(missed);
        else this.notes.push(missed);
      },
    });
  }

  get isViolated(): boolean {
    return this.#violation !== null;
  }

  get violation(): Violation | null {
    return this.#violation ?? this.#doubt;
  }

  /** Ends the run. */
  found(violation: Omit<Violation, 'atMs'> & { readonly atMs?: number }): void {
    this.#violation ??= blameLinks({ atMs: this.#options.nowMs(), ...violation }, this.#options.scenario);
  }

  /** Keeps the run from passing, but lets it go on. */
  doubt(why: string, checker: string = vacuousRunChecker): void {
    const message = `the run is inconclusive: ${why}`;
    this.#doubt ??= { checker, message, atMs: this.#options.nowMs(), undecided: true };
  }

  /** Takes the events of the main group and of the machines. */
  observe(observation: WorldObservation): void {
    this.timeline.observe(observation);
    this.#checks.observe(observation);
  }

  /** Resolves with false if the condition does not hold in time. */
  async until(condition: () => boolean, withinMs: number): Promise<boolean> {
    const { nowMs, schedule } = this.#options;
    for (const deadlineMs = nowMs() + withinMs; !this.isViolated;) {
      if (condition()) return true;
      if (nowMs() >= deadlineMs) break;
      await new Promise<void>((resolve) => schedule(PROBE_INTERVAL_MS, 'the lab waits', resolve));
    }
    return false;
  }

  /** @throws InvalidOptions if a step names a group that the subject turns out not to have. */
  async waitForStart(): Promise<void> {
    const { scenario, cluster } = this.#options;
    await this.waitUntilReady(START_TIMEOUT_MS, 'their start');
    const problems = scenario.timeline.flatMap((step) =>
      groupsIn(step)
        .filter((group) => !cluster.groups.has(group))
        .map(
          (group) =>
            `${scenario.file}:${step.line}: \`leader of ${group}\`: the program has no such group, but only ${[...cluster.groups.keys()].sort().join(', ')}`,
        ),
    );
    if (problems.length > 0 && !this.isViolated) throw new InvalidOptions(problems);
  }

  async waitUntilReady(withinMs: number, since: string): Promise<void> {
    const { nowMs, world } = this.#options;
    const fromMs = nowMs();
    const isReady = (): boolean => {
      void this.probe.checkReadiness(world.replicas);
      return this.probe.wasReadyBetween(fromMs, Number.POSITIVE_INFINITY);
    };
    if (await this.until(isReady, withinMs)) return;
    const message = `not all instances were ready ${withinMs} ms after ${since} (${this.probe.whyNotReady})`;
    this.found({ checker: 'recovery-within', message, withinMs });
  }

  /** Injects and heals the faults, waits for the recovery, and checks `expect`. */
  async play(): Promise<void> {
    if (this.isViolated) return;
    const { timeline } = this;
    const { scenario, nowMs } = this.#options;
    const beganAtMs = nowMs();
    timeline.start(scenario.timeline);
    this.#keepProbing();
    await this.until(() => false, scenario.durationMs);
    // A fault that had to wait for a leader can outlast the duration.
    await this.until(() => timeline.done, scenario.durationMs);
    const untilMs = nowMs();
    if (this.isViolated) return;
    timeline.healAll();
    await this.#waitForRecovery(timeline.lastHealedAtMs ?? beganAtMs);
    this.#probedUntilMs = nowMs();
    if (this.isViolated) return;
    this.#checks.finish(timeline.injections, { untilMs, nowMs: nowMs() });
    if (scenario.timeline.length > 0 && timeline.injections.length === 0) this.doubt('no fault took effect');
  }

  /**
   * Has the members of each group compare their states at one index.
   *
   * @param hasOwnMachine - Whether a group runs a state machine of the user's, whose states may be impossible to compare.
   */
  async compareDigests(
    hasOwnMachine: (group: string) => boolean = (group) => group === 'machine',
  ): Promise<void> {
    const { cluster, world } = this.#options;
    if (world.replicas.length === 1) return;
    this.#properties.set(
      DIGESTS_AGREE,
      'At the end, all members of each compared group have the same state.',
    );
    for (const [group, view] of cluster.groups) {
      if (this.isViolated) return;
      const { verdict, reason } = await this.#compare(group, view);
      const unknown = `the states of group ${group} were not compared: ${reason}`;
      this.#hasCompared ||= verdict === 'agreed';
      if (verdict === 'diverged')
        this.found({ checker: DIGESTS_AGREE, message: `group ${group} has diverged: ${reason}` });
      // Without a digest() hook, a user's state machine may write equal states as different bytes.
      else if (verdict === 'unknown' && hasOwnMachine(group)) this.notes.push(unknown);
      else if (verdict !== 'agreed') this.doubt(unknown, DIGESTS_AGREE);
    }
  }

  get outcome(): Outcome {
    const { scenario, cluster, nowMs } = this.#options;
    const { violation, timeline, notes } = this;
    const { history } = this.probe;
    const { running, unknown, ...counts } = history.counts();
    const untilMs = this.#probedUntilMs ?? nowMs();
    const isSkipped = (name: string): boolean =>
      name === DIGESTS_AGREE ? !this.#hasCompared : this.#checks.hasSkipped(name);
    const hasVerdict = (name: string): boolean =>
      name === violation?.checker || !(this.isViolated || isSkipped(name));
    const outage = this.#checks.longestOutage(untilMs);
    const excused = violation === null ? this.#checks.excusedOutages(untilMs, timeline.injections) : [];
    return {
      ...originOf(scenario),
      verdict: verdictOf(violation),
      injections: timeline.injections,
      withoutEffect: timeline.withoutEffect,
      leaders: cluster.groups.get(cluster.mainGroup)?.leaderships ?? [],
      operations: { ...counts, unknown: unknown + running },
      latencies: latenciesOf(history.operations),
      longestCommitStallMs: this.#checks.longestOutage(untilMs, [])?.durationMs ?? 0,
      longestUnavailableMs: outage?.durationMs ?? 0,
      ...(excused.length > 0 && { excusedOutages: excused }),
      probes: { outage: outage === undefined ? null : { fromMs: outage.fromMs, toMs: outage.toMs } },
      checkers: [...this.#properties]
        .filter(([name]) => hasVerdict(name))
        .map(([name, property]) => ({ name, property, passed: name !== violation?.checker })),
      notChecked: [...this.#properties.keys()].filter((name) => !hasVerdict(name)),
      violation,
      shown: null,
      notes: [...notes, ...notesOnMildFaults(scenario, timeline.begun)],
    };
  }

  #keepProbing(): void {
    if (this.#probedUntilMs !== null || this.isViolated) return;
    const { world, schedule } = this.#options;
    this.probe.commit();
    void this.probe.checkReadiness(world.replicas);
    schedule(PROBE_INTERVAL_MS, 'the lab probes', () => this.#keepProbing());
  }

  async #waitForRecovery(healedAtMs: number): Promise<void> {
    const { scenario, nowMs } = this.#options;
    const withinMs = scenario.expect.recoveryWithinMs;
    const atMs = healedAtMs + withinMs;
    await this.until(() => this.#checks.whyNotRecovered(healedAtMs) === null, atMs - nowMs());
    const message = this.#checks.whyNotRecovered(healedAtMs);
    if (message !== null) this.found({ checker: 'recovery-within', message, atMs, withinMs });
    // An instance may have recovered in time, and have failed since.
    await this.waitUntilReady(withinMs, 'the end of the timeline');
  }

  async #compare(group: string, view: GroupView): Promise<{ verdict: string; reason: string }> {
    let answer = { verdict: 'pending', reason: 'the leader did not answer' };
    void this.#options.cluster
      .ask(view.leader() ?? (view.replicas[0] as string), group, 'compare')
      .catch((error) => ({ verdict: 'failed', reason: messageOf(error) }))
      .then((given) => {
        answer = given;
      });
    await this.until(() => answer.verdict !== 'pending', 2 * COMPARISON_TIMEOUT_MS);
    return answer;
  }
}
