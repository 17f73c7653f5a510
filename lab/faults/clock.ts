import type { NodeId } from '../../src/raft/identity.ts';
import type { Fault } from '../scenario/scenario.ts';
import { type ActiveFault, healAll } from './active-fault.ts';
import type { World } from './world.ts';

/** Shifts the replicas' clocks by an offset and runs them fast or slow. Healing reverts both. */
export function injectClockFault(
  fault: Extract<Fault, { kind: 'clock' }>,
  on: readonly NodeId[],
  world: World,
): ActiveFault {
  const { offsetMs, ratePerMille } = fault;
  for (const id of on) world.machine(id).jumpClock(offsetMs);
  const restoreRate = healAll(
    ratePerMille === 1000 ? [] : on.map((id) => world.machine(id).setClockRate(ratePerMille)),
  );
  const parts = [
    offsetMs === 0 ? null : `${offsetMs > 0 ? 'forwards' : 'backwards'} by ${Math.abs(offsetMs)} ms`,
    ratePerMille === 1000 ? null : `at ${ratePerMille / 1000} of true speed`,
  ].filter((part) => part !== null);
  return {
    what: `clock: ${on.join(', ')} ${parts.join(', ')}`,
    heal: () => {
      for (const id of on) world.machine(id).jumpClock(-offsetMs);
      restoreRate();
    },
  };
}
