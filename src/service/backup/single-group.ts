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
import { definitionLeases } from './definition-leases.ts';
import { holdsCoordination } from './holds-coordination.ts';
import { outwait } from './lease-wait.ts';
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

/** Keeps the locks and leases of a restored or recovered group apart from those of the former one. Only coordination's state changes. */
export function prepareGroup(options: FloorOptions, onFloor?: (tokenFloor: number) => void): PrepareState {
  return async (state) => {
    if (await holdsCoordination(state)) {
      const raised = await withTokenFloor(state, options);
      onFloor?.(raised.tokenFloor);
      return raised.state;
    }
    const holders = await definitionLeases(state);
    if (options.tokenFloor !== undefined || (options.waitForLeases && holders === null)) {
      const refused =
        holders === null
          ? 'neither a floor for tokens nor a wait for leases. Leave those options out'
          : "no floor for tokens. A definition's tokens continue from the date of its first leader";
      throw new RecoveryRefused(
        'wrong-options',
        `the group ${state.group} does not hold the locks of kontiki/coordination, so it takes ${refused}`,
      );
    }
    if (holders !== null) await outwait([holders], options);
    return state;
  };
}
