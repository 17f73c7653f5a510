import { RecoveryRefused } from '../../storage/errors.ts';
import type { PrepareState } from '../../storage/offline/new-cluster.ts';
import { holdsCoordination } from './holds-coordination.ts';
import { type FloorOptions, withTokenFloor } from './token-floor.ts';

/** Keeps the locks of a restored or recovered group apart from those of the former one. Any other state machine is unchanged. */
export function prepareGroup(options: FloorOptions, onFloor?: (tokenFloor: number) => void): PrepareState {
  return async (state) => {
    if (await holdsCoordination(state)) {
      const raised = await withTokenFloor(state, options);
      onFloor?.(raised.tokenFloor);
      return raised.state;
    }
    if (options.tokenFloor === undefined && !options.waitForLeases) return state;
    throw new RecoveryRefused(
      'wrong-options',
      `the group ${state.group} does not hold the locks of kontiki/coordination, so it takes neither a floor for tokens nor a wait for leases. Leave those options out`,
    );
  };
}
