import type { NodeId } from '../../src/raft/identity.ts';
import type { Fault } from '../scenario/scenario.ts';
import type { ActiveFault } from './active-fault.ts';
import type { World } from './world.ts';

/** Injects a fault into one group of the target hosts. Does nothing in a world that runs only the first group. */
export function injectGroupFault(
  { group, action }: Extract<Fault, { kind: 'group' }>,
  on: readonly NodeId[],
  world: World,
): ActiveFault {
  const heal = world.disruptGroup?.(group, action, on) ?? (() => {});
  return { what: `group ${action}: ${group} on ${on.join(', ')}`, heal };
}
