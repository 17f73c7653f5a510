// A backup does not know the fencing tokens that were granted after it, by its own cluster or by another restore. The date
// bounds them all: a restored cluster starts at the number of microseconds since 1970, and grants fewer than one token per
// microsecond. This assumes that the clock at a restore is not behind the clock at an earlier one.

import { msgpackCodec } from '../../common/codec/command-codec.ts';
import { type CoordinationCommand, LIMITS } from '../../coordination/protocol.ts';
import type { ClusterId } from '../../raft/identity.ts';
import type { Entry } from '../../raft/log/entry.ts';
import type { CommandProposal } from '../../raft/log/proposal.ts';
import { RecoveryRefused } from '../../storage/errors.ts';
import type { ClusterBootstrap, FormerLockOptions, InitialState } from '../../storage/offline/new-cluster.ts';
import { encodeTimeRecord } from '../../storage/time-record.ts';
import { type FormerHolders, outwait, type WaitOptions } from './lease-wait.ts';
import { type Replayed, replayCoordination } from './replay-coordination.ts';

const TOKENS_PER_MS = 1000;
/** The state machine refuses a jump beyond this. The date reaches it in the year 2112. */
const FLOOR_LIMIT = 2 ** 52;
/** No release is older than this, so a clock that shows an earlier date is wrong. */
const EARLIEST_DATE = Date.UTC(2025, 0);
const OVERRIDE =
  'pass --token-floor, or `tokenFloor` in a program, with a number above every token that was ever granted';

export interface FloorOptions extends FormerLockOptions, WaitOptions {
  /** The date of the backup, if it is known. */
  readonly takenAt?: number | undefined;
}

/**
 * Waits for the former cluster's holders, and appends the entries that raise the tokens of coordination to a floor. Every
 * member starts with them in its log, so no command of the new cluster can precede them. They use only commands of version 1, so
 * they need no activation.
 *
 * @param others - The holders in the service's definition, which share the wait.
 * @throws RecoveryRefused if the date gives no floor, the floor is out of range, or the wait needs a choice.
 */
export async function withTokenFloor(
  state: InitialState,
  options: FloorOptions,
  others: FormerHolders | null = null,
): Promise<{ readonly state: InitialState; readonly tokenFloor: number }> {
  const { platform, signal, takenAt } = options;
  const replayed = await replayCoordination(state, platform, signal);
  const { lastToken, lastIndex, revision } = replayed;
  const tokenFloor = options.tokenFloor ?? floorAt(Math.floor(platform.clock.wall()), replayed, takenAt);
  // A jump raises the revision by as much as the tokens.
  const highestByJumps = FLOOR_LIMIT - 1 - Math.max(0, revision - lastToken);
  // Concurrent jumps, or those of a 0.12.0 client, can leave no room. The state machine does not limit the jump of `endLeases`.
  const highest = Math.max(highestByJumps, replayed.isTimed ? lastToken + LIMITS.jump - 1 : 0);
  if (!Number.isSafeInteger(tokenFloor) || tokenFloor <= lastToken || tokenFloor > highest) {
    const source = options.tokenFloor === undefined ? `. Correct this machine's clock, or ${OVERRIDE}` : '';
    throw new RecoveryRefused(
      'wrong-options',
      `the floor for fencing tokens is ${tokenFloor}, expected ${lastToken + 1} to ${highest}${source}`,
    );
  }
  await outwait([{ ...replayed, hasTokens: lastToken > 0 }, ...(others === null ? [] : [others])], options);
  async function* entries(bootstrap: ClusterBootstrap): AsyncGenerator<readonly Entry[]> {
    yield* state.entries(bootstrap);
    const { clusterId } = bootstrap;
    const records =
      tokenFloor <= highestByJumps
        ? [...jumpsBy(tokenFloor - lastToken), ...endLeases(replayed, clusterId, 1)]
        : endLeases(replayed, clusterId, tokenFloor - lastToken + 1);
    yield records.map((record, at) => ({ ...record, index: lastIndex + 1 + at, term: state.term }));
  }
  return { state: { ...state, term: state.term + 1, entries }, tokenFloor };
}

function floorAt(now: number, { lastToken, restoreJump }: Replayed, takenAt: number | undefined): number {
  const earliest = Math.max(EARLIEST_DATE, takenAt ?? 0);
  if (now < earliest) {
    const [shown, known] = [now, earliest].map((ms) => new Date(ms).toISOString());
    throw new RecoveryRefused(
      'wrong-options',
      `this machine's clock shows ${shown}, but the data is from ${known} or later, so fencing tokens could go back. Correct the clock, or ${OVERRIDE}`,
    );
  }
  const byDate = now * TOKENS_PER_MS;
  // Tokens are ahead of the date after a jump. They then keep their lead, which only data with a date shows.
  if (takenAt !== undefined) return Math.max(byDate, lastToken + 1 + (now - takenAt) * TOKENS_PER_MS);
  if (byDate > lastToken) return byDate;
  throw new RecoveryRefused(
    'wrong-options',
    `the fencing tokens in the data are ahead of this machine's date, so that gives no floor. Correct the clock, or ${OVERRIDE}. ` +
      `If this data has not been restored or recovered before, ${lastToken + restoreJump} is such a number`,
  );
}

const codec = msgpackCodec<CoordinationCommand>();
const command = (...value: CoordinationCommand): CommandProposal => ({
  kind: 'command',
  payload: Uint8Array.from(codec.encode(value)),
});

/**
 * The first time record of a new cluster ends all leases, and adds `restoreJump` to the tokens. Left to the first leader,
 * it would put them days ahead of the date, and so above the floor of the next restore. Here it adds only `distance`.
 */
function endLeases(
  { isTimed, restoreJump }: Replayed,
  cluster: ClusterId,
  distance: number,
): CommandProposal[] {
  if (!isTimed) return [];
  return [
    command('configure', { restoreJump: distance }),
    { kind: 'session', payload: encodeTimeRecord({ elapsedMs: 0, settings: { cluster, streams: [] } }) },
    command('configure', { restoreJump }),
  ];
}

function jumpsBy(distance: number): CommandProposal[] {
  const jumps: CommandProposal[] = [];
  for (let left = distance; left > 0; left -= LIMITS.jump)
    jumps.push(command('jump', Math.min(left, LIMITS.jump)));
  return jumps;
}
