import type { BootstrapWaiting } from './bootstrap-coordinator.ts';

/** Returns a message for the operator that explains what blocks the bootstrap and what to do about it. */
export function describeWaiting({ knownBy = [], differing, unanswered, notEmpty }: BootstrapWaiting): string {
  const [known] = knownBy;
  if (known !== undefined) {
    return (
      `cluster not bootstrapped: this replica has no data, but is known to ${namesOf(knownBy)} of the existing cluster ${known.clusterId}. ` +
      'It will ask to join that cluster once it learns their addresses; set `join` to those addresses to do so immediately. ' +
      'To create a new cluster instead, stop those servers first, then restart this replica; they can take part in it only with an ' +
      'empty storage'
    );
  }
  if (differing.length > 0) {
    return `cluster not bootstrapped: ${namesOf(differing)} and this replica were given different bootstrap lists`;
  }
  const reasons = [
    ...(unanswered.length === 0 ? [] : [`no response yet from ${unanswered.join(', ')}`]),
    ...(notEmpty.length === 0
      ? []
      : [`${notEmpty.join(', ')} already belong to a cluster, or are configured to join one`]),
  ];
  return reasons.length > 0
    ? `cluster not bootstrapped yet: ${reasons.join('; ')}`
    : 'cluster not bootstrapped yet: this replica is first waiting to see whether an existing cluster already lists it as a member';
}

const namesOf = (nodes: readonly { readonly id: string }[]): string => nodes.map(({ id }) => id).join(', ');
