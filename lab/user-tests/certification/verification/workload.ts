/**
 * The steps from which the test workloads for a storage are built. Each is one thing that a replica does with
 * its storage, or one kind of restart.
 */
export const steps = [
  'append',
  'append to all',
  'append a long entry',
  'vote',
  'replace',
  'compact',
  'install a snapshot',
  'adopt a cluster',
  'wait',
  'reopen',
  'kill',
  'cut the power',
] as const;

export type Step = (typeof steps)[number];
export type Workload = readonly Step[];

export function describeWorkload(workload: Workload): string {
  return ['open', ...workload].join(', ');
}

/**
 * Returns whether `step` has any effect on the storage after the steps in `before`. For example, compacting
 * has none before any entry is written. A workload with such a step is skipped, because it tests the same
 * behaviour as the workload without it.
 */
export function isUseful(before: Workload, step: Step): boolean {
  const last = before.at(-1);
  const writes = before.some(
    (one) => one.startsWith('append') || one === 'replace' || one === 'cut the power',
  );
  switch (step) {
    case 'adopt a cluster':
      return !before.includes(step);
    case 'replace':
    case 'compact':
      return writes;
    case 'wait':
      return last !== undefined && last !== 'wait' && last !== 'reopen';
    default:
      return true;
  }
}
