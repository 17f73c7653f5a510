import type { Violation, WorldObservation } from '../../checkers/checker.ts';
import { CheckerSet } from '../../checkers/checker-set.ts';
import { DamageRepaired } from '../../checkers/durability/damage-repaired.ts';
import { LeadershipBounds } from '../../checkers/liveness/leadership-bounds.ts';
import { LowDiskSpace } from '../../checkers/liveness/low-disk-space.ts';
import { recoveryAfter } from '../../checkers/liveness/recovery.ts';
import { findUnsettled } from '../../checkers/liveness/settling.ts';
import { SnapshotResumed } from '../../checkers/liveness/snapshot-resumed.ts';
import { StorageReopened } from '../../checkers/liveness/storage-reopened.ts';
import { vacuousRunChecker } from '../../checkers/liveness/vacuous-run.ts';
import { failsWrites, fillsDisk } from '../../scenario/fault-traits.ts';
import type { FiredStep, Scenario } from '../../scenario/scenario.ts';
import { longestOutage, type Outage } from '../../workload/availability.ts';
import { expectationsOf } from '../expectations.ts';
import type { Injection } from '../results/run-result.ts';
import type { TimelineOptions } from '../timeline.ts';
import { expectationsIn } from './limits.ts';
import type { Probe, ProbedCluster } from './probe.ts';

interface SubjectChecksOptions extends Pick<TimelineOptions, 'schedule' | 'nowMs'> {
  readonly scenario: Scenario;
  readonly cluster: ProbedCluster;
  readonly probe: Probe;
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
    return this.#checkers.results().some((one) => one.name === name && one.passed === null);
  }

  onInject(fired: FiredStep): void {
    const { scenario, cluster, schedule } = this.#options;
    if (failsWrites(fired.step.fault)) this.#storageReopened.onInject(fired.on);
    if (fillsDisk(fired.step.fault)) this.#onDisksFilled(fired);
    for (const [group, view] of this.#bounds.length === 0 ? cluster.groups : [])
      this.#bounds.push(
        new LeadershipBounds(view, scenario.expect, schedule, (one) => this.#report(one, group)),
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
    const outages = [...cluster.groups.keys()].flatMap((group) => {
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
    return outages.sort((a, b) => b.durationMs - a.durationMs)[0];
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
    const { cluster, found } = this.#options;
    const prefix = group !== undefined && cluster.groups.size > 1 ? `in group ${group}, ` : '';
    if (violation !== null) found({ ...violation, message: prefix + violation.message });
  }
}
