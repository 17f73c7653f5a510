import { sleep } from '../../../src/platform/timer.ts';
import { holdsCoordination } from '../../../src/service/backup/holds-coordination.ts';
import { replayCoordination } from '../../../src/service/backup/replay-coordination.ts';
import { type FloorOptions, withTokenFloor } from '../../../src/service/backup/token-floor.ts';
import { nodeStoragePlatform } from '../../../src/storage/disk/storage-platform.ts';
import { RecoveryRefused } from '../../../src/storage/errors.ts';
import type { PrepareState } from '../../../src/storage/offline/new-cluster.ts';
import type { CliEnvironment } from '../../environment.ts';
import { invalidOption } from '../../option-values.ts';

/** The options of `restore` and `recover` that keep the new cluster's locks apart from those of the former one. */
interface LockArguments {
  readonly tokenFloor?: string | undefined;
  readonly waitForLeases?: boolean | undefined;
}

/** A coordinator's default. The data does not show the leases that were granted after it. */
const TTL_MS_MIN = 10_000;

export function lockOptionProblems({ tokenFloor: text = 'date' }: LockArguments): string[] {
  if (text === 'date' || (/^\d{1,16}$/.test(text) && Number(text) < 2 ** 52)) return [];
  return [invalidOption('--token-floor', text, 'a whole number below 2^52, or the word date')];
}

export function floorOptionsOf(args: LockArguments, env: CliEnvironment, signal: AbortSignal): FloorOptions {
  const { tokenFloor = 'date' } = args;
  const platform = nodeStoragePlatform();
  // A holder gives up its lease before a time to live has passed on another machine's clock (lease-keeper.ts), counted
  // from its last renewal. The former cluster has stopped, so that renewal was before this wait.
  const waitForLeases = async (ttlMaxMs: number): Promise<void> => {
    const waitMs = Math.max(ttlMaxMs, TTL_MS_MIN);
    env.printError(
      `Waiting ${waitMs / 1000} s for the leases of the former cluster, which must be stopped already. ` +
        'If the application grants longer leases than that, wait for them before you start the members.\n',
    );
    await sleep(env.clientPlatform?.clock ?? platform.clock, waitMs, signal);
    signal.throwIfAborted();
  };
  return {
    platform,
    signal,
    tokenFloor: tokenFloor === 'date' ? undefined : Number(tokenFloor),
    waitForLeases: args.waitForLeases ? waitForLeases : undefined,
  };
}

/**
 * Applies the options to a single group. Unlike a service, it gets a floor only on request, because its application may
 * rely on `restoreJump` to keep the tokens small.
 */
export function prepareGroup(args: LockArguments, env: CliEnvironment, signal: AbortSignal): PrepareState {
  const options = floorOptionsOf(args, env, signal);
  return async (state) => {
    if (!(await holdsCoordination(state))) {
      if (args.tokenFloor === undefined && !args.waitForLeases) return state;
      throw new RecoveryRefused(
        'wrong-options',
        `the group ${state.group} does not hold the locks of kontiki/coordination: leave out --token-floor and --wait-for-leases`,
      );
    }
    if (args.tokenFloor !== undefined) {
      const raised = await withTokenFloor(state, options);
      env.printError(`Fencing tokens continue above ${raised.tokenFloor}.\n`);
      return raised.state;
    }
    env.printError(
      'Warning: fencing tokens can repeat if this group has been restored or recovered since this data was written. ' +
        'To prevent that, pass --token-floor date every time.\n',
    );
    await options.waitForLeases?.((await replayCoordination(state, options.platform, signal)).ttlMaxMs);
    return state;
  };
}
