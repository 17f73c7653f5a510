import { failsWrites, fillsDisk } from '../../../model/scenario/fault-traits.ts';
import type { BegunStep, FiredStep, Scenario } from '../../../model/scenario/scenario.ts';
import type { Violation, WorldObservation } from '../../checkers/checker.ts';
import { CheckerSet } from '../../checkers/checker-set.ts';
import { DamageRepaired } from '../../checkers/durability/damage-repaired.ts';
import { LeadershipBounds } from '../../checkers/liveness/leadership-bounds.ts';
import { LowDiskSpace } from '../../checkers/liveness/low-disk-space.ts';
import { recoveryAfter } from '../../checkers/liveness/recovery.ts';
import { findUnsettled, settledPeriods, settlingChecker } from '../../checkers/liveness/settling.ts';
import { SnapshotResumed } from '../../checkers/liveness/snapshot-resumed.ts';
import { StorageReopened } from '../../checkers/liveness/storage-reopened.ts';
import { vacuousRunChecker } from '../../checkers/liveness/vacuous-run.ts';
import { longestOutage, type Outage, outages } from '../../workload/availability.ts';
import { expectationsOf } from '../expectations.ts';
import { excuseOutage, LONG_OUTAGE_MS } from '../results/excused-outages.ts';
import type { ExcusedOutage, Injection } from '../results/run-result.ts';
import type { TimelineOptions } from '../timeline.ts';
import { expectationsIn } from './limits.ts';
import type { Probe, ProbedCluster } from './probe.ts';

interface SubjectChecksOptions extends Pick<TimelineOptions, 'schedule' | 'nowMs'> {
  readonly scenario: Scenario;
  readonly cluster: ProbedCluster;
  readonly probe: Probe;
  readonly begun: () => readonly BegunStep[];
  readonly found: (violation: Violation) => void;
}

/** Checks a scenario's `expect` for a subject. The bounds on time apply to each of its groups. */
export class SubjectChecks {
  readonly #options: SubjectChecksOptions;
  readonly #storageReopened = new StorageReopened();
  readonly #lowDiskSpace: LowDiskSpace;
  readonly #checkers: CheckerSet;
  readonly #bounds: LeadershipBounds[] = [];
  /** The periods in which `steps-aside` expects the cluster to refuse writes, and so the probe. */
  readonly #readOnly: { readonly fromMs: number; readonly toMs: number }[] = [];
  #hasSettledPeriod = false;

