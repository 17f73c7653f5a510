import type { Logger } from 'pino';
import { InvalidOptions } from '../common/errors.ts';
import { type RaftNodeOptions, validateServerOptions } from '../node/options.ts';
import type { Clock } from '../platform/clock.ts';
import type { Random } from '../platform/random.ts';
import type { GroupId, NodeId } from '../raft/identity.ts';
import { formatValue, isOptions, unknownOptions } from '../raft/option-validation.ts';
import type { Storage } from '../storage/contract.ts';
import { REGISTRY } from '../storage/log-records.ts';
import type { Transport } from '../transport/contract.ts';

/** Options for `RaftHost.open`, which all replicas in the process share. */
export interface RaftHostOptions {
  /** This server's name in every group: 1 to 64 characters of `A-Z a-z 0-9 . _ -`. */
  readonly id: NodeId;
  readonly storage: Storage;
  readonly transport: Transport;
  /** A pino logger. Each group gets a child logger. By default nothing is logged. */
  readonly logger?: Logger | undefined;
  /** The platform's clock and source of randomness. The default is the real machine's. */
  readonly platform?: { readonly clock: Clock; readonly random: Random } | undefined;
  /** @deprecated Use `platform`, which takes precedence. */
  readonly doors?: { readonly clock: Clock; readonly random: Random } | undefined;
}

/** Options for `host.open`: those of a `RaftNode`, except for the ones that the host supplies. */
export type GroupOptions<Command, Result, Query, Answer> = Omit<
  RaftNodeOptions<Command, Result, Query, Answer>,
  keyof RaftHostOptions | 'group'
>;

/**
 * The names of all host options, used to detect unknown ones. The `Record` type makes it a compile error to
 * leave an option out.
 */
const KNOWN: Readonly<Record<keyof RaftHostOptions, true>> = {
  id: true,
  storage: true,
  transport: true,
  logger: true,
  platform: true,
  doors: true,
};

/**
 * Validates the host's options. The storage and the transport check the remaining details when they are
 * opened.
 *
 * @throws InvalidOptions
 */
export function assertValidHostOptions(options: RaftHostOptions): void {
  if (!isOptions(options)) {
    throw new InvalidOptions([`expected an object of options, found ${formatValue(options)}`]);
  }
  const problems = unknownOptions(options, Object.keys(KNOWN));
  problems.push(...validateServerOptions(options));
  if (problems.length > 0) throw new InvalidOptions(problems);
}

/**
 * Checks that the group name is given and not reserved, and that no host-level option is given. The node validates the
 * other options.
 *
 * @throws InvalidOptions
 */
export function assertValidGroup(group: GroupId, options: object = {}): void {
  const problems = Object.keys(options)
    .filter((name) => name === 'group' || Object.hasOwn(KNOWN, name))
    .map((name) => `${name}: this option is shared by all groups of a host; pass it to RaftHost.open`);
  // The node would take a missing name for `default`.
  if (group === undefined) problems.push('group: expected the name of a group, found undefined');
  if (group === REGISTRY) problems.push(`group: ${REGISTRY} is reserved for the host's registry of groups`);
  if (problems.length > 0) throw new InvalidOptions(problems);
}
