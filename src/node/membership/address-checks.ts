import { members } from '../../raft/membership/configuration.ts';
import { currentConfiguration } from '../../raft/membership/membership.ts';
import type { BootstrapMember, BootstrapQuery, JoinRequest } from '../../raft/message.ts';
import type { RaftState } from '../../raft/state.ts';
import type { Transport } from '../../transport/contract.ts';
import { MalformedFrame } from '../../transport/errors.ts';
import { HeaderWriter } from '../../transport/wire/header-writer.ts';
import { writeMembershipMessage } from '../../transport/wire/membership.ts';
import type { ClusterStartupSettings } from './cluster-startup.ts';

type AddressRules = Pick<Transport, 'addressMistake'>;

interface CheckedSettings
  extends Pick<ClusterStartupSettings, 'bootstrap' | 'join' | 'ownAddress' | 'metadata'> {
  readonly transport: Pick<Transport, 'address' | 'addressMistake'>;
}

/**
 * Returns the reasons why the options can never get this replica into a cluster. The member lists are checked
 * only for a new replica, because one that belongs to a cluster runs without them.
 */
export function startupProblems(settings: CheckedSettings, state: RaftState): string[] {
  const { bootstrap, join, ownAddress, transport } = settings;
  if (join !== null && ownAddress.in(state) === null) {
    return [
      `address: the transport listens on all interfaces (${transport.address}), which is not an address that other replicas can ` +
        'connect to; set the address at which they can reach this replica',
    ];
  }
  // A transport without rules may not use the addresses at all.
  if (state.clusterId !== null || transport.addressMistake === undefined) return [];
  if (join !== null) return joinProblems(join, settings, state);
  // No peer connects to the only member of a cluster.
  return bootstrap === null || bootstrap.length === 1 ? [] : bootstrapProblems(bootstrap, transport, state);
}

/**
 * Returns the check for the addresses in a membership change. An address that the configuration already has
 * passes, so that a change can repeat a member in order to update its metadata.
 */
export function changedAddressCheck(
  transport: AddressRules,
  state: RaftState | null,
): (address: string) => string | null {
  const listed = state === null ? [] : members(currentConfiguration(state));
  return (address) =>
    listed.some((member) => member.address === address) ? null : mistakeForAny(transport, address, listed);
}

/** Members may share an address: behind a load balancer, a peer redials until the right one answers. */
function bootstrapProblems(
  list: readonly BootstrapMember[],
  transport: AddressRules,
  { self }: RaftState,
): string[] {
  const others = list.filter(({ id }) => id !== self.id);
  const problems = list.flatMap(({ id, address }, position) => {
    const mistake = mistakeForAny(transport, address, id === self.id ? others : []);
    return mistake === null ? [] : `bootstrap.members[${position}].address: ${mistake}`;
  });
  return problems.length > 0
    ? problems
    : unsendable('bootstrap.members', { kind: 'BootstrapQuery', members: list });
}

function joinProblems(
  seeds: readonly BootstrapMember[],
  { transport, ownAddress, metadata }: CheckedSettings,
  state: RaftState,
): string[] {
  const checked = seeds.flatMap(({ id, address }, position) =>
    id === state.self.id ? [] : { address, position, mistake: mistakeForAny(transport, address, []) },
  );
  // One seed is enough, provided that it can also reach this replica.
  const usable = checked.filter(({ mistake }) => mistake === null);
  if (usable.length === 0)
    return checked.map(({ position, mistake }) => `join.seeds[${position}].address: ${mistake}`);
  const { explicit } = ownAddress;
  const mistakes = usable.map((seed) =>
    explicit === null ? null : mistakeForAny(transport, explicit, [seed]),
  );
  if (!mistakes.includes(null)) return [`address: ${mistakes[0]}`];
  const address = ownAddress.in(state) ?? '';
  return unsendable('address, metadata', { kind: 'JoinRequest', address, metadata, lastLogIndex: 0 });
}

/** Returns why `address` is invalid, or why one of `peers` could never reach it. */
function mistakeForAny(
  transport: AddressRules,
  address: string,
  peers: readonly { readonly address: string }[],
): string | null {
  let mistake = transport.addressMistake?.(address) ?? null;
  for (const peer of peers) mistake ??= transport.addressMistake?.(address, peer.address) ?? null;
  return mistake;
}

/** Reports options that exceed a limit of the message that has to carry them. */
function unsendable(names: string, message: BootstrapQuery | JoinRequest): string[] {
  try {
    writeMembershipMessage(message, new HeaderWriter());
    return [];
  } catch (error) {
    if (!(error instanceof MalformedFrame)) throw error;
    return [`${names}: cannot be sent to the other replicas: ${error.reason}`];
  }
}
