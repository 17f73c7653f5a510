import { sleep } from '../../../src/platform/timer.ts';
import { prepareGroup } from '../../../src/service/backup/single-group.ts';
import type { FloorOptions } from '../../../src/service/backup/token-floor.ts';
import { nodeStoragePlatform } from '../../../src/storage/disk/storage-platform.ts';
import type { PrepareState } from '../../../src/storage/offline/new-cluster.ts';
import type { CliEnvironment } from '../../environment.ts';
import { invalidOption } from '../../option-values.ts';

/** The options of `restore` and `recover` that keep the new cluster's locks apart from those of the former one. */
interface LockArguments {
  readonly tokenFloor?: string | undefined;
  readonly waitForLeases?: boolean | undefined;
}

export function lockOptionProblems({ tokenFloor: text = 'date' }: LockArguments): string[] {
  if (text === 'date' || (/^\d{1,16}$/.test(text) && Number(text) < 2 ** 53)) return [];
  return [invalidOption('--token-floor', text, 'a whole number below 2^53, or the word date')];
}

export function floorOptionsOf(args: LockArguments, env: CliEnvironment, signal: AbortSignal): FloorOptions {
  const { tokenFloor = 'date', waitForLeases } = args;
  const platform = nodeStoragePlatform();
  return {
    platform,
    signal,
    tokenFloor: tokenFloor === 'date' ? undefined : Number(tokenFloor),
    waitForLeases,
    wait: (waitMs) => {
      env.printError(
        `Waiting ${waitMs / 1000} s for the leases of the former cluster, which must be stopped already. ` +
          'If it granted a longer lease after this data was written, wait for that before you start the members.\n',
      );
      return sleep(env.clientPlatform?.clock ?? platform.clock, waitMs, signal);
    },
  };
}

/** Applies the options to a single group. */
export function preparationOf(args: LockArguments, env: CliEnvironment, signal: AbortSignal): PrepareState {
  return prepareGroup(floorOptionsOf(args, env, signal), (tokenFloor) =>
    env.printError(`The fencing tokens of locks continue above ${tokenFloor}.\n`),
  );
}
