import { baselinesOf } from './link-settings.ts';
import type { Fault, RotTarget, Scenario } from './scenario.ts';

/**
 * Returns the reason why a fault takes no `for` duration, for an error message. Returns null if the fault
 * lasts until it is healed.
 */
export function whyEndsByItself(fault: Fault): string | null {
  if (fault.kind === 'membership') return 'a membership change ends when it completes';
  if (['drill', 'restore'].includes(fault.kind)) return `a ${fault.kind} takes its data at once`;
  if (['upgrade', 'consistency', 'deploy'].includes(fault.kind)) return 'a later step must undo this one';
  if (fault.kind === 'writer') return 'a writer is restarted at once';
  if (fault.kind === 'delete-directory') return 'deleted files do not come back';
  if (fault.kind === 'hand-over') return 'a leadership transfer ends by itself';
  if (fault.kind === 'state-machine' && fault.how === 'throws')
    return 'this fault ends by itself after the number of commands in `throw`';
  if (fault.kind !== 'disk') return null;
  if (fault.how === 'rots') return 'corrupted data stays corrupted until it is repaired';
  return fault.how === 'fails'
    ? 'this disk fault ends by itself after the number of operations in `times`'
    : null;
}

/**
 * The time that a replica may need to restart after one injected disk or state machine failure. It may then hit the next
 * failure at once.
 */
export const RESTART_WITHIN_MS = 4_000;

/** Returns how many disk operations or commands the fault makes fail on each of its replicas. */
export function failuresOf(fault: Fault): number {
  if (fault.kind === 'disk') return fault.how === 'fails' ? fault.times : 0;
  return fault.kind === 'state-machine' && fault.how === 'throws' ? fault.times : 0;
}

/** The faults that a feature of the lab injects. */
export type FeatureFault = Extract<
  Fault,
  {
    readonly kind:
      | 'group'
      | 'drill'
      | 'upgrade'
      | 'consistency'
      | 'deploy'
      | 'writer'
      | 'hang'
      | 'surge'
      | 'restore'
      | 'delete-directory'
      | 'old-volume'
      | 'program';
  }
>;

/** Returns the start of the fault's description in a report. The affected replicas follow it. */
export function describeFeatureFault(fault: FeatureFault): string {
  if (fault.kind === 'group') return `group ${fault.action}: ${fault.group} on`;
  if (fault.kind === 'drill') return `drill ${fault.action}:`;
  if (fault.kind === 'writer') return `writer: ${fault.action} on`;
  if (fault.kind === 'hang') return `hang: ${fault.process} on`;
  if (fault.kind === 'surge')
    return `surge: ${fault.times} times the rate and ${fault.endlessWrites} endless writes on`;
  if (fault.kind === 'restore') return `restore: ${fault.source} on`;
  if (fault.kind === 'delete-directory') return 'deleted directory:';
  if (fault.kind === 'old-volume') return 'old volume:';
  if (fault.kind === 'program') return describeProgramFault(fault.how);
  if (fault.kind === 'deploy') return `deploy: migrations [${fault.migrations.join(', ')}] on`;
  return `${fault.action}:${fault.kind === 'upgrade' ? ` version ${fault.version}` : ''} on`;
}

const describeProgramFault = (how: string): string =>
  how === 'is-reset' ? 'reset: the connections of' : `program ${how.replace('-', ' ')}:`;

/** Whether the timeline has a fault of one of these kinds. */
export function hasFault({ timeline }: Scenario, ...kinds: readonly Fault['kind'][]): boolean {
  return timeline.some(({ fault }) => kinds.includes(fault.kind));
}

/** Whether every timer fires on time, because no process is paused or blocked and no clock is changed. */
export function hasTrueClocks({ cluster, timeline }: Scenario): boolean {
  return (
    cluster.hooks?.migration?.blocks !== true &&
    !timeline.some(({ fault }) => ['clock', 'pause', 'suspend'].includes(fault.kind))
  );
}

/**
 * Whether the scenario's network, disks and load are such that only a fault can cause an election or wake an
 * idle group.
 */
export function isBaselineCalm({ cluster, network, disk, workload }: Scenario): boolean {
  const { fromMs } = cluster.electionTimeout;
  return (
    (network.tcp?.resetsPerMille ?? 0) === 0 &&
    baselinesOf({ cluster, network }).every(
      ({ latency, lossPerMille, bytesPerSecond = null }) =>
        lossPerMille === 0 && bytesPerSecond === null && 2 * (cluster.heartbeatMs + latency.toMs) < fromMs,
    ) &&
    disk.latency.toMs * 10 <= fromMs &&
    (cluster.applyLatency?.toMs ?? 0) === 0 &&
    cluster.members === undefined &&
    workload.overload === null
  );
}

/** Whether a link loses some messages, but not all. TCP then retransmits them until they arrive. */
export function isPartialLoss(lossPerMille: number | null = null): boolean {
  return lossPerMille !== null && lossPerMille > 0 && lossPerMille < 1000;
}

/** Whether the fault makes the states of replicas differ. */
export function corruptsState(fault: Fault): boolean {
  return fault.kind === 'consistency' && (fault.action === 'corrupt' || fault.action === 'misapply');
}

/** Whether the fault reduces the free space on a disk. */
export function fillsDisk(fault: Fault): boolean {
  return fault.kind === 'disk' && fault.how === 'fills';
}

/**
 * Whether this kind of file holds state that a replica's votes and acknowledgements depend on: its term and
 * vote (`hard-state`), its identity, or its log's compaction point (`floor`). A replica that loses such a
 * file must rejoin as a new server.
 */
export function holdsDurableState(files: RotTarget): boolean {
  return files === 'hard-state' || files === 'identity' || files === 'floor';
}

/** Whether the storage has another copy of everything in this kind of file, so that its loss costs nothing. */
export function isRedundant(files: unknown): boolean {
  return files === 'hard-state-copy' || files === 'indexes';
}

/** Whether the fault makes disk operations fail, which forces the replica to reopen its storage. */
export function failsWrites(fault: Fault): boolean {
  return fillsDisk(fault) || (fault.kind === 'disk' && fault.how === 'fails');
}

/**
 * Whether the fault affects only a running process, and so has no effect on a replica that is down for its
 * whole duration.
 */
export function needsProcess(fault: Fault): boolean {
  switch (fault.kind) {
    case 'partition':
    case 'network':
    case 'crash':
    case 'close':
    case 'pause':
    case 'suspend':
    case 'state-machine':
      return true;
    case 'disk':
      return fault.how === 'hangs' || fault.how === 'slows';
    default:
      return false;
  }
}
