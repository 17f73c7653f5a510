import type { Fault, RotTarget, Scenario } from './scenario.ts';

/**
 * Returns the reason why a fault takes no `for` duration, for an error message. Returns null if the fault
 * lasts until it is healed.
 */
export function whyEndsByItself(fault: Fault): string | null {
  if (fault.kind === 'membership') return 'a membership change ends when it completes';
  if (fault.kind === 'drill') return 'a drill takes its data at once';
  if (fault.kind === 'upgrade' || fault.kind === 'consistency') return 'a later step must undo this one';
  if (fault.kind === 'hand-over') return 'a leadership transfer ends by itself';
  if (fault.kind === 'state-machine' && fault.how === 'throws')
    return 'this fault ends by itself after the number of commands in `throw`';
  if (fault.kind !== 'disk') return null;
  if (fault.how === 'rots') return 'corrupted data stays corrupted until it is repaired';
  return fault.how === 'fails'
    ? 'this disk fault ends by itself after the number of operations in `times`'
    : null;
}

export function hasDrills({ timeline }: Scenario): boolean {
  return timeline.some(({ fault }) => fault.kind === 'drill');
}

/** Whether the first group's state machine needs its hooks. */
export function usesHooks({ cluster, timeline }: Scenario): boolean {
  return (
    cluster.hooks !== undefined ||
    timeline.some(({ fault }) => fault.kind === 'upgrade' || fault.kind === 'consistency')
  );
}

/** Whether every timer fires on time, because no process is paused or blocked and no clock is changed. */
export function hasTrueClocks({ cluster, timeline }: Scenario): boolean {
  return (
    cluster.hooks?.migration?.blocks !== true &&
    !timeline.some(({ fault }) => ['clock', 'pause', 'suspend'].includes(fault.kind))
  );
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

/** Whether the scenario damages blocks and nothing else that matters, and scrubs them every few seconds. */
export function scrubFindsAllRot({ cluster, timeline }: Scenario): boolean {
  const rots = timeline.flatMap(({ fault }) =>
    'places' in fault && !isRedundant(fault.what) ? [fault] : [],
  );
  const isFast = cluster.options?.storage?.scrubBytesPerSecond === undefined;
  const isFrequent = cluster.scrubIntervalMs > 0 && cluster.scrubIntervalMs <= 2_000;
  // A scrub does not notice that a file is missing while the storage has it open.
  const areFound = rots.every(({ what, places }) => what === 'blocks' && places !== 'missing-file');
  return isFast && isFrequent && rots.length > 0 && areFound;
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
