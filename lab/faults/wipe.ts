import type { NodeId } from '../../src/raft/identity.ts';
import type { Fault } from '../scenario/scenario.ts';
import { type ActiveFault, healAll } from './active-fault.ts';
import type { World } from './world.ts';

/**
 * Kills the replicas' processes and erases their disks. Healing restarts them with their previous startup
 * flags or, with `joins`, with only a list of members to join.
 */
export function injectWipe(
  { joins = false }: Extract<Fault, { kind: 'wipe' }>,
  on: readonly NodeId[],
  world: World,
): ActiveFault {
  const heal = healAll(on.map((id) => world.keepDown(id)));
  for (const id of on) world.wipe(id, { joins });
  return { what: `wipe: ${on.join(', ')}${joins ? ', to rejoin as a new server' : ''}`, heal };
}
