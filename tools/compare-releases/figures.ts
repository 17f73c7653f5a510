// The figures that a report prints for its reader. Of these, only a collapse fails a run.
import { isClearlySlower } from './latency.ts';
import type { GroupOutcome, Outcome } from './run.ts';
import type { Workload } from './workload.ts';

/** The outcomes of one workload on this build, and on the previous release. */
export interface Runs {
  readonly ours: Outcome;
  readonly theirs: Outcome;
}

/** Returns, for each build, how much of its work has reached a caller, and the calls and latency of each group. */
export function describeFigures(workload: Workload, { ours, theirs }: Runs): string[] {
  return Object.entries({ 'this build': ours, 'previous release': theirs }).flatMap(([name, outcome]) => {
    const { groups, appliedCommands } = outcome;
    const answered = answeredIn(workload, outcome);
    return [
      `${name}: ${answered} of ${appliedCommands} applied commands reached their callers`,
      ...groups.map((group, at) => `  group ${at + 1}: ${describeCalls(group)}`),
    ];
  });
}

/** Returns a line for each group whose median latency is clearly higher than under the previous release. */
export function describeSlowerGroups({ ours, theirs }: Runs): string[] {
  return ours.groups.flatMap(({ latency }, at) => {
    const other = theirs.groups[at]?.latency;
    if (!latency || !other || !isClearlySlower(latency, other)) return [];
    return `median of group ${at + 1}: ${latency.medianMs} ms, against ${other.medianMs} ms in the previous release`;
  });
}

/** Whether most applied commands have reached no caller, although most did under the previous release. */
export function isNewCollapse(workload: Workload, { ours, theirs }: Runs): boolean {
  const collapses = (outcome: Outcome): boolean =>
    2 * answeredIn(workload, outcome) < outcome.appliedCommands;
  return collapses(ours) && !collapses(theirs);
}

function answeredIn(workload: Workload, { groups }: Outcome): number {
  const writers = groups.filter((_, at) => workload.groups[at]?.call.kind === 'write');
  return writers.reduce((sum, { completed }) => sum + completed, 0);
}

function describeCalls({ completed, failed, latency }: GroupOutcome): string {
  const counts = `${completed} completed, ${failed} failed`;
  return latency === null ? counts : `${counts}, median ${latency.medianMs} ms, p99 ${latency.p99Ms} ms`;
}