  constructor(options: SubjectChecksOptions) {
    const { expect, cluster } = options.scenario;
    this.#options = options;
    this.#lowDiskSpace = new LowDiskSpace(cluster.reserveBytes);
    const all = [this.#storageReopened, this.#lowDiskSpace, new SnapshotResumed(), new DamageRepaired()];
    this.#checkers = new CheckerSet(all.filter(({ name }) => expectationsIn(expect).includes(name)));
  }

  get properties(): [name: string, property: string][] {
    const { scenario } = this.#options;
    const names = [vacuousRunChecker, ...expectationsIn(scenario.expect)];
    return [...expectationsOf(scenario, []), ...this.#checkers.results()]
      .filter(({ name }) => names.includes(name))
      .map(({ name, property }) => [name, property]);
  }

  /** Whether the run gave no occasion to check the named property. */
  hasSkipped(name: string): boolean {
    if (name === LeadershipBounds.newLeader || name === LeadershipBounds.stepDown)
      return this.#bounds.every(({ unchecked }) => unchecked.has(name));
    if (name === settlingChecker) return !this.#hasSettledPeriod;
    return this.#checkers.results().some((one) => one.name === name && one.passed === null);
  }

  onInject(fired: FiredStep): void {
    const { scenario, cluster, schedule, begun } = this.#options;
    if (failsWrites(fired.step.fault)) this.#storageReopened.onInject(fired.on);
    if (fillsDisk(fired.step.fault)) this.#onDisksFilled(fired);
    for (const [group, view] of this.#bounds.length === 0 ? cluster.groups : [])
      this.#bounds.push(
        new LeadershipBounds({
          leaders: view,
          expect: scenario.expect,
          schedule,
          begun,
          onViolation: (one) => this.#report(one, group),
        }),
      );
    for (const bounds of this.#bounds) bounds.onInject(fired);
  }

  observe(observation: WorldObservation): void {
    this.#report(this.#checkers.observe(observation));
  }

  whyNotRecovered(healedAtMs: number): string | null {
    const { scenario, cluster, probe } = this.#options;
    const withinMs = scenario.expect.recoveryWithinMs;
    const when = `within ${withinMs} ms after the last fault`;
    if (!probe.wasReadyBetween(healedAtMs, healedAtMs + withinMs))
      return `not all instances were ready ${when} (${probe.whyNotReady})`;
    for (const group of cluster.groups.keys()) {
      const recovery = recoveryAfter(probe.operationsOf(group), healedAtMs);
      if (recovery === null || recovery.durationMs > withinMs)
        return `group ${group} committed nothing ${when}`;
    }
    return null;
  }

  /** Probes that failed in one of the `excused` periods do not count. */
  longestOutage(
    untilMs: number,
    excused = this.#readOnly,
  ): (Outage & { readonly group: string }) | undefined {
    const { cluster, probe } = this.#options;
    const longest = [...cluster.groups.keys()].flatMap((group) => {
      const counted = probe
        .operationsOf(group)
        .filter(
          ({ calledAtMs, outcome }) =>
            outcome?.kind === 'ok' ||
            excused.every(({ fromMs, toMs }) => calledAtMs > toMs || (outcome?.atMs ?? untilMs) < fromMs),
        );
      const outage = longestOutage(counted, untilMs);
      return outage === null ? [] : { ...outage, group };
    });
    return longest.sort((a, b) => b.durationMs - a.durationMs)[0];
  }

  /** Returns the long outages of a run that has passed. A subject owes no service during faults, unless `expect` says so. */
  excusedOutages(untilMs: number, injections: readonly Injection[]): ExcusedOutage[] {
    const { scenario, cluster, probe } = this.#options;
    const why =
      scenario.expect.unavailableAtMostMs === null
        ? 'only `expect.unavailable-at-most` limits the outages of your own code'
        : '`expect` allows it';
    return [...cluster.groups.keys()].flatMap((group) =>
      outages(probe.operationsOf(group), untilMs)
        .filter(({ durationMs }) => durationMs > LONG_OUTAGE_MS)
        .map((outage) => excuseOutage(outage, this.#prefixOf(group) + why, injections)),
    );
  }

  /** `untilMs` is the end of the timeline. */
  finish(injections: readonly Injection[], { untilMs, nowMs }: { untilMs: number; nowMs: number }): void {
    const { scenario, cluster, probe } = this.#options;
    const { unavailableAtMostMs: withinMs, settlesWithinMs } = scenario.expect;
    this.#report(this.#checkers.finish(nowMs));
    const outage = this.longestOutage(nowMs);
    if (outage !== undefined && withinMs !== null && outage.durationMs > withinMs) {
      const message = `nothing was committed for ${outage.durationMs} ms, from ${outage.fromMs} ms on; at most ${withinMs} ms were allowed`;
      this.#report({ checker: 'unavailable-at-most', message, atMs: outage.toMs, withinMs }, outage.group);
    }
    if (settlesWithinMs === null) return;
    const changedAtMs = injections.flatMap(({ atMs, healedAtMs }) => [atMs, healedAtMs ?? atMs]);
    const bounds = { withinMs: settlesWithinMs, unservedAtMostMs: scenario.cluster.electionTimeout.toMs };
    this.#hasSettledPeriod = settledPeriods({ changedAtMs, untilMs }, settlesWithinMs).length > 0;
    for (const [group, { leaderships }] of cluster.groups) {
      const evidence = { changedAtMs, leaderships, operations: probe.operationsOf(group), untilMs };
      this.#report(findUnsettled(evidence, bounds), group);
    }
  }

  #onDisksFilled({ on, step }: FiredStep): void {
    const { scenario, nowMs } = this.#options;
    this.#lowDiskSpace.onInject(on);
    if (scenario.expect.stepsAside && 2 * on.length >= scenario.cluster.replicas)
      this.#readOnly.push({
        fromMs: nowMs(),
        toMs: nowMs() + (step.forMs ?? scenario.durationMs - step.atMs),
      });
  }

  #report(violation: Violation | null, group?: string): void {
    if (violation !== null)
      this.#options.found({ ...violation, message: this.#prefixOf(group) + violation.message });
  }

  #prefixOf(group: string | undefined): string {
    return group !== undefined && this.#options.cluster.groups.size > 1 ? `in group ${group}, ` : '';
  }
}
