import type { Logger } from 'pino';
import { InvalidOptions } from '../common/errors.ts';
import { anId, assertOptions, isId, validateMembers } from '../common/option-checks.ts';
import type { ServeAdmin } from '../node/admin/admin-option.ts';
import { type RaftNodeOptions, serverOptions } from '../node/options.ts';
import type { RaftNode } from '../node/raft-node.ts';
import type { Clock } from '../platform/clock.ts';
import type { Random } from '../platform/random.ts';
import type { GroupId, NodeId } from '../raft/identity.ts';
import type { BootstrapMember } from '../raft/message.ts';
import { aFunction, formatValue, isOptions, type OptionTable } from '../raft/option-validation.ts';
import type { Storage } from '../storage/contract.ts';
import { REGISTRY } from '../storage/log-records.ts';
import type { Transport } from '../transport/contract.ts';

/** Options for `RaftHost.open`, which all replicas in the process share. */
export interface RaftHostOptions {
  /** This server's name in every group: 1 to 64 characters of `A-Z a-z 0-9 . _ -`. */
  readonly id: NodeId;
  readonly storage: Storage;
  readonly transport: Transport;
  /** The rack or data center of this host, named like an id. `admin.hosts` spreads each group's voters over zones. */
  readonly zone?: string | undefined;
  /**
   * Returns the options for a group, with a fresh state machine, or null if this host does not run that group.
   * With this factory, the host reopens its stored groups when it starts, and opens the groups that an operator
   * places on it. The host supplies `bootstrap` and `join` itself, and ignores those that the factory returns.
   */
  readonly groups?: ((name: GroupId) => AnyGroupOptions | null | Promise<AnyGroupOptions | null>) | undefined;
  /**
   * The groups to create, each with its bootstrap list. Needs `groups`. All hosts can be given the same value at
   * every start: a host skips the groups that do not list it, and those that it has removed. A host that has lost its
   * disk learns of the latter from the hosts that hold them, if those have the same value (see docs/reference/groups.md).
   */
  readonly initialGroups?:
    | readonly { readonly name: GroupId; readonly members: readonly BootstrapMember[] }[]
    | undefined;
  /** Called with each node that the host opens with `groups`. If it throws, the node is closed again. */
  readonly onGroupOpened?: ((node: RaftNode<Any, Any, Any, Any>) => void) | undefined;
  /**
   * Called after a group's data has been deleted from this host, so that the program can delete the files of a
   * persistent state machine. The group cannot be opened again until the returned promise has settled.
   */
  readonly onGroupRemoved?: ((name: GroupId) => unknown) | undefined;
  /** A pino logger. Each group gets a child logger. By default nothing is logged. */
  readonly logger?: Logger | undefined;
  /** Serves the admin API for all groups, like the node option of the same name. Default: false. */
  readonly serveAdmin?: ServeAdmin | undefined;
  /** The platform's clock and source of randomness. The default is the real machine's. */
  readonly platform?: { readonly clock: Clock; readonly random: Random } | undefined;
}

/**
 * The key of an internal option: the members that every group of the host has, as in a service. The host can then recover
 * all of its data from them, so it quarantines a storage that it cannot open.
 */
export const MEMBERS_OF_ALL_GROUPS = Symbol('members of all groups');

/** Options for `host.open`: those of a `RaftNode`, except for the ones that the host supplies. */
export type GroupOptions<Command, Result, Query, Answer> = Omit<
  RaftNodeOptions<Command, Result, Query, Answer>,
  keyof RaftHostOptions | 'group'
>;

/** The options of a group, whatever its command and query types. */
export type AnyGroupOptions = GroupOptions<Any, Any, Any, Any>;

// biome-ignore lint/suspicious/noExplicitAny: each group has its own types, which are both consumed and produced.
type Any = any;

const hostOptions: OptionTable<RaftHostOptions> = {
  ...serverOptions,
  initialGroups: validateInitialGroups,
  zone: anId,
  groups: aFunction,
  onGroupOpened: aFunction,
  onGroupRemoved: aFunction,
};

/**
 * Validates the host's options. The storage and the transport check the remaining details when they are
 * opened.
 *
 * @throws InvalidOptions
 */
export function assertValidHostOptions(options: RaftHostOptions): void {
  assertOptions(options, hostOptions);
}

function validateInitialGroups(_name: string, initialGroups: unknown, { groups }: RaftHostOptions): string[] {
  if (groups === undefined) return ['initialGroups: needs the `groups` option, which supplies their options'];
  if (!Array.isArray(initialGroups))
    return [`initialGroups: expected a list of { name, members }, found ${formatValue(initialGroups)}`];
  const names = new Set<unknown>();
  return initialGroups.flatMap((group: unknown, position) => {
    const at = `initialGroups[${position}]`;
    if (!isOptions(group) || !Array.isArray(group.members) || group.members.length === 0)
      return [`${at}: expected { name, members } with at least one member, found ${formatValue(group)}`];
    const { name, members } = group;
    const { problems } = validateMembers(`${at}.members`, members);
    if (!isId(name) || name === REGISTRY)
      problems.push(`${at}.name: ${formatValue(name)} is not a valid name`);
    else if (names.has(name)) problems.push(`${at}.name: ${formatValue(name)} is listed twice`);
    names.add(name);
    return problems;
  });
}

/**
 * Checks that the group name is given and not reserved, and that no host-level option is given. The node validates the
 * other options.
 *
 * @throws InvalidOptions
 */
export function assertValidGroup(group: GroupId, options: object = {}): void {
  const problems = Object.keys(options)
    .filter((name) => name === 'group' || Object.hasOwn(hostOptions, name))
    .map((name) => `${name}: this option is shared by all groups of a host; pass it to RaftHost.open`);
  // The node would take a missing name for `default`.
  if (group === undefined) problems.push('group: expected the name of a group, found undefined');
  if (group === REGISTRY) problems.push(`group: ${REGISTRY} is reserved for the host's registry of groups`);
  if (problems.length > 0) throw new InvalidOptions(problems);
}
