import type { NodeId } from '../../src/raft/identity.ts';
import type { StateMachineTrouble } from '../scenario/scenario.ts';
import type { World } from '../world/world.ts';
import { healAll, type Strike } from './strike.ts';

/**
 * Makes the replicas' state machines throw a number of times, or hang or run slowly until the fault heals.
 */
export function strikeStateMachine(fault: StateMachineTrouble, on: readonly NodeId[], world: World): Strike {
  const whose = `state machine: ${on.join(', ')}`;
  switch (fault.how) {
    case 'throws': {
      const { times } = fault;
      for (const id of on) world.failStateMachine(id, times);
      return { what: `${whose} throws${times === 1 ? '' : ` ${times} times`}`, heal: () => {} };
    }
    case 'hangs':
      return { what: `${whose} hangs`, heal: healAll(on.map((id) => world.hangStateMachine(id))) };
    case 'slows': {
      const { latency } = fault;
      return {
        what: `${whose} takes ${latency.fromMs}..${latency.toMs} ms for each command`,
        heal: healAll(on.map((id) => world.slowStateMachine(id, latency))),
      };
    }
  }
}
