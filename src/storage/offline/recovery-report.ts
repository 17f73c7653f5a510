import { crc32 } from '../../platform/bytes/checksum.ts';
import type { ClusterId, GroupId, MemberId } from '../../raft/identity.ts';
import { isVoter } from '../../raft/membership/configuration.ts';
import type { LogPosition } from '../contract.ts';
import { RecoveryRefused } from '../errors.ts';
import { chooseSurvivor, lastOf } from './choose-survivor.ts';
import type { NewMember } from './new-members.ts';
import type { Held, Survivor } from './survivor.ts';

/**
 * A surviving replica's directory whose identity and log are readable, so that a cluster can be recovered
 * from it.
 */
export type SoundSurvivor = Survivor & {
  readonly identity: NonNullable<Survivor['identity']>;
  readonly held: Held;
};

/** A report on what a recovery would do and which entries it may lose. */
export interface RecoveryAccount {
  readonly clusterId: ClusterId;
  readonly group: GroupId;
  /** All surviving replicas' directories, in the order in which they were passed to `recoverCluster`. */
  readonly survivors: readonly Survivor[];
  /** The surviving replica whose log the new cluster starts with. */
  readonly chosen: SoundSurvivor;
  /** The position of the last entry that the new cluster will hold. */
  readonly last: LogPosition;
  /**
   * The entries that other surviving replicas hold but the one chosen for recovery does not. They will not be
   * in the new cluster.
   */
  readonly leftOut: readonly { readonly by: Survivor; readonly from: number; readonly to: LogPosition }[];
  /** The indexes of the entries that become no-ops. Present only if the option `omit` names a command. */
  readonly omitted?: readonly number[];
  /**
   * True if the undamaged surviving replicas form a quorum of the configuration in the log chosen for
   * recovery. They could then simply be restarted, with no data loss.
   */
  readonly isQuorum: boolean;
  /**
   * The number of voters in the configuration of the log chosen for recovery, and how many of them survived
   * undamaged.
   */
  readonly voters: { readonly all: number; readonly surviving: number };
  /**
   * The phrase to pass to `recoverCluster` as `confirm`, which proves that this exact report was read. It
   * changes with the surviving directories and the new members.
   */
  readonly phrase: string;
}

/**
 * Chooses the surviving replica from whose log the cluster will be recovered, and builds the report on what
 * may be lost.
 *
 * @throws RecoveryRefused (`damaged`, `several-groups`, `nothing-to-recover`).
 */
export function buildRecoveryReport(
  clusterId: ClusterId,
  survivors: readonly Survivor[],
  members: readonly NewMember[],
): RecoveryAccount {
  const sound = survivors.filter(isSound);
  if (sound.length === 0) {
    throw new RecoveryRefused(
      'damaged',
      `every survivor is damaged:\n${survivors.map(({ damage }) => `- ${damage}`).join('\n')}`,
    );
  }
  const { chosen: position, leftOut } = chooseSurvivor(sound.map(({ held }) => held.log));
  const chosen = sound[position];
  if (chosen === undefined)
    throw new Error(`the list of surviving replicas has no element at the chosen position ${position}`);
  refuseOtherGroups(sound);
  const last = lastOf(chosen.held.log);
  if (last.index === 0) {
    throw new RecoveryRefused(
      'nothing-to-recover',
      'the survivors hold no entries: bootstrap a new cluster instead',
    );
  }
  const account = {
    clusterId,
    group: chosen.held.group,
    survivors,
    chosen,
    last,
    leftOut: leftOut.flatMap(({ by, ...entries }) => {
      const survivor = sound[by];
      return survivor === undefined ? [] : [{ by: survivor, ...entries }];
    }),
    ...quorumAmong(
      sound.filter(({ damage }) => damage === null),
      chosen.held,
    ),
  };
  const checksum = crc32(Buffer.from(JSON.stringify([account, members]), 'utf8'));
  const phrase = `lose-what-${chosen.identity.id}-lacks-${checksum.toString(16).padStart(8, '0')}`;
  return { ...account, phrase };
}

function isSound(survivor: Survivor): survivor is SoundSurvivor {
  return survivor.held !== null && survivor.identity !== null;
}

function refuseOtherGroups(survivors: readonly SoundSurvivor[]): void {
  const [first] = survivors;
  const other = survivors.find(({ held }) => held.group !== first?.held.group);
  if (first === undefined || other === undefined) return;
  throw new RecoveryRefused(
    'several-groups',
    `${first.directory} holds group ${first.held.group}, and ${other.directory} group ${other.held.group}; ` +
      'pass directories of a single group',
  );
}

function quorumAmong(
  survivors: readonly SoundSurvivor[],
  { configuration }: Held,
): Pick<RecoveryAccount, 'isQuorum' | 'voters'> {
  const hasSurvived = (member: MemberId): boolean =>
    survivors.some(
      ({ identity }) => identity.id === member.id && identity.incarnation === member.incarnation,
    );
  const { voters, outgoing } = configuration;
  const isMajority = (set: readonly MemberId[]): boolean => 2 * set.filter(hasSurvived).length > set.length;
  return {
    isQuorum: isMajority(voters) && (outgoing.length === 0 || isMajority(outgoing)),
    voters: {
      all: voters.length,
      surviving: survivors.filter(({ identity }) => isVoter({ ...configuration, outgoing: [] }, identity))
        .length,
    },
  };
}
