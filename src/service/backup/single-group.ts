import { nodeStoragePlatform } from '../../storage/disk/storage-platform.ts';
import { RecoveryRefused } from '../../storage/errors.ts';
import type { PrepareState } from '../../storage/offline/new-cluster.ts';
import {
  type RecoverOptions,
  type Recovery,
  recoverPrepared,
} from '../../storage/offline/recover-cluster.ts';
import {
  type RestoredCluster,
  type RestoreOptions,
  restorePrepared,
} from '../../storage/offline/restore-backup.ts';
import { holdsCoordination } from './holds-coordination.ts';
import { type FloorOptions, withTokenFloor } from './token-floor.ts';

/** See `restoreBackup`. A simulation calls this instead, because it cannot wait for a module to load. */
export function restoreGroup(options: RestoreOptions): Promise<RestoredCluster> {
  return restorePrepared(options, preparationOf(options));
}

/** See `recoverCluster`. */
export function recoverGroup(options: RecoverOptions): Promise<Recovery> {
  return recoverPrepared(options, preparationOf(options));
}

function preparationOf({
  platform,
  signal,
  tokenFloor,
  waitForLeases,
}: RestoreOptions | RecoverOptions): PrepareState {
  return prepareGroup({ platform: platform ?? nodeStoragePlatform(), signal, tokenFloor, waitForLeases });
}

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
