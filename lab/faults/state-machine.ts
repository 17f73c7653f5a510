import type { NodeId } from '../../src/raft/identity.ts';
import type { StateMachineFaultSpec } from '../scenario/scenario.ts';
import { type ActiveFault, healAll } from './active-fault.ts';
import type { World } from './world.ts';

/**
 * Makes the replicas' state machines throw a number of times, or hang or run slowly until the fault heals.
 */
export function injectStateMachineFault(
  fault: StateMachineFaultSpec,
  on: readonly NodeId[],
  world: World,
): ActiveFault {
  const prefix = `state machine: ${on.join(', ')}`;
  switch (fault.how) {
    case 'throws': {
      const { times } = fault;
      for (const id of on) world.machine(id).failStateMachine(times);
      return { what: `${prefix} throws${times === 1 ? '' : ` ${times} times`}`, heal: () => {} };
    }
    case 'hangs':
      return { what: `${prefix} hangs`, heal: healAll(on.map((id) => world.machine(id).hangStateMachine())) };
    case 'slows': {
      const { latency } = fault;
      return {
        what: `${prefix} takes ${latency.fromMs}..${latency.toMs} ms for each command`,
        heal: healAll(on.map((id) => world.machine(id).slowStateMachine(latency))),
      };
    }
  }
}
